package term

import (
	"strconv"
	"strings"
	"time"

	"andon/correction"
)

// clockForms are the ways to write a time of day, dateForms those to write a day.
var (
	clockForms = []string{"15:04", "15:04:05", "3:04pm", "3pm"}
	dateForms  = []string{"2006-01-02", "2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006"}
)

// parseTime parses a time as people write it: RFC 3339, "2026-12-01 14:00", "2026-12-01", "14:00",
// "tomorrow 12:00", "friday 9:00", "now". Without a zone it is in that of now; "UTC" may follow. A
// day without a time begins at midnight. A time without a day, and the name of a weekday, mean the
// next such time, or with past the last one.
func parseTime(s string, now time.Time, past bool) (t time.Time, ok bool) {
	text := strings.Join(strings.Fields(strings.ReplaceAll(s, ",", " ")), " ")
	if t, err := time.Parse(time.RFC3339, strings.ToUpper(text)); err == nil {
		return t.UTC(), true
	}
	for _, zone := range []string{" utc", " gmt", "z"} {
		if n := len(text) - len(zone); n > 0 && strings.EqualFold(text[n:], zone) {
			text, now = text[:n], now.UTC()
			break
		}
	}
	if strings.EqualFold(text, "now") {
		return now.UTC(), true
	}
	if len(text) > 10 && text[10] == 'T' {
		text = text[:10] + " " + text[11:]
	}
	date := text
	at, timed := parseClock(text)
	if timed {
		date = ""
	} else if i := strings.LastIndexByte(text, ' '); i > 0 {
		if at, timed = parseClock(text[i+1:]); timed {
			date = strings.TrimSuffix(text[:i], " at")
		}
	}
	if date == "" && !timed {
		return time.Time{}, false
	}
	on := func(y int, m time.Month, d int) time.Time {
		return time.Date(y, m, d, at.Hour(), at.Minute(), at.Second(), 0, now.Location())
	}
	y, m, d := now.Date()
	if days, weekly, ok := dayNamed(date, now); ok {
		t := on(y, m, d+days)
		switch every := map[bool]int{true: 7, false: 1}[weekly]; {
		case date != "" && !weekly:
		case past && t.After(now):
			t = on(y, m, d+days-every)
		case !past && t.Before(now):
			t = on(y, m, d+days+every)
		}
		return t.UTC(), true
	}
	for _, form := range dateForms {
		if t, err := time.Parse(form, date); err == nil {
			return on(t.Date()).UTC(), true
		}
	}
	return time.Time{}, false
}

func parseClock(s string) (time.Time, bool) {
	for _, form := range clockForms {
		if t, err := time.Parse(form, strings.ToLower(s)); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// dayNamed returns how many days from now a day is that is given by its name; "" is today.
func dayNamed(name string, now time.Time) (days int, weekly, ok bool) {
	name = strings.ToLower(name)
	switch name {
	case "", "today":
		return 0, false, true
	case "tomorrow":
		return 1, false, true
	case "yesterday":
		return -1, false, true
	}
	for w := time.Sunday; w <= time.Saturday; w++ {
		if full := strings.ToLower(w.String()); name == full || name == full[:3] {
			return (int(w-now.Weekday()) + 7) % 7, true, true
		}
	}
	return 0, false, false
}

// ReadRate parses a number in a window of time: "10/1m", "10/min", "100/hour", "1000 per day".
func ReadRate(s string) (n int64, window correction.Window, ok bool) {
	number, per, ok := strings.Cut(s, "/")
	if !ok {
		number, per, ok = strings.Cut(s, " per ")
	}
	n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64)
	if err != nil || !ok {
		return 0, 0, false
	}
	if window, err = correction.ParseWindow(per); err != nil {
		window, err = correction.ParseWindow("1" + strings.TrimSpace(per))
	}
	return n, window, err == nil
}

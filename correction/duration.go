package correction

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"andon/internal/lib/words"
)

// Duration is a length of time that is written as text: "90s", "15m", "2h", "7d", "1h30m",
// "1d12h". A day is 24 hours, and a year 365 days. The text form is never negative. Validate checks the bounds of
// each field.
type Duration time.Duration

const (
	day  = 24 * time.Hour
	week = 7 * day
	year = 365 * day
)

// units are the names of units of time, in lower case.
var units = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day, "w": week, "week": week, "weeks": week,
	"y": year, "year": year, "years": year,
}

// DurationPattern matches durations whose units are in lower case, for JSON Schema.
const DurationPattern = `^( *([0-9]+(\.[0-9]*)?|\.[0-9]+) *(ns|[uµμ]s|ms|s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?|w|weeks?|y|years?))+ *$`

// unitOf returns a unit by its name in any case. A capital M alone is none: it may be a month.
func unitOf(name string) (time.Duration, bool) {
	u, ok := units[strings.ToLower(name)]
	return u, ok && name != "M"
}

// ParseDuration parses numbers with units: "90s", "1h30m", "30 min", "1 day", "2w", "5y". Days, weeks
// and years are whole numbers. It refuses signs, and numbers without a unit except 0. The largest value is about 292
// years.
func ParseDuration(s string) (Duration, error) {
	bad := func(why string) (Duration, error) {
		return 0, fmt.Errorf("%s is not a valid duration, because %s; use a value such as 90s, 15m, 2h, 7d or 1h30m", words.QuoteInput(s), why)
	}
	rest := strings.TrimSpace(s)
	if rest == "" {
		return bad("empty")
	}
	var total time.Duration
	given := map[time.Duration]bool{} // days, weeks and years
	for rest != "" && rest != "0" {
		digits := len(rest) - len(strings.TrimLeft(rest, "0123456789."))
		number, after := rest[:digits], strings.TrimLeft(rest[digits:], " ")
		letters := strings.IndexFunc(after, func(r rune) bool { return !unicode.IsLetter(r) })
		if letters < 0 {
			letters = len(after)
		}
		unit, known := unitOf(after[:letters])
		switch {
		case rest[0] == '-' || rest[0] == '+':
			return bad("it has a plus or minus sign")
		case number == "" || !known:
			return bad("it is not a number followed by a unit")
		}
		var part time.Duration
		if unit >= day {
			n, err := strconv.ParseUint(number, 10, 32)
			switch {
			case err != nil:
				return bad("days must be a whole number")
			case given[unit]:
				return bad("a unit is given twice")
			case n > uint64((1<<63-1)/int64(unit)):
				return bad("it is too long")
			}
			part, given[unit] = time.Duration(n)*unit, true
		} else {
			var err error
			if part, err = time.ParseDuration(number + shortUnit[unit]); err != nil {
				return bad("it is not a number followed by a unit")
			}
		}
		if total+part < total {
			return bad("it is too long")
		}
		total, rest = total+part, strings.TrimLeft(after[letters:], " ")
	}
	return Duration(total), nil
}

// shortUnit has the names of the units that time.ParseDuration knows.
var shortUnit = map[time.Duration]string{time.Nanosecond: "ns", time.Microsecond: "us", time.Millisecond: "ms", time.Second: "s", time.Minute: "m", time.Hour: "h"}

// String returns the shortest text form: "7d", "1d12h", "1h30m", "0s".
func (d Duration) String() string {
	if d < 0 {
		return time.Duration(d).String()
	}
	days, rest := time.Duration(d)/day, time.Duration(d)%day
	if rest == 0 && days > 0 {
		return strconv.FormatInt(int64(days), 10) + "d"
	}
	s := rest.String()
	// time.Duration keeps parts that are zero: "1h0m0s", "2m0s".
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	if days > 0 {
		s = strconv.FormatInt(int64(days), 10) + "d" + s
	}
	return s
}

// MarshalText returns the text form. It fails for a negative duration.
func (d Duration) MarshalText() ([]byte, error) {
	if d < 0 {
		return nil, fmt.Errorf("cannot encode the duration %v, because it is negative", time.Duration(d))
	}
	return []byte(d.String()), nil
}

// UnmarshalText parses the text form.
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := ParseDuration(string(text))
	if err != nil {
		return err
	}
	*d = v
	return nil
}

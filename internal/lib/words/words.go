// Package words formats texts that the control plane's answers and the command line share, so
// that both read the same. It imports no other package of Andon and does no I/O.
package words

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Number formats 1204331 as 1,204,331.
func Number(n int64) string {
	text := strconv.FormatInt(n, 10)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Capital begins a sentence with a text whose first letter is ASCII.
func Capital(text string) string {
	n := min(1, len(text))
	return strings.ToUpper(text[:n]) + text[n:]
}

// Plural returns a count with its noun: "1 stream", "2 streams".
func Plural(n int64, one string) string {
	if n == 1 {
		return "1 " + one
	}
	if stem, ok := strings.CutSuffix(one, "ry"); ok { // an entry, a query
		return fmt.Sprintf("%d %sries", n, stem)
	}
	return fmt.Sprintf("%d %ss", n, one)
}

// Metric names what a limit of n counts: "input tokens", or "request" for a limit of 1.
func Metric(n int64, metric string) string {
	if metric == "concurrent" {
		metric += " requests"
	}
	if n == 1 {
		metric = strings.TrimSuffix(metric, "s")
	}
	return strings.ReplaceAll(metric, "_", " ")
}

// Either joins names for a choice: "a, b or c".
func Either(names []string) string { return joinWith(" or ", names) }

// And joins names for a sentence: "a, b and c".
func And(names []string) string { return joinWith(" and ", names) }

func joinWith(conjunction string, names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + conjunction + names[len(names)-1]
}

// Span formats a duration for people: 3.2 ms, 41 s, 2 h 5 min, 3 d 4 h.
func Span(d time.Duration) string {
	switch {
	case d < 0:
		return "0 s"
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(d)/1e6)
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h %d min", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%d d %d h", int(d.Hours())/24, int(d.Hours())%24)
}

// Until formats how far t is from now: "in 5m", "now", "3s ago"; "-" for a zero time.
func Until(t, now time.Time) string {
	if t.IsZero() {
		return "-"
	}
	if d := t.Sub(now); d > -time.Second && d < time.Second {
		return "now"
	}
	if t.Before(now) {
		return compactSpan(now.Sub(t)) + " ago"
	}
	return "in " + compactSpan(t.Sub(now))
}

// compactSpan formats a duration of at least a second as it is written in flags: 41s, 5m, 2h5m, 3d4h.
func compactSpan(d time.Duration) string {
	twoUnits := func(n, perLarge int, large, small string) string {
		if n%perLarge == 0 {
			return fmt.Sprintf("%d%s", n/perLarge, large)
		}
		return fmt.Sprintf("%d%s%d%s", n/perLarge, large, n%perLarge, small)
	}
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%dm", int(d.Minutes()))
	case d < 48*time.Hour:
		return twoUnits(int(d.Minutes()), 60, "h", "m")
	}
	return twoUnits(int(d.Hours()), 24, "d", "h")
}

// Any returns names of roles as one person: "a commander or approver", "an approver".
func Any(roles []string) string {
	text := Either(roles)
	if text != "" && strings.Contains("aeiou", text[:1]) {
		return "an " + text
	}
	return "a " + text
}

// Join joins the parts that are not empty.
func Join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "" }), separator)
}

// Misleads reports whether a character must not reach a screen as it is: a control character other
// than a line break or a tab, or one that changes the direction of the text around it.
func Misleads(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r))
}

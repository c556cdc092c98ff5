package correction

import (
	"strings"
	"time"
)

// Window is the period over which a limit counts. It is a sliding window, which is written as a [Duration], or Month.
type Window time.Duration

// Month is the calendar month in UTC. As a duration it is longer than any month, so nothing expires within one. Its value
// is no valid sliding window.
const Month = Window(MaxWindow + time.Minute + 1)

const monthName = "month"

// WindowPattern matches windows whose units are in lower case, for JSON Schema.
const WindowPattern = "^" + monthName + "$|" + DurationPattern

// ParseWindow parses "month", or a duration.
func ParseWindow(text string) (Window, error) {
	switch strings.ToLower(strings.ReplaceAll(text, " ", "")) {
	case monthName, "1month", "mo", "1mo":
		return Month, nil
	}
	duration, err := ParseDuration(text)
	return Window(duration), err
}

// String returns the shortest text form.
func (w Window) String() string {
	if w == Month {
		return monthName
	}
	return Duration(w).String()
}

// MarshalText returns the text form. It fails for a negative window.
func (w Window) MarshalText() ([]byte, error) {
	if w == Month {
		return []byte(monthName), nil
	}
	return Duration(w).MarshalText()
}

// UnmarshalText parses the text form.
func (w *Window) UnmarshalText(text []byte) error {
	parsed, err := ParseWindow(string(text))
	if err == nil {
		*w = parsed
	}
	return err
}

// FindStart returns when the window that ends at a time has begun.
func (w Window) FindStart(end time.Time) time.Time {
	if w == Month {
		return FindMonthStart(end)
	}
	return end.Add(-time.Duration(w))
}

// FindMonthStart returns the first moment of the calendar month in UTC that includes a time.
func FindMonthStart(t time.Time) time.Time {
	year, month, _ := t.UTC().Date()
	return time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
}

// FindMonthEnd returns the first moment of the next calendar month in UTC.
func FindMonthEnd(t time.Time) time.Time { return FindMonthStart(t).AddDate(0, 1, 0) }

// MonthLayout is how a month is written, such as 2027-01.
const MonthLayout = "2006-01"

// NameMonth returns the calendar month in UTC that includes a time.
func NameMonth(t time.Time) string { return t.UTC().Format(MonthLayout) }

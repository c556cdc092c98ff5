package account

import (
	"time"

	"andon/internal/lib/words"
)

// Containment is the period that every page and document calls the time to contain.
type Containment struct {
	From   time.Time
	Origin string // what From is, such as "the first signal"
	Took   time.Duration
}

// MeasureContainment returns the time from an incident's first signal, or else from its opening, until the time of
// containment in its record. It returns nil if that is zero.
func MeasureContainment(firstSignal, opened, contained time.Time) *Containment {
	if contained.IsZero() {
		return nil
	}
	c := &Containment{From: firstSignal, Origin: "the first signal"}
	if firstSignal.IsZero() {
		c.From = opened
		c.Origin = "its opening"
	}
	c.From = c.From.Truncate(time.Second) // An incident's recorded times are cut to seconds.
	c.Took = max(0, contained.Sub(c.From))
	return c
}

// Relapse is a containment that has not held.
type Relapse struct {
	MarkedAt time.Time // when the incident was marked as contained
	ServedAt time.Time // when one of its requests was served all the same
}

// Describe returns a sentence with both times.
func (r Relapse) Describe() string {
	return "We had marked the incident as contained at " + formatTime(r.MarkedAt) + ", but its requests were still served at " + formatTime(r.ServedAt) + "."
}

// formatTime formats a time to the minute.
func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// SpellDuration returns a rounded duration without abbreviations, such as "5 days".
func SpellDuration(d time.Duration) string {
	count := func(unit time.Duration, name string) string { return words.Plural(int64(d.Round(unit)/unit), name) }
	switch {
	case d < time.Second:
		return "less than a second"
	case d < 2*time.Minute:
		return count(time.Second, "second")
	case d < 2*time.Hour:
		return count(time.Minute, "minute")
	case d < 48*time.Hour:
		return count(time.Hour, "hour")
	}
	return count(24*time.Hour, "day")
}

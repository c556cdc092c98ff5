package afteraction

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/words"
)

// The kinds of events that require a review.
const (
	Severity    = "severity"
	Stop        = "stop"
	BreakGlass  = "break_glass"
	Ineffective = "ineffective"
	TooWide     = "too_wide"
	Breach      = "breach"
	Appeal      = "appeal"
)

// Why describes an event that requires a review.
func Why(r api.AfterActionReason) string {
	return map[string]string{
		Severity:    r.Subject + " is SEV-1 or SEV-2",
		Stop:        r.Subject + " is a hard stop (level L3 or higher)",
		BreakGlass:  "break-glass was used to skip approvals (" + r.Subject + ")",
		Ineffective: "probes found " + r.Subject + " ineffective",
		TooWide:     "probes found " + r.Subject + " too broad",
		Breach:      "a stage breached its limits while " + r.Subject + " was being lifted",
		Appeal:      "an appeal against " + r.Subject + " was successful",
	}[r.Kind]
}

// Whys describes each event once: one breach is a reason for all corrections of its restoration.
func Whys(all []api.AfterActionReason) (out []string) {
	for i, r := range all {
		same := func(x api.AfterActionReason) bool { return x.Kind == r.Kind && x.Entry == r.Entry }
		var subjects []string
		for _, x := range all {
			if r.Kind == Breach && same(x) {
				subjects = append(subjects, x.Subject)
			}
		}
		if slices.Sort(subjects); len(subjects) < 2 {
			out = append(out, Why(r))
		} else if slices.IndexFunc(all, same) == i {
			out = append(out, "a stage breached its limits while "+strings.Join(subjects, " and ")+" were being lifted")
		}
	}
	return out
}

// Span formats a duration for a review: as words.Span, but with its seconds up to two hours.
func Span(d time.Duration) string {
	if seconds := int(d.Seconds()) % 60; d >= 2*time.Minute && d < 2*time.Hour && seconds > 0 {
		return words.Span(d) + " " + strconv.Itoa(seconds) + " s"
	}
	return words.Span(d)
}

// The states of a review.
const (
	Pending  = "pending"
	Draft    = "draft"
	Complete = "complete"
	Waived   = "waived"
)

const (
	// WorkingDays is the time for a review. Working days are Monday to Friday in UTC.
	WorkingDays = 5

	// Lapsed is how long after its date a review is no longer required if no operator was ever reminded
	// of it. That only happens to events that an earlier release recorded.
	Lapsed = 14 * 24 * time.Hour
)

// DueAfter returns the same time of day, WorkingDays later.
func DueAfter(t time.Time) time.Time {
	t = t.UTC()
	for left := WorkingDays; left > 0; {
		if t = t.AddDate(0, 0, 1); t.Weekday() != time.Saturday && t.Weekday() != time.Sunday {
			left--
		}
	}
	return t
}

// Standing returns the state of a review, and its date if it has one. contained is when its incident was
// contained; zero if it is not yet. A reason that comes after the completion opens the review again.
func (b *Book) Standing(id string, reasons []api.AfterActionReason, contained, now time.Time) (state string, due time.Time) {
	done := b.Get(id).Completion
	first := findFirstUncovered(done, reasons)
	switch {
	case done != nil && first.IsZero() && done.Waive != "":
		return Waived, due
	case done != nil && first.IsZero():
		return Complete, due
	case contained.IsZero():
		return Pending, due
	case first.IsZero():
		return Draft, due
	case contained.After(first):
		first = contained
	}
	if due = DueAfter(first); !b.Has(id) && now.Sub(due) > Lapsed {
		return Draft, time.Time{}
	}
	return Draft, due
}

// IsRequired reports whether a review has a reason that its last completion, if any, does not cover.
func (b *Book) IsRequired(id string, reasons []api.AfterActionReason) bool {
	return !findFirstUncovered(b.Get(id).Completion, reasons).IsZero()
}

// findFirstUncovered returns the time of the first reason that a completion does not cover, or zero. done may be nil.
func findFirstUncovered(done *Completion, reasons []api.AfterActionReason) (first time.Time) {
	for _, r := range reasons {
		isUncovered := done == nil || r.Entry > done.Entry || r.Kind == Severity && done.Waive != ""
		if isUncovered && (first.IsZero() || r.At.Before(first)) {
			first = r.At
		}
	}
	return first
}

// Waivable reports whether a review with these reasons can be waived.
func Waivable(reasons []api.AfterActionReason) bool {
	return !slices.ContainsFunc(reasons, func(r api.AfterActionReason) bool { return r.Kind == Severity })
}

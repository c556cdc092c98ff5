package effect

import (
	"slices"
	"time"

	"andon/internal/lib/timex"
)

// Period is a time during which a correction applied. Until is zero if the period has not ended.
type Period struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until,omitzero"`
}

// Intersect returns the time that belongs to both periods. ok is false if there is none.
func (p Period) Intersect(other Period) (both Period, ok bool) {
	both = Period{From: timex.Later(p.From, other.From), Until: timex.EarlierNonZero(p.Until, other.Until)}
	return both, both.Until.IsZero() || both.From.Before(both.Until)
}

// Applied says when a correction applied. The control plane computes it in core.Periods.
type Applied struct {
	Periods []Period // oldest first, with gaps between them; none: it never applied
	AtMost  bool     // it may have applied for only a part of them; Andon cannot tell
}

// Add adds a period that begins no earlier than the others. Periods that touch or overlap become one.
func (a *Applied) Add(p Period) {
	if n := len(a.Periods); n == 0 || a.Ended() && p.From.After(a.Periods[n-1].Until) {
		a.Periods = append(a.Periods, p)
	} else if last := &a.Periods[n-1]; a.Ended() && (p.Until.IsZero() || p.Until.After(last.Until)) {
		last.Until = p.Until
	}
}

// Whole returns the time from the start of the first period to the end of the last.
func (a *Applied) Whole() Period {
	if len(a.Periods) == 0 {
		return Period{}
	}
	return Period{a.Periods[0].From, a.Periods[len(a.Periods)-1].Until}
}

// Ended reports whether the correction has applied, and no longer does.
func (a *Applied) Ended() bool { return !a.Whole().Until.IsZero() }

// Gaps returns the total time between the periods.
func (a *Applied) Gaps() (total time.Duration) {
	for i := 1; i < len(a.Periods); i++ {
		total += a.Periods[i].From.Sub(a.Periods[i-1].Until)
	}
	return total
}

// AnyApplied returns the time during which at least one of several corrections applied.
func AnyApplied(all []*Applied) *Applied {
	var periods []Period
	out := &Applied{}
	for _, a := range all {
		periods, out.AtMost = append(periods, a.Periods...), out.AtMost || a.AtMost
	}
	slices.SortFunc(periods, func(a, b Period) int { return a.From.Compare(b.From) })
	for _, p := range periods {
		out.Add(p)
	}
	return out
}

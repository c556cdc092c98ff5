package effect

import (
	"slices"
	"time"

	"andon/correction"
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

// Prolong returns the periods, each extended by the periods of others that touch it, directly or through one another.
// The result is what callers experienced if other corrections took over from this one, or this one from them.
func (a *Applied) Prolong(others []*Applied) *Applied {
	all := AnyApplied(append([]*Applied{a}, others...))
	out := &Applied{AtMost: a.AtMost}
	for _, whole := range all.Periods {
		isWithin := func(p Period) bool {
			return !p.From.Before(whole.From) && (whole.Until.IsZero() || !p.From.After(whole.Until))
		}
		if slices.ContainsFunc(a.Periods, isWithin) {
			out.Add(whole)
		}
	}
	if !slices.Equal(out.Periods, a.Periods) {
		out.AtMost = all.AtMost
	}
	return out
}

// KeepRefusing reports whether others refuse every request that c restricts, so that the end of c gives nobody access.
// It considers only requests to the models, if any are given, and only those of the org, unless that is "".
func KeepRefusing(others []*correction.Correction, c *correction.Correction, models []string, org string) bool {
	part := *c
	part.Returned = nil
	if org != "" && !allowsOnly(c) {
		part.Scope.All = false
		part.Scope.Orgs = []string{org}
	}
	isRefused := func() bool {
		requests := Catalog{}.AffectedBy(&part)
		return slices.ContainsFunc(others, func(other *correction.Correction) bool { return requests.RefusedBy(other) == All })
	}
	if len(models) == 0 {
		return isRefused()
	}
	for _, model := range models { // Each model may have a stop of its own.
		part.Scope.All = false
		part.Scope.Models = []string{model}
		if !isRefused() {
			return false
		}
	}
	return true
}

// LevelSince is the level of a stop from a time on. The control plane computes it in core.ListLevels.
type LevelSince struct {
	Level string
	Since time.Time
}

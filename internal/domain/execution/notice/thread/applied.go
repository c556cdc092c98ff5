package thread

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Period is a time during which a restriction applied. Until is zero if it goes on.
type Period struct{ From, Until time.Time }

// Applied says when a restriction applied to an org.
type Applied struct {
	Periods []Period // oldest first; none: it never did
	AtMost  bool     // it may have applied for only a part of them; Andon cannot tell
}

// Add adds a period that begins no earlier than the others.
func (a *Applied) Add(p Period) {
	if n := len(a.Periods); n == 0 || a.Ended() && p.From.After(a.Periods[n-1].Until) {
		a.Periods = append(a.Periods, p)
	} else if last := &a.Periods[n-1]; a.Ended() && (p.Until.IsZero() || p.Until.After(last.Until)) {
		last.Until = p.Until
	}
}

// Whole returns the time from the first period to the last.
func (a *Applied) Whole() Period {
	if len(a.Periods) == 0 {
		return Period{}
	}
	return Period{a.Periods[0].From, a.Periods[len(a.Periods)-1].Until}
}

// Ended reports whether the restriction has applied, and no longer does.
func (a *Applied) Ended() bool { return !a.Whole().Until.IsZero() }

const partOfTheTime = "some or all of the time "

// String says it for a reader.
func (a *Applied) String() string {
	var parts []string
	var joined Applied // periods that touch at the precision of Clock read as one
	for _, p := range a.Periods {
		joined.Add(Period{p.From.Truncate(time.Minute), p.Until.Truncate(time.Minute)})
	}
	for _, p := range joined.Periods {
		if !p.From.IsZero() && p.From.Equal(p.Until) {
			parts = append(parts, "for less than a minute at "+Clock(p.From))
			continue
		}
		parts = append(parts, strings.TrimSuffix("from "+Clock(p.From)+" until "+Clock(p.Until), " until "))
	}
	switch text := strings.Join(parts, " and "); {
	case text == "":
		return "it did not apply to your calls"
	case a.AtMost, len(joined.Periods) < len(a.Periods):
		return partOfTheTime + text
	default:
		return text
	}
}

// applied says when the restriction applied to the readers of a last message, or else to any caller.
func (r *Restriction) applied() *Applied {
	if r.readers != nil {
		return r.readers
	}
	p := Period{From: cmp.Or(r.StartsAt, r.AppliedAt)}
	if r.Ended {
		p.Until = r.Changed
	}
	return &Applied{Periods: []Period{p}}
}

// together returns the time during which any of several applied.
func together(all []*Applied) *Applied {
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

// AsApplied returns restrictions for a last message: with the times during which they applied to the orgs of
// its readers. If these differ, the times are only bounds.
func AsApplied(all []*Restriction, readers ...Party) []*Restriction {
	out := slices.Clone(all)
	if !slices.ContainsFunc(readers, func(p Party) bool { return len(p.Orgs) > 0 }) {
		return out
	}
	for i, r := range all {
		if r.AppliedTo == nil {
			continue
		}
		var each []*Applied
		for _, p := range readers {
			if len(p.Orgs) == 0 {
				each = append(each, r.applied())
			}
			for _, org := range p.Orgs {
				if a := r.AppliedTo(org); len(a.Periods) > 0 || len(readers) > 1 {
					each = append(each, a)
				}
			}
		}
		x := *r
		x.readers = together(each)
		x.readers.AtMost = x.readers.AtMost || slices.ContainsFunc(each, func(a *Applied) bool { return a.String() != each[0].String() })
		x.Ended, out[i] = x.Ended || x.readers.Ended(), &x
	}
	return out
}

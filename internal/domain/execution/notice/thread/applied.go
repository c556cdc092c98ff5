package thread

import (
	"slices"
	"strings"
	"time"

	"andon/internal/domain/effect"
)

const partOfTheTime = "some or all of the time "

// Times tells a reader when a restriction applied.
func Times(a *effect.Applied) string {
	var parts []string
	var joined effect.Applied // periods that touch at the precision of Clock read as one
	for _, p := range a.Periods {
		joined.Add(effect.Period{From: p.From.Truncate(time.Minute), Until: p.Until.Truncate(time.Minute)})
	}
	for _, p := range joined.Periods {
		switch {
		case p.Until.IsZero():
			parts = append(parts, "from "+Clock(p.From))
		case p.From.Equal(p.Until):
			parts = append(parts, "for less than a minute at "+Clock(p.From))
		default:
			parts = append(parts, "from "+Clock(p.From)+" until "+Clock(p.Until))
		}
	}
	switch text := strings.Join(parts, " and "); {
	case text == "":
		return "this restriction did not apply to your requests"
	case a.AtMost, len(joined.Periods) < len(a.Periods):
		return partOfTheTime + text
	default:
		return text
	}
}

// applied says when the restriction applied to the readers of a last message, or else to any caller.
func (r *Restriction) applied() *effect.Applied {
	if r.readers != nil {
		return r.readers
	}
	return r.AppliedTo("")
}

// AsApplied returns restrictions for a last message: with the times during which they applied to the orgs of
// its readers. If these differ, the times are only bounds.
func AsApplied(all []*Restriction, readers ...Party) []*Restriction {
	out := slices.Clone(all)
	if !slices.ContainsFunc(readers, func(p Party) bool { return len(p.Orgs) > 0 }) {
		return out
	}
	for i, r := range all {
		var each []*effect.Applied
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
		x.readers = effect.AnyApplied(each)
		x.readers.AtMost = x.readers.AtMost || slices.ContainsFunc(each, func(a *effect.Applied) bool { return Times(a) != Times(each[0]) })
		x.Ended, out[i] = x.Ended || x.readers.Ended(), &x
	}
	return out
}

package thread

import (
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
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
// its readers. If these differ, the times are only bounds. A restriction that replaced another, or was replaced, gets
// the whole time for which the readers were refused, even if they never heard of the other one.
func (s *Situation) AsApplied(all []*Restriction, readers ...Party) []*Restriction {
	out := slices.Clone(all)
	hasOrgs := slices.ContainsFunc(readers, func(p Party) bool { return len(p.Orgs) > 0 })
	for i, r := range all {
		x := *r
		out[i] = &x
		if !hasOrgs {
			x.readers = s.findExperienced(r, all, nil, "")
			x.continues = s.isContinued(r, nil, "")
			continue
		}
		var each []*effect.Applied
		for _, p := range readers {
			if len(p.Orgs) == 0 {
				each = append(each, s.findExperienced(r, all, nil, ""))
			}
			for _, org := range p.Orgs {
				if a := s.findExperienced(r, all, p.Models, org); len(a.Periods) > 0 || len(readers) > 1 {
					each = append(each, a)
					x.continues = x.continues || s.isContinued(r, p.Models, org)
				}
			}
		}
		x.readers = effect.AnyApplied(each)
		x.readers.AtMost = x.readers.AtMost || slices.ContainsFunc(each, func(a *effect.Applied) bool { return Times(a) != Times(each[0]) })
		x.Ended = x.Ended || x.readers.Ended()
	}
	return out
}

// findExperienced returns when a restriction applied to an org, or with "" to any caller, together with the
// restrictions that refused the same requests right before or after it. listed are the restrictions of the message.
// Those of another kind have their own times there. models are those that the org is known to use.
func (s *Situation) findExperienced(r *Restriction, listed []*Restriction, models []string, org string) *effect.Applied {
	own := r.AppliedTo(org)
	if !r.withholdsAccess() || !own.Ended() {
		return own
	}
	var others []*effect.Applied
	for _, other := range s.Restrictions {
		if other.ID == r.ID || other.Unapplied || !other.withholdsAccess() || !other.mayCover(r, org) {
			continue
		}
		if other.Action() != r.Action() && slices.ContainsFunc(listed, func(x *Restriction) bool { return x.ID == other.ID }) {
			continue
		}
		whole := other.Correction // AppliedTo accounts for its stages, and for the orgs that it excepts.
		whole.Returned = nil
		if whole.Except != nil && whole.Except.Or == nil && effect.OnlyOrgs(whole.Except) {
			whole.Except = nil
		}
		if !effect.KeepRefusing([]*correction.Correction{&whole}, &r.Correction, r.selectModels(models), org) {
			continue
		}
		if applied := other.AppliedTo(org); applied.Ended() {
			others = append(others, applied)
		}
	}
	return own.Prolong(others)
}

// mayCover quickly rules out the restrictions of other callers, of which a situation can have thousands.
func (r *Restriction) mayCover(other *Restriction, org string) bool {
	mayMeet := func(own, others []string) bool { return len(own) == 0 || slicesx.Overlap(own, others) }
	orgs := other.Scope.Orgs
	if org != "" {
		orgs = []string{org}
	}
	return r.Action() == correction.ActionAllowOnly ||
		mayMeet(r.Scope.Orgs, orgs) && mayMeet(r.Scope.Users, other.Scope.Users) && mayMeet(r.Scope.Keys, other.Scope.Keys)
}

// isContinued reports whether an active stop of another thread still refuses the requests of a restriction.
func (s *Situation) isContinued(r *Restriction, models []string, org string) bool {
	return len(s.OtherStops) > 0 && r.withholdsAccess() && effect.KeepRefusing(s.OtherStops, &r.Correction, r.selectModels(models), org)
}

// selectModels returns those models of a restriction that a reader uses, or all of them if that is not known.
func (r *Restriction) selectModels(used []string) []string {
	both := slicesx.Filter(r.Scope.Models, func(model string) bool { return slices.Contains(used, model) })
	if len(both) == 0 {
		return r.Scope.Models
	}
	return both
}

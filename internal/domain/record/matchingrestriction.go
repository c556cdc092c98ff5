package record

import (
	"slices"
	"time"

	"andon/correction"
	"andon/order"
)

// enforcementMargin is how long a new correction may take to reach a gateway. A request that was served during this
// time says nothing about the correction.
const enforcementMargin = 2 * time.Second

// treatment is what corrections mean for one matching call.
type treatment struct {
	wasRestricted bool
	wasAllowed    bool // by an exception, a restoration's stage or a lift

	isCovered bool // An active correction would restrict the same call now.
	isExempt  bool // An operator has decided that such a call is served.
}

func (t *treatment) add(other treatment) {
	t.wasRestricted = t.wasRestricted || other.wasRestricted
	t.wasAllowed = t.wasAllowed || other.wasAllowed
	t.isCovered = t.isCovered || other.isCovered
	t.isExempt = t.isExempt || other.isExempt
}

// restriction decides what one correction means for matching calls. It must see the newest calls first.
type restriction struct {
	order.Restriction
	id      string
	exact   *worker
	widened *worker // It decides without exceptions and stages, and is nil if the correction has none.

	// A filter on prompts restricts only what it matches, and the records have no prompts. So its newest call stands
	// for those from before the filter.
	checksPrompts bool
	hasEvidence   bool
	missesSubject bool
}

func (r *Recorder) newRestriction(given order.Restriction, context MatchingContext) (*restriction, error) {
	c, err := correction.Parse(given.Correction)
	if err != nil {
		return nil, err
	}
	filter := c.Params.Filter
	compiled := &restriction{Restriction: given, id: c.ID, checksPrompts: filter != nil && filter.Direction == "input"}
	compiled.exact, err = r.newJudge(c, context)
	if err != nil || c.Except == nil && c.Returned == nil {
		return compiled, err
	}
	c.Except = nil
	c.Returned = nil
	compiled.widened, err = r.newJudge(c, context)
	return compiled, err
}

// treat returns what the correction means for one of a subject's calls.
func (r *restriction) treat(subject *order.RequestSubject, p *profile, f found) treatment {
	hasActed := slices.Contains(p.corrections, r.id)
	if !hasActed && slices.Contains(subject.OtherFilters, r.id) {
		return treatment{}
	}
	effect := r.exact.judgeFound(p, f, subject)
	applies := hasActed && r.IsOwn || r.hasBearing(effect, subject)
	isActive := r.Until.IsZero()
	if !applies {
		isExcepted := r.IsOwn && r.widened != nil && r.hasBearing(r.widened.judgeFound(p, f, subject), subject)
		return treatment{wasAllowed: isExcepted, isExempt: isExcepted && (isActive || r.IsLifted)}
	}
	began := time.Unix(0, f.x.at)
	wasActive := !began.Before(r.From) && (isActive || began.Before(r.Until))
	result := treatment{isCovered: isActive, isExempt: r.IsLifted}
	if !wasActive {
		result.wasRestricted = hasActed // It has ended a running request.
		result.wasAllowed = r.IsLifted && !began.Before(r.From)
		result.isCovered = isActive && !r.missesSubject
		return result
	}
	// A limit, a clamp or an output filter restricts every request in its scope. The others have to act.
	mustAct := effect == refused || r.checksPrompts
	result.wasRestricted = hasActed || !mustAct
	if result.wasRestricted || slices.Contains(RestrictedOutcomes, f.x.outcome) {
		r.hasEvidence = r.hasEvidence || hasActed
		result.isCovered = isActive && (hasActed || !r.missesSubject)
		return result
	}
	if r.widened != nil && r.exact.p.c.Returned != nil || began.Before(r.ChangedAt) {
		result.wasAllowed = true // The records cannot tell whom a stage or an earlier exception has allowed.
		return result
	}
	if r.checksPrompts && began.After(r.From.Add(enforcementMargin)) {
		r.missesSubject = r.missesSubject || !r.hasEvidence
		r.hasEvidence = true
		result.isCovered = false
	}
	return result
}

// hasBearing reports whether an effect on a subject's call counts as a restriction.
func (r *restriction) hasBearing(effect impact, subject *order.RequestSubject) bool {
	switch {
	case !r.IsOwn:
		return effect == refused
	case subject.Prompt != nil && r.exact.p.c.Params.Disables(): // It matters only if the request offers the tool.
		return effect >= changed
	}
	return effect >= reached
}

package effect

import (
	"cmp"
	"slices"

	"andon/correction"
)

// A fallback that an operator chose for a correction replaces the model, and only the model's filters follow the
// request there. A failover is any other fallback: the provider fails, has withdrawn the model or is too slow, the
// gateway has no lease, or an operator has run andon failover. Nobody has decided that it should loosen anything, so
// the request keeps every restriction of the model that it leaves, except for a pin. A pin follows only to
// another deployment of the same model.

// IsFailover reports whether a request that leaves a model does so in a failover. refused has the rules that refuse it
// there, if any. One failover among them is enough, so that a further stop never drops a restriction.
func IsFailover(refused []*correction.Rule) bool {
	return len(refused) == 0 || slices.ContainsFunc(refused, (*correction.Rule).IsFailover)
}

// Leave moves a route from a model that these rules refuse to a fallback, with FailOver or FallBack.
func (r *Route) Leave(models Catalog, fallback string, refused []*correction.Rule) bool {
	if IsFailover(refused) {
		return r.failOver(models, fallback, isOnlyFailing(refused))
	}
	return r.FallBack(models, fallback)
}

// FailOver is FallBack for a failover. At another deployment, a pinned request and one with SameModel keep their version.
func (r *Route) FailOver(models Catalog, name string) bool { return r.failOver(models, name, true) }

// failOver is FailOver for a model that other corrections may refuse too. If none does, it is merely failing.
func (r *Route) failOver(models Catalog, name string, isOnlyFailing bool) bool {
	left := r.Model
	keepsVersion := r.SameModel || r.pins > 0
	wanted := &left
	if r.SameModel {
		wanted = r.findOrigin()
	}
	same, hasVersion := models.FindSameVersion(wanted, name)
	if r.SameModel && !hasVersion || !r.moveTo(models, name, isOnlyFailing) {
		return false
	}
	if keepsVersion && hasVersion {
		r.Model = same
	}
	r.Kept = append(slices.Clip(r.Kept), left)
	return true
}

// Kept lists the models that a request has left in failovers, in order. It is never changed in place.
type Kept []Model

// Join adds to v the restrictions that a request keeps. v is the policy's verdict on the model that it has arrived at.
//
// Stops and blocks are left out, because they decide the route itself. So are the stages of restorations, apart from
// their caps: a response of the fallback says nothing about the model that is being restored.
func (k Kept) Join(policy *correction.Policy, q *correction.Request, now correction.Span, v *correction.Verdict) {
	if len(k) > 0 {
		k.join(policy, *q, now, v)
	}
}

var everyFailover = []string{correction.EveryFailover}

func (k Kept) join(policy *correction.Policy, q correction.Request, now correction.Span, v *correction.Verdict) {
	// The drain and the caps of a failover are only for the requests that reach the failing model.
	if q.Excepted == nil {
		q.Excepted = everyFailover
	} else {
		q.Excepted = slices.Concat(q.Excepted, everyFailover)
	}
	arrivedAt := q.Model
	arrivedEntry := cmp.Or(q.Derivative, q.Model)
	isAtFineTune := q.Features&correction.FineTuneServe != 0
	var left correction.Verdict
	for i := range k {
		k[i].Describe(&q)
		policy.Decide(&q, now, &left)
		left.Returned = nil
		v.Join(&left)
		if k[i].Base == arrivedAt && k[i].servesBase() && !isAtFineTune || k[i].HasOtherAccount(arrivedEntry) {
			v.JoinPins(&left)
		}
		for _, r := range left.Refused {
			if StaysWithModel(r.Correction) && !slices.Contains(v.Refused, r) {
				v.Refused = append(v.Refused, r)
			}
		}
	}
}

// ListCounted returns a request once for each model at which a limit counts it: the one that it has arrived at, and
// those that it has left. It matters for limits per model.
func (k Kept) ListCounted(policy *correction.Policy, q *correction.Request, now correction.Span, limit *correction.Rule) (counted []correction.Request) {
	candidates := []correction.Request{*q}
	for i := range k {
		left := *q
		k[i].Describe(&left)
		candidates = append(candidates, left)
	}
	var v correction.Verdict
	isLimit := func(r *correction.Rule) bool { return r.Counter() == limit.Counter() }
	for _, candidate := range candidates {
		policy.Decide(&candidate, now, &v)
		if slices.ContainsFunc(v.Limits, isLimit) {
			counted = append(counted, candidate)
		}
	}
	if counted == nil { // The limit has just expired.
		return candidates[:1]
	}
	return counted
}

// StaysWithModel reports whether a correction stops restricting a request that goes to a fallback which an operator
// chose. A failover keeps these corrections.
func StaysWithModel(c *correction.Correction) bool {
	return c.Mode != correction.Shadow && (c.Kind == correction.Rate || c.Kind == correction.Capability && c.Params.Pin == "" && c.Params.Filter == nil)
}

// Dropped lists the corrections that restrict a model, but not the fallback that serves its requests.
type Dropped struct {
	Model, Fallback string
	IDs             []string
}

// ListDropped returns the active restrictions that no longer apply to requests which a correction sends to fallbacks.
func (s *Snapshot) ListDropped(refusing *correction.Correction) (all []Dropped) {
	restrictions := s.compileStaying(s.Models.AffectedBy(refusing).onAnyModel())
	if restrictions == nil {
		return nil
	}
	listAt := func(m Model) []string {
		t := Trial{Request: plainRequest}
		m.Describe(&t.Request)
		restrictions.Decide(&t.Request, correction.Span{}, &t.Verdict)
		return idsOf(t.Verdict.Refused, nil)
	}
	forecast := s.ForecastRefused(refusing)
	for _, m := range s.Models.Sorted() {
		for _, version := range forecast.Versions(m) {
			ids := listAt(version)
			if ids == nil {
				continue
			}
			for _, fallback := range forecast.Impact(version).ServedBy {
				staying := listAt(s.Models.Model(fallback))
				dropped := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(staying, id) })
				all = addDropped(all, Dropped{m.Name, fallback, dropped})
			}
		}
	}
	return all
}

// addDropped merges the versions of a model.
func addDropped(all []Dropped, d Dropped) []Dropped {
	if len(d.IDs) == 0 {
		return all
	}
	at := slices.IndexFunc(all, func(other Dropped) bool { return other.Model == d.Model && other.Fallback == d.Fallback })
	if at < 0 {
		return append(all, d)
	}
	for _, id := range d.IDs {
		if !slices.Contains(all[at].IDs, id) {
			all[at].IDs = append(all[at].IDs, id)
		}
	}
	return all
}

// compileStaying returns a policy that refuses plainRequest on the models at which the active corrections with
// StaysWithModel restrict some of these callers. It returns nil if there are no such corrections.
func (s *Snapshot) compileStaying(callers *Population) *correction.Policy {
	var rules []correction.Correction
	for _, a := range s.Active {
		if !StaysWithModel(a.Correction) {
			continue
		}
		block := *a.Correction
		block.Kind = correction.Access
		block.Params = correction.Params{Mode: "block"}
		block.Fallback = ""
		split := splitByModel(&block)
		rule := modelRule(&block, split.models, split.modelExcept)
		block.Scope = split.callers
		block.Except = split.callerExcept
		if callers.RefusedBy(&block) != None {
			rules = append(rules, rule)
		}
	}
	if rules == nil {
		return nil
	}
	policy, _ := correction.Compile(rules) // If a correction is invalid, gateways do not enforce it either.
	return policy
}

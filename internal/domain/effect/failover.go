package effect

import (
	"cmp"
	"slices"

	"andon/correction"
)

// Wherever a request goes, it keeps the restrictions of the models that it has left. Only the stops, blocks and pins
// stay behind, and the corrections that have moved it. A pin follows it to another deployment of the same model.
//
// A failover is a fallback that no correction has chosen: the provider fails, has withdrawn the model or is too slow,
// the gateway has no lease, or an operator has run andon failover.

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
	left := Left{Model: r.Model}
	if !r.FallBack(models, fallback) {
		return false
	}
	for _, rule := range refused {
		left.MovedBy = append(left.MovedBy, rule.Correction.ID)
	}
	r.Kept = append(slices.Clip(r.Kept), left)
	return true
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
	r.Kept = append(slices.Clip(r.Kept), Left{Model: left})
	return true
}

// Kept lists the models that a request has left, in order. It is never changed in place.
type Kept []Left

// Left is a model that a request has left.
type Left struct {
	Model
	MovedBy []string // the IDs of the corrections that have sent it to a fallback; empty after a failover
}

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
	excepted := q.Excepted
	arrivedAt := q.Model
	arrivedEntry := cmp.Or(q.Derivative, q.Model)
	isAtFineTune := q.Features&correction.FineTuneServe != 0
	var left correction.Verdict
	for i := range k {
		k[i].Describe(&q)
		q.Excepted = everyFailover // The drain and the caps of a failover are only for the requests that reach its model.
		if len(excepted)+len(k[i].MovedBy) > 0 {
			q.Excepted = slices.Concat(excepted, everyFailover, k[i].MovedBy)
		}
		policy.Decide(&q, now, &left)
		left.Returned = nil
		v.Join(&left)
		if k[i].Base == arrivedAt && k[i].servesBase() && !isAtFineTune || k[i].HasOtherAccount(arrivedEntry) {
			v.JoinPins(&left)
		}
		for _, r := range left.Refused {
			if followsRequest(r.Correction) && !slices.Contains(v.Refused, r) {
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

// followsRequest reports whether a correction that refuses a request at one model also refuses it at a fallback.
func followsRequest(c *correction.Correction) bool {
	return c.Mode != correction.Shadow && (c.Kind == correction.Rate || c.Kind == correction.Capability && c.Params.Pin == "" && c.Params.Filter == nil)
}

package thread

import (
	"slices"

	"andon/correction"
	"andon/order"
)

// A stage for a percentage of the callers draws whole API keys, or their verified users. So it usually changes nothing
// for a customer with few keys, and this file says for which keys it does.

// draw is how a stage chooses a percentage of the callers.
type draw struct {
	share    float64
	seed, by string
}

// findDraw returns a stage's draw, or false if the stage is not for a percentage.
func findDraw(stage *correction.Clause) (draw, bool) {
	return draw{stage.Share, stage.Seed, stage.By}, stage.Share > 0 && stage.Share < 1
}

// isDrawn reports whether a draw chooses the requests of an API key. It asks the evaluator, as a gateway does.
func (f *Forecaster) isDrawn(d draw, key *order.Key) bool {
	policy, isCompiled := f.policies[d]
	if !isCompiled {
		everyone := correction.Scope{All: true}
		stop := correction.Correction{ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: everyone, Reason: "draw"}
		stop.Returned = []correction.Clause{{Stage: "draw", Scope: everyone, Share: d.share, Seed: d.seed, By: d.by}}
		policy, _ = correction.Compile([]correction.Correction{stop}) // No gateway could obey an invalid stage.
		f.policies[d] = policy
	}
	if policy == nil {
		return false
	}
	request := correction.Request{Org: key.Org, Key: key.ID, Generates: true}
	request.AddVerified(key.User)
	var verdict correction.Verdict
	policy.Decide(&request, correction.Span{}, &verdict)
	return verdict.Allowed()
}

// listDraws returns the draws of the open stages that choose an API key.
func (f *Forecaster) listDraws(key *order.Key) (chosen []draw) {
	for _, a := range f.snapshotFor(key.Org).Active {
		for i := range a.Returned {
			if d, isDraw := findDraw(&a.Returned[i]); isDraw && f.isDrawn(d, key) {
				chosen = append(chosen, d)
			}
		}
	}
	return chosen
}

// exceptUndrawn returns a copy of some stages, each of which excepts the organizations that it draws no API key of.
func (f *Forecaster) exceptUndrawn(stages []correction.Clause, orgs []string) []correction.Clause {
	stages = slices.Clone(stages)
	for i := range stages {
		d, isDraw := findDraw(&stages[i])
		if !isDraw {
			continue
		}
		for _, org := range orgs {
			keys := f.listKeys(org)
			if len(keys) > 0 && !slices.ContainsFunc(keys, func(key *order.Key) bool { return f.isDrawn(d, key) }) {
				stages[i].ExceptOrgs = append(slices.Clip(stages[i].ExceptOrgs), org)
			}
		}
	}
	return stages
}

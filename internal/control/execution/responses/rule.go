package responses

import (
	"cmp"

	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/effect/recordrule"
	"andon/internal/domain/preparation/drill"
)

const modelDims = correction.DimModels | correction.DimVersions

// listWatched returns the stops whose callers could get the stopped model under another name.
func (c *Service) listWatched(s *state.State) (stops []*state.Record) {
	for _, r := range c.Unended(s) {
		if c.isWatched(r) {
			stops = append(stops, r)
		}
	}
	return stops
}

// isWatched reports whether a correction is an enforced stop of some models. A stop of all models refuses the request
// under any name.
func (c *Service) isWatched(r *state.Record) bool {
	selectsModels := r.Scope.Has(modelDims) || r.Scope.When != ""
	return effect.ActsOnResponses(&r.Correction) && selectsModels && !drill.Owns(r.ID) && r.Status(c.EarliestNow()).Enforced()
}

// findRuleLocked returns the rule for a correction's current revision.
func (c *Service) findRuleLocked(r *state.Record) *recordrule.Rule {
	known := c.rules[r.ID]
	if known == nil || known.Revision != r.Revision {
		known = recordrule.New(r.Correction, r.Revision)
		c.rules[r.ID] = known
	}
	return known
}

// newCaller completes the names in a record with the values of the API key and of the gateway.
func newCaller(s *state.State, p *registry.Point, org, key, user string) recordrule.Caller {
	who := recordrule.Caller{Request: correction.Request{Org: org, Key: key}, Known: modelDims | correction.DimOrgs | correction.DimKeys}
	if user == "" { // A record has only the pseudonym of one user, and does not say whether it was verified.
		who.Known |= correction.DimUsers
	}
	if issued := s.Keys[key]; issued != nil && p.Knows != nil {
		enforced := s.KeyForOrder(issued.Key)
		who.Request.Tier = enforced.Tier
		who.Request.Attributes = enforced.Attributes
		who.Request.Surface = cmp.Or(enforced.Surface, p.Knows.Surface)
		who.Known |= correction.DimTiers | correction.DimAttributes | correction.DimSurfaces
	}
	return who
}

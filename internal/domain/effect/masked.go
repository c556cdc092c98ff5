package effect

import (
	"slices"

	"andon/correction"
)

// Masks reports whether one pin takes all requests of another pin, or one failover those of another failover. It
// assumes that both are enforced.
func (c Catalog) Masks(other, masked *correction.Correction) bool {
	arePins := other.Params.Pin != "" && masked.Params.Pin != ""
	areFailovers := other.IsFailover() && masked.IsFailover()
	if !arePins && !areFailovers || other.ID == masked.ID || len(masked.Scope.Models) == 0 {
		return false
	}
	if other.BackTo(masked.Scope.Orgs...) != correction.BackToNone || !c.AffectedBy(masked).IsWithin(other) {
		return false
	}
	policy, err := correction.Compile([]correction.Correction{newRivalRule(other), newRivalRule(masked)})
	if err != nil { // Gateways do not enforce an invalid correction either.
		return false
	}
	return !slices.ContainsFunc(masked.Scope.Models, func(name string) bool { return findWinner(policy, c.Model(name)) != other.ID })
}

// newRivalRule reduces a pin or a failover to what decides its precedence. A failover's fallback becomes its own ID,
// so that a verdict shows which failover has chosen the fallback.
func newRivalRule(c *correction.Correction) correction.Correction {
	rule := modelRule(c, c.Scope.Only(correction.DimModels), nil)
	if c.IsFailover() {
		rule.Fallback = c.ID
	}
	return rule
}

// findWinner returns the ID of the rule that decides where a request to a model goes, or "" if pins conflict.
func findWinner(rivals *correction.Policy, m Model) string {
	t := Trial{Request: plainRequest}
	t.decide(&World{Policy: rivals}, &m)
	if len(t.Verdict.Pins) == 0 {
		return t.Verdict.Fallback("")
	}
	if !t.Verdict.Allowed() {
		return ""
	}
	return t.Verdict.Pins[0].Correction.ID
}

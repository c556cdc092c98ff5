package correct

import (
	"cmp"
	"context"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
)

// Without its pin, a hosted model is whatever its provider's alias leads to. Nobody has asked for that alias while the
// pin was active, so one small request has to show that it has left the stopped or failed version.

// listAliasChecks returns a check for each alias to which callers return if some corrections end, and which may still
// lead to a stopped or failed version. The caller holds mu.
func (c *Service) listAliasChecks(s *state.State, ids []string) (checks []fleet.ModelCheck) {
	names := c.registry.ModelNamesLocked()
	now := c.EarliestNow()
	isLifted := func(r *state.Record) bool { return slices.Contains(ids, r.ID) }
	for _, pin := range slicesx.Filter(c.Unended(s), isLifted) {
		if pin.Params.Pin == "" || !mayKeepVersions(pin) || !pin.Status(now).Enforced() {
			continue
		}
		stayingPins := slices.DeleteFunc(s.ListPinsOfAll(nil, now), isLifted)
		for _, model := range pin.Scope.Models {
			m := names.Catalog[model]
			if m == nil || m.Version != "" || stayingPins.Find(model) != nil || !c.mayLeadToBadVersion(s, model, ids) {
				continue
			}
			alias := model
			for _, report := range names.ListReports(model) {
				alias = cmp.Or(report.SentAs[""], alias)
			}
			checks = append(checks, fleet.ModelCheck{Model: model, Version: alias, Observed: true, Except: ids})
		}
	}
	return checks
}

// mayLeadToBadVersion reports whether some version of a model has failed or stays stopped, although the model is served.
func (c *Service) mayLeadToBadVersion(s *state.State, model string, ending []string) bool {
	hasBadVersion := false
	for _, r := range c.Unended(s) {
		if slices.Contains(ending, r.ID) || !effect.WithdrawsModels(&r.Correction) || !r.StopsModel(model) || !r.Status(c.EarliestNow()).Enforced() {
			continue
		}
		if len(r.Scope.Versions) == 0 {
			return false
		}
		hasBadVersion = true
	}
	for _, result := range s.ListVersionResults(model) {
		hasBadVersion = hasBadVersion || s.FindFault(model, result.Version, ending) != nil
	}
	return hasBadVersion
}

// checkAliases returns a finding for each alias that has not been shown to have moved. The caller holds no lock.
func (c *Service) checkAliases(ctx context.Context, ids []string) (findings []api.Warning) {
	checks := core.Read(c.Core, func(s *state.State) []fleet.ModelCheck { return c.listAliasChecks(s, ids) })
	for _, check := range checks {
		if why := c.explainUnmoved(ctx, check, ids); why != "" {
			detail := "Without the pin, callers of " + check.Model + " may be refused, or get a version that is not cleared for use: " +
				why + ". Keep the pin until the provider has moved " + check.Version + "."
			findings = append(findings, api.Warning{Code: api.MistakeAliasNotMoved, Detail: detail})
		}
	}
	return findings
}

// explainUnmoved returns a clause that says why an alias may not have moved, or "" if it has.
func (c *Service) explainUnmoved(ctx context.Context, check fleet.ModelCheck, ids []string) string {
	served, failure, err := c.FindServedModel(ctx, check)
	switch {
	case err != nil:
		return "a test request did not show another version, because " + err.Error()
	case failure != "":
		return "a test request got " + failure
	case served == "" || served == check.Version:
		return "the response to a test request did not name its version"
	}
	isFaulty := core.Read(c.Core, func(s *state.State) bool { return len(c.fleet.ListFaultsOfName(s, check.Model, served, ids)) > 0 })
	if isFaulty {
		return "a test request got " + api.Short(served)
	}
	return ""
}

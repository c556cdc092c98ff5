package restorations

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/recovery/stage"
)

// otherRefusals returns the corrections in force that refuse every call that they reach (stops, blocks, allow-only),
// are not part of a restoration, and may reach its callers.
func (c *Service) otherRefusals(s *state.State, r *recovery.Record) (ids []string) {
	models := modelsOf(s, r.Corrections)
	now := c.EarliestNow()
	for _, k := range c.Unended(s) {
		refuses := k.Kind == correction.Stop && k.Level() > 0 || k.Kind == correction.Access
		if !refuses || slices.Contains(r.Corrections, k.ID) || !k.Status(now).Active() || k.BackTo() >= correction.BackCapped {
			continue
		}
		if k.KeptBy != "" && !c.newKeepPlanner(s, r).isDefault(readTarget(k)) { // It is meant to outlast the restoration.
			continue
		}
		sharesSession := func(id string) bool { return mayShareSession(&k.Correction, &s.Correction(id).Correction) }
		if restrictsToo(s, r, models, k) && slices.ContainsFunc(r.Corrections, sharesSession) {
			ids = append(ids, k.ID)
		}
	}
	return ids
}

// mayShareSession reports whether two corrections may apply to the same agent session.
func mayShareSession(a, b *correction.Correction) bool {
	return overlap(listSessions(a), listSessions(b))
}

// omitSingleCallers removes the blocks of named users and the stops of agents from ids, because they usually outlast a
// restoration on purpose. It keeps them if the restoration itself is about such callers.
func omitSingleCallers(s *state.State, r *recovery.Record, ids []string) []string {
	narrow := func(x correction.Scope) bool { return len(x.Users)+len(x.Keys)+len(x.Lists) > 0 }
	if slices.ContainsFunc(r.Stages.Steps, func(x stage.Stage) bool { return narrow(x.Scope()) }) ||
		!slices.ContainsFunc(r.Corrections, func(id string) bool { return !narrow(s.Correction(id).Scope) }) {
		return ids
	}
	restoresAgents := slices.ContainsFunc(r.Corrections, func(id string) bool { return len(s.Correction(id).Scope.Sessions) > 0 })
	return slices.DeleteFunc(ids, func(id string) bool {
		k := s.Correction(id)
		if k.StopsAgents() {
			return !restoresAgents
		}
		return k.Kind == correction.Access && k.Params.Mode == "block" && len(k.Scope.Users) > 0
	})
}

// listObstacles returns the other corrections that may keep requests from counting toward a stage.
func (c *Service) listObstacles(s *state.State, r *recovery.Record) []string {
	evals := correct.ListEvals(s, r.Corrections, r.Incident)
	returning := modelsOf(s, r.Corrections)
	for _, kept := range c.newKeepPlanner(s, r).listKept() {
		returning = slicesx.Filter(returning, func(model string) bool { return kept.ModelVersion != recovery.ModelVersion{Model: model} })
	}
	keepsModel := len(returning) < len(modelsOf(s, r.Corrections))
	return slices.DeleteFunc(omitSingleCallers(s, r, c.otherRefusals(s, r)), func(id string) bool {
		stop := &s.Correction(id).Correction
		if keepsModel && !overlap(stop.Scope.Models, returning) { // It restricts only models that stay stopped anyway.
			return true
		}
		return slices.ContainsFunc(evals, func(eval *evaluation.Case) bool { return eval.IsReplacedVersionStop(stop) })
	})
}

// describeModelsStillStopped returns a clause about the models of a restoration that another stop keeps from all callers,
// or "" if there are none. It leaves out those that the restoration has kept stopped, which have their own list.
func (c *Service) describeModelsStillStopped(s *state.State, r *recovery.Record, kept []api.KeptStop) string {
	stopped := slicesx.Filter(modelsOf(s, r.Corrections), func(model string) bool { return !isListed(kept, model, "") && c.staysStopped(s, r, model) })
	if len(stopped) == 0 {
		return ""
	}
	return ", but another correction stops " + words.And(stopped)
}

package restorations

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
)

// The functions of this file tell a reader what stays stopped, and what returns although it has not passed. The caller
// holds the core's lock.

// viewKept returns what a restoration keeps stopped. After its end, those are the kept stops that are still active.
func (c *Service) viewKept(s *state.State, op *state.Operator, r *recovery.Record) (views []api.KeptStop) {
	p := c.newKeepPlanner(s, r)
	var all []keptVersion
	if r.Live() {
		all = p.listKept()
	}
	for _, kept := range slicesx.Filter(c.Unended(s), isMainKeptStop) {
		isLater := !r.Live() && kept.History[0].Entry > r.History[len(r.History)-1].Entry
		isPart := slices.ContainsFunc(r.Corrections, func(id string) bool { return p.isPartOf(kept, s.Correction(id)) })
		if isPart && !isLater && !slices.Contains(r.Corrections, kept.ID) {
			all = append(all, keptVersion{ModelVersion: readTarget(kept), by: kept})
		}
	}
	for _, kept := range all {
		if isListed(views, kept.Model, kept.Version) {
			continue
		}
		v := api.KeptStop{Model: kept.Model, Version: kept.Version, Reason: p.explainKept(op, kept.ModelVersion)}
		if kept.by != nil {
			v.Correction = kept.by.ID
		}
		views = append(views, v)
	}
	return views
}

// isListed reports whether a version, or its whole model, stays stopped.
func isListed(kept []api.KeptStop, model, version string) bool {
	return slices.ContainsFunc(kept, func(k api.KeptStop) bool { return k.Model == model && (k.Version == "" || k.Version == version) })
}

// explainKept returns the clause that says why a version stays stopped, as far as an operator may know that.
func (p *keepPlanner) explainKept(op *state.Operator, target recovery.ModelVersion) string {
	for _, eval := range p.s.Evaluations.All() {
		if eval.Model == target.Model && !correct.SeesEval(p.s, op, eval) {
			return "it is not cleared to return"
		}
	}
	if fault := p.findFault(target); fault != nil {
		return "it " + fault.Describe()
	}
	if p.hasPassed(target) || p.hasResult(target) {
		return "it was cleared only later, and its own stop has not been restored"
	}
	return "no eval has tested it"
}

// warnOfFaultyVersions names each faulty version that callers can request because of a restoration, with its result.
func (c *Service) warnOfFaultyVersions(s *state.State, op *state.Operator, r *recovery.Record, kept []api.KeptStop) (warnings []api.Warning) {
	models := modelsOf(s, r.Corrections)
	for _, exposed := range c.fleet.ListExposed(s, op, r.Corrections) {
		isUnasked := exposed.Route == api.ExposedByDefault || exposed.Route == api.ExposedByPin || exposed.Route == api.ExposedByProvider
		// During a rollout, only some gateways serve it by default. It is kept stopped once none of them does.
		isCurrent := exposed.Version != "" && c.newKeepPlanner(s, r).isCurrent(recovery.ModelVersion{Model: exposed.Model, Version: exposed.Version})
		if (isUnasked || isCurrent) && r.Live() && slices.ContainsFunc(c.findHolds(s, r), recovery.Unmet.IsEval) { // The restoration waits instead.
			continue
		}
		if overlap(models, []string{exposed.Model}) && !isListed(kept, exposed.Model, exposed.Version) {
			detail := exposed.Says
			if r.Live() && exposed.Version != "" {
				detail = "After this restoration, callers can get " + exposed.Version + ", which " + exposed.Reason + "."
			}
			if exposed.Action != nil && !slices.Contains(r.History[0].Faulty, recovery.ModelVersion{Model: exposed.Model, Version: exposed.Version}) {
				detail += " To stop it: " + exposed.Action.Command()
			}
			warnings = slicesx.AppendUnique(warnings, api.Warning{Code: "untested_model", Detail: detail})
		}
	}
	return warnings
}

// warnOfNamesLeftBehind names the other models whose callers do not get access back, because the provider answers them
// with a version that stays stopped.
func (c *Service) warnOfNamesLeftBehind(s *state.State, op *state.Operator, r *recovery.Record, kept []api.KeptStop) (warnings []api.Warning) {
	for _, e := range c.fleet.ListFaultyResponses(s, r.Corrections, time.Time{}) {
		seen := e.Sighting
		isLatest := c.fleet.FindServed(seen.Model, seen.Version).Name == seen.Name
		isVisible := op == nil || e.IsVisibleTo(s, s.ReaderOf(op))
		if isLatest && isVisible && seen.Model != e.Fault.Model && isListed(kept, e.Fault.Model, e.Version) {
			detail := "Callers of " + seen.Model + " do not return, because the provider answers them with " + e.Version + ", which stays stopped."
			warnings = slicesx.AppendUnique(warnings, api.Warning{Code: api.WarningResponsesWithheld, Detail: detail})
		}
	}
	return warnings
}

// listUntestedVersions returns the versions of tested models that callers can request by name once a restoration has
// lifted their stop, although no eval has a result for them.
func (c *Service) listUntestedVersions(s *state.State, op *state.Operator, r *recovery.Record, kept []api.KeptStop) (versions []string) {
	p := c.newKeepPlanner(s, r)
	for _, eval := range correct.ListEvals(s, r.Corrections, r.Incident) {
		if !correct.SeesEval(s, op, eval) {
			continue
		}
		for _, version := range c.fleet.ListReachable(s, eval.Model, r.Corrections) {
			target := recovery.ModelVersion{Model: eval.Model, Version: version}
			isStopped := slices.ContainsFunc(p.listStops(), func(stop *state.Record) bool { return p.covers(&stop.Correction, target) })
			if isStopped && !p.isCurrent(target) && !p.hasResult(target) && !isListed(kept, eval.Model, version) {
				versions = slicesx.AppendUnique(versions, version)
			}
		}
	}
	return versions
}

// warnOfEmptyRestoration warns if every model of a restoration stays stopped.
func warnOfEmptyRestoration(s *state.State, r *recovery.Record, kept []api.KeptStop) []string {
	for _, id := range r.Corrections {
		scope := &s.Correction(id).Scope
		returns := func(model string) bool {
			isReturning := func(version string) bool { return !isListed(kept, model, version) }
			return len(scope.Versions) == 0 && isReturning("") || slices.ContainsFunc(scope.Versions, isReturning)
		}
		if len(scope.Models) == 0 || slices.ContainsFunc(scope.Models, returns) {
			return nil
		}
	}
	return []string{"Everything under these corrections stays stopped, so the stages get no requests. Test it with an eval first, or add --all-versions."}
}

// describeKeptChanges returns the lines with which an approval request begins.
func describeKeptChanges(kept []api.KeptStop) []api.ActChange {
	return slicesx.Map(kept, func(k api.KeptStop) api.ActChange {
		return api.ActChange{What: api.ChangeChanges, Subject: k.Name(), Then: "stays stopped, because " + k.Reason, Kept: &k}
	})
}

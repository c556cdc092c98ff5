package restorations

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/effect/stopparts"
	"andon/internal/domain/execution/unreached"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
)

// The functions of this file decide what a restoration keeps stopped. The caller holds the core's lock.

// keptVersion is a version that must stay stopped when a stop ends.
type keptVersion struct {
	recovery.ModelVersion
	from *state.Record // the stop that the restoration lifts
	by   *state.Record // the stop that already keeps the version; nil: there is none yet
}

// keepPlanner has what the decisions about one restoration depend on.
type keepPlanner struct {
	*Service
	s      *state.State
	r      *recovery.Record
	models effect.Catalog
	now    time.Time
}

// newKeepPlanner returns the planner of a restoration.
func (c *Service) newKeepPlanner(s *state.State, r *recovery.Record) *keepPlanner {
	return &keepPlanner{Service: c, s: s, r: r, models: c.registry.ModelNamesLocked().Catalog, now: c.EarliestNow()}
}

// listKept returns what the restoration does not give back, with the faulty versions of each stop first.
func (p *keepPlanner) listKept() (kept []keptVersion) {
	for _, stop := range p.listStops() {
		var planned []*correction.Correction
		for _, target := range slices.Concat(p.listFaulty(stop), p.listUntested(stop)) {
			isCovered := slices.ContainsFunc(planned, func(other *correction.Correction) bool { return p.covers(other, target) })
			if isCovered || p.isGivenBack(stop, target) {
				continue
			}
			narrowed := p.narrowStop(stop, target)
			if narrowed.Validate(p.now) != nil { // Gateways would reject the whole policy. A warning names the version instead.
				continue
			}
			planned = append(planned, narrowed)
			kept = append(kept, keptVersion{ModelVersion: target, from: stop, by: p.findKeepingStop(stop, target)})
		}
	}
	return kept
}

// listStops returns the restoration's stops of which a part can be kept, without their copies for dependent systems.
// A stop of a percentage draws its callers by its ID, so no other stop can have the same callers.
func (p *keepPlanner) listStops() []*state.Record {
	if len(p.s.Evaluations.All()) == 0 {
		return nil
	}
	return slicesx.Filter(inForce(p.s, p.r, p.now), func(stop *state.Record) bool {
		isCopy := slices.Contains(p.r.Corrections, stop.With)
		return stop.Level() > 0 && !stop.IsFailover() && !stop.IsOfAgents() && !isCopy && preview.SharedOf(&stop.Correction) == 1
	})
}

// listFaulty returns the faulty versions under a stop. A model's current version is not among them: its stop would also
// refuse the requests that a pin sends to another version, and without such a pin the eval holds the restoration.
func (p *keepPlanner) listFaulty(stop *state.Record) (faulty []recovery.ModelVersion) {
	for _, m := range p.listModels() {
		for _, version := range p.listTestedNames(m.Name) {
			target := recovery.ModelVersion{Model: m.Name, Version: version}
			if p.findFault(target) != nil && !p.isCurrent(target) {
				faulty = slicesx.AppendUnique(faulty, target)
			}
		}
	}
	return p.selectStopped(stop, faulty)
}

// listTestedNames returns the versions of a model that have a result, and the names from their responses by which
// callers can request them too.
func (p *keepPlanner) listTestedNames(model string) (names []string) {
	for _, result := range p.s.ListVersionResults(model) {
		names = append(names, result.Version)
		for _, served := range result.ServedAs {
			meant, ok, _ := p.registry.ModelNamesLocked().Find(served)
			if ok && meant.Model == model {
				names = append(names, meant.Version)
			}
		}
	}
	return names
}

// listUntested returns the versions and models under a stop that have passed no eval, if its criteria are binding and
// the restoration has an eval.
func (p *keepPlanner) listUntested(stop *state.Record) (untested []recovery.ModelVersion) {
	evals := correct.ListEvals(p.s, p.r.Corrections, p.r.Incident)
	if len(evals) == 0 || !p.s.HasBindingCriteria(stop) {
		return nil
	}
	var returning []recovery.ModelVersion
	untestedModels := p.listModelsWithoutEval(p.s, p.r)
	for _, m := range p.listModels() {
		if slices.Contains(untestedModels, m.Name) {
			untested = append(untested, listStoppedParts(stop, m)...)
		}
		if !slices.ContainsFunc(evals, func(eval *evaluation.Case) bool { return eval.Model == m.Name }) {
			continue
		}
		for _, version := range slicesx.AppendUnique([]string{m.Version}, m.Versions...) {
			target := recovery.ModelVersion{Model: m.Name, Version: version}
			if version == "" || p.isDefault(target) || p.hasPassed(target) {
				returning = append(returning, target)
			} else if !p.hasResult(target) {
				untested = append(untested, target)
			}
		}
	}
	// An untested name can be another name of the fix, or the base model of a tested fine-tune.
	return slices.DeleteFunc(p.selectStopped(stop, untested), func(target recovery.ModelVersion) bool {
		narrowed := p.narrowStop(stop, target)
		return slices.ContainsFunc(returning, func(fix recovery.ModelVersion) bool { return p.covers(narrowed, fix) })
	})
}

// listStoppedParts returns a whole model, or its single versions if a stop covers only some versions.
func listStoppedParts(stop *state.Record, m *effect.Model) (parts []recovery.ModelVersion) {
	if len(stop.Scope.Versions) == 0 {
		return []recovery.ModelVersion{{Model: m.Name}}
	}
	for _, version := range slicesx.AppendUnique([]string{cmp.Or(m.Version, m.BaseVersion)}, m.Versions...) {
		parts = append(parts, recovery.ModelVersion{Model: m.Name, Version: version})
	}
	return parts
}

// listModels returns the configured models, with base models first, because their stops also cover their derivatives.
func (p *keepPlanner) listModels() []*effect.Model {
	models := p.models.Sorted()
	slices.SortStableFunc(models, func(a, b *effect.Model) int { return cmp.Compare(a.Derivative, b.Derivative) })
	return models
}

// selectStopped returns the versions and models to which a stop refuses requests while none of its stages is open.
func (p *keepPlanner) selectStopped(stop *state.Record, targets []recovery.ModelVersion) []recovery.ModelVersion {
	if len(targets) == 0 {
		return nil
	}
	closed := *p.models.WidenStop(&stop.Correction)
	closed.Returned = nil
	forecast := (&effect.Snapshot{Models: p.models}).ForecastRefused(&closed)
	return slicesx.Filter(targets, func(target recovery.ModelVersion) bool {
		impact := forecast.Impact(p.findModel(target))
		return !impact.Empty()
	})
}

// findModel returns a model at a version, or at its current version if the target is the whole model.
func (p *keepPlanner) findModel(target recovery.ModelVersion) effect.Model {
	m := p.models.Model(target.Model)
	return m.AtVersion(cmp.Or(target.Version, m.Version))
}

// covers reports whether the models and versions of a stop include a target, whatever its callers are.
func (p *keepPlanner) covers(stop *correction.Correction, target recovery.ModelVersion) bool {
	return unreached.Covers(p.models.WidenStop(stop), new(p.findModel(target)))
}

// findFault returns the result that makes a version faulty once the restoration is done, or nil.
func (p *keepPlanner) findFault(target recovery.ModelVersion) *evaluation.VersionResult {
	if target.Version == "" {
		return nil
	}
	return p.s.FindFault(target.Model, target.Version, p.r.Corrections)
}

// hasResult reports whether a version has passed or failed an eval.
func (p *keepPlanner) hasResult(target recovery.ModelVersion) bool {
	for _, result := range p.s.ListVersionResults(target.Model) {
		if result.HasName(target.Version) {
			return true
		}
	}
	return false
}

// hasPassed reports whether a version has passed an eval and is not faulty. A model counts as its current version.
func (p *keepPlanner) hasPassed(target recovery.ModelVersion) bool {
	target.Version = p.findModel(target).Version
	for _, result := range p.s.ListVersionResults(target.Model) {
		if result.Version == target.Version && !result.HasFailed() {
			return p.findFault(target) == nil
		}
	}
	return false
}

// isCurrent reports whether some gateway serves a version to callers who name only the model.
func (p *keepPlanner) isCurrent(target recovery.ModelVersion) bool {
	var reported []string
	for _, gateway := range p.registry.Live() {
		for _, m := range gateway.Names() {
			if m.Name == target.Model && m.Current != "" {
				reported = append(reported, m.Current)
			}
		}
	}
	if len(reported) > 0 { // The catalog may still have the version of a gateway that has left.
		return slices.Contains(reported, target.Version)
	}
	m := p.models.Model(target.Model)
	return m.Version == target.Version || m.BaseVersion == target.Version
}

// isDefault reports whether callers get a version without asking for it: it is the current one, or a pin that
// outlasts the restoration sends callers to it. The evals' gates decide about such a version.
func (p *keepPlanner) isDefault(target recovery.ModelVersion) bool {
	if target.Version == "" {
		return false
	}
	return p.isCurrent(target) || slices.Contains(p.s.ListDefaultVersions(target.Model, p.r.Corrections), target.Version)
}

// isGivenBack reports whether operators have decided that a version under a stop returns: with all_versions, or by
// ending its kept stop. Neither covers a failure that came later.
func (p *keepPlanner) isGivenBack(stop *state.Record, target recovery.ModelVersion) bool {
	request := p.r.History[0]
	fault := p.findFault(target)
	if slices.Contains(request.Faulty, target) || fault == nil && p.isAskedFor(target) {
		return true
	}
	if request.Entry == 0 { // The request is not in the ledger yet.
		return false
	}
	for _, kept := range p.s.UnendedOr(func(end state.End) bool { return end.Entry > request.Entry }) {
		isPrepared := !kept.StartsAt.IsZero() // Andon ends such a stop by itself.
		if !kept.EndRecorded() || !isMainKeptStop(kept) || isPrepared || readTarget(kept) != target {
			continue
		}
		wasInUse := kept.KeptFrom == stop.ID || p.hasCallersOf(kept, stop)
		if wasInUse && (fault == nil || fault.At.Before(kept.Changed)) {
			return true
		}
	}
	return false
}

// isAskedFor reports whether the request has all_versions, or names the kept stop of a version.
func (p *keepPlanner) isAskedFor(target recovery.ModelVersion) bool {
	return p.r.History[0].AllVersions || slices.ContainsFunc(p.r.Corrections, func(id string) bool {
		stop := p.s.Correction(id)
		return stop.KeptBy != "" && readTarget(stop) == target
	})
}

// findKeepingStop returns a stop outside the restoration that already keeps a version from the callers of a stop, and
// that does not end by itself. It returns nil if there is none.
func (p *keepPlanner) findKeepingStop(stop *state.Record, target recovery.ModelVersion) *state.Record {
	for _, other := range p.Unended(p.s) {
		if other.Level() == 0 || other.With != "" || slices.Contains(p.r.Corrections, other.ID) {
			continue
		}
		if other.KeptFrom == stop.ID && readTarget(other) == target && !other.StartsAt.After(p.now) {
			return other
		}
		// An operator's stop of the whole model has another purpose, and will be lifted when that is served.
		isOfTarget := (len(other.Scope.Versions) > 0) == (target.Version != "") && p.covers(&other.Correction, target)
		lasts := other.PlannedExpiry().IsZero() && !other.Ratification.Pending() && len(other.Returned) == 0
		refuses := other.Level() >= min(2, stop.Level()) && !other.IsFailover() && other.Status(p.now).Enforced()
		if isOfTarget && lasts && refuses && p.hasCallersOf(other, stop) {
			return other
		}
	}
	return nil
}

// hasCallersOf reports whether a stop certainly applies to all callers of another, whatever their models are.
func (p *keepPlanner) hasCallersOf(wider, narrower *state.Record) bool {
	wide := preview.WithDependants(p.s, wider, p.now)
	narrow := preview.WithDependants(p.s, narrower, p.now)
	return stopparts.HasCallersOf(&wide, &narrow)
}

// isMainKeptStop reports whether a restoration created a stop, and it is not the copy for a dependent system.
func isMainKeptStop(stop *state.Record) bool { return stop.KeptBy != "" && stop.With == "" }

// readTarget returns what a kept stop keeps.
func readTarget(kept *state.Record) recovery.ModelVersion {
	target := recovery.ModelVersion{Model: kept.Scope.Models[0]}
	if len(kept.Scope.Versions) > 0 {
		target.Version = kept.Scope.Versions[0]
	}
	return target
}

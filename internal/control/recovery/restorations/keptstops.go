package restorations

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/effect/stopparts"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
)

// The functions of this file create and end the stops that a restoration keeps. The caller holds the core's lock.

// draftKeptStops returns the entries that bring the kept stops of an approved restoration up to date. A command writes
// them before it opens a stage or lifts a stop, so no policy ever lacks them.
func (c *Service) draftKeptStops(s *state.State, r *recovery.Record) (drafts []core.Draft) {
	p := c.newKeepPlanner(s, r)
	all := p.listKept()
	for _, kept := range all {
		if kept.by == nil {
			drafts = append(drafts, p.draftStop(kept, len(drafts))...)
		}
	}
	for _, stop := range c.Unended(s) {
		isNeeded := slices.ContainsFunc(all, func(kept keptVersion) bool { return kept.by == stop })
		if !isNeeded && p.canRelease(stop) {
			drafts = append(drafts, correct.DraftLifted(s, stop, "it now returns through the stages of restoration "+r.ID, p.now)...)
		}
	}
	return drafts
}

// draftStop drafts the stop of one version, after its copies for dependent systems. before is how many corrections the
// command has already drafted.
func (p *keepPlanner) draftStop(kept keptVersion, before int) (drafts []core.Draft) {
	makeBody := func(from *state.Record, position int) entry.CreatedBody {
		stop := p.narrowStop(from, kept.ModelVersion)
		stop.ID = callers.CorrectionID(p.s, before+position)
		stop.Incident = cmp.Or(p.s.Book().IncidentOf(kept.from.ID), kept.from.Incident, p.s.Book().IncidentOf(kept.from.With))
		return entry.CreatedBody{Correction: *stop, KeptBy: p.r.ID, KeptFrom: from.ID}
	}
	main := makeBody(kept.from, 0)
	for _, dependent := range correct.MadeWith(p.s, kept.from, p.now) {
		if !p.covers(&dependent.Correction, kept.ModelVersion) {
			continue
		}
		body := makeBody(dependent, 1+len(drafts))
		body.With = main.Correction.ID
		main.Held = append(main.Held, body.Correction.ID)
		drafts = append(drafts, core.Draft{Kind: entry.TypeCreated, Body: body})
	}
	return append(drafts, core.Draft{Kind: entry.TypeCreated, Body: main})
}

// narrowStop returns the part of a stop that covers one version or model. It has no expiry and no reminder, because
// time does not repair a version. Its reason names no result, because the eval can have a stricter marking.
func (p *keepPlanner) narrowStop(from *state.Record, target recovery.ModelVersion) *correction.Correction {
	stop := stopparts.Narrow(&from.Correction, target.Model, target.Version)
	stop.AppliedAt = p.now
	stop.Reason = "restoration " + p.r.ID + " keeps this part of " + from.ID + " stopped"
	return stop
}

// canRelease reports whether a correction is a kept stop that the restoration no longer needs, because its version has
// passed or been overridden since. The original stop then still refuses the version to callers outside the stages.
// Once a stage is open, only the default version is released, because only its change restarts the stage.
func (p *keepPlanner) canRelease(kept *state.Record) bool {
	if !isMainKeptStop(kept) || !p.r.Agreed || !slices.Contains(p.r.Corrections, kept.KeptFrom) {
		return false
	}
	from := p.s.Correction(kept.KeptFrom)
	isBeingRestored := slices.Contains(p.r.Corrections, kept.ID) || checkNotRestored(p.s, kept.ID, false) != nil
	if isBeingRestored || !from.Status(p.now).Active() || kept.Level() > 4 || len(p.s.ListUnmetCriteria(kept)) > 0 {
		return false
	}
	if kept.Level() > from.AtHighestLevel().Level() { // An operator has raised it, so its lift may need more approvals.
		return false
	}
	target := readTarget(kept)
	returns := p.isDefault(target) && p.findFault(target) == nil || p.r.Step() == 0 && p.hasPassed(target)
	return returns && len(p.findHolds(p.s, p.r)) == 0
}

// addReturningVersions completes the first entry of a restoration. It adds the kept stops under its stops whose versions
// have passed since or are asked for, so that they need the approvals of their own lift. It also records which faulty
// versions the request gives back.
func (c *Service) addReturningVersions(s *state.State, e *recovery.Event, breaksGlass bool) {
	r := &recovery.Record{ID: e.ID, Corrections: e.Corrections, Incident: e.Incident, History: []recovery.Change{{Event: e}}}
	p := c.newKeepPlanner(s, r)
	for _, stop := range p.listStops() {
		e.Faulty = slicesx.AppendUnique(e.Faulty, slicesx.Filter(p.listFaulty(stop), p.isAskedFor)...)
		for _, kept := range slicesx.Filter(c.Unended(s), isMainKeptStop) {
			if !p.isPartOf(kept, stop) || !e.AllVersions && !p.hasPassed(readTarget(kept)) {
				continue
			}
			records, _ := c.restorable(s, []string{kept.ID}, breaksGlass) // A stop that cannot be restored stays.
			for _, record := range records {
				e.Corrections = slicesx.AppendUnique(e.Corrections, record.ID)
			}
		}
	}
}

// isPartOf reports whether a stop refuses all requests that a kept stop refuses.
func (p *keepPlanner) isPartOf(kept, stop *state.Record) bool {
	target := readTarget(kept)
	coversTarget := stop.Level() > 0 && (target.Version != "" || len(stop.Scope.Versions) == 0) && p.covers(&stop.Correction, target)
	return kept.KeptFrom == stop.ID || coversTarget && p.hasCallersOf(stop, kept)
}

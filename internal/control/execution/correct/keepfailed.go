package correct

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/effect/stopparts"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// A version that has failed an eval stays stopped when the stop or the pin that kept it from callers ends or changes.
// Only a command that names that version's own stop brings it back. Restorations decide this for themselves.

// keptStop is the stop that remains of a correction, for one version.
type keptStop struct {
	correction.Correction
	from string // the correction that ends
	eval string
}

// isSameAs reports whether a record is this stop.
func (k *keptStop) isSameAs(r *state.Record) bool {
	return r.KeptFrom == k.from && r.StartsAt.Equal(k.StartsAt) &&
		slices.Equal(r.Scope.Models, k.Scope.Models) && slices.Equal(r.Scope.Versions, k.Scope.Versions)
}

// mayKeepVersions reports whether a correction can keep a version from callers, and another stop can have the same callers.
func mayKeepVersions(r *state.Record) bool {
	isStop := r.Level() > 0 && !r.IsFailover() && !r.IsOfAgents()
	return (isStop || r.Params.Pin != "") && r.Mode != correction.Shadow && preview.SharedOf(&r.Correction) == 1
}

// planKeptStops returns the stops that remain of a correction when it ends together with others. isNamed says that an
// operator has named it, which gives back a version that it stops by name. The caller holds mu.
func (c *Service) planKeptStops(s *state.State, r *state.Record, ending []string, isNamed bool) (kept []keptStop) {
	if !mayKeepVersions(r) || isNamed && r.Kind == correction.Stop && len(r.Scope.Versions) > 0 {
		return nil
	}
	exposures := c.fleet.ListExposures(s, ending)
	if len(exposures) == 0 {
		return nil
	}
	applies, err := effect.JudgeModels(&r.Correction)
	if err != nil {
		return nil
	}
	names := c.registry.ModelNamesLocked()
	for _, e := range exposures {
		version, isVersion := c.nameFailedVersion(&e)
		m := names.Catalog.Model(e.Fault.Model)
		if e.IsExempt || !isVersion || version == "" && isNamed || version == r.Params.Pin && version != "" {
			continue
		}
		if !applies(new(m.AtVersion(cmp.Or(version, m.Version)))) {
			continue
		}
		stop := stopparts.Narrow(&r.Correction, m.Name, version)
		if r.Kind != correction.Stop || r.Level() > 3 { // Higher levels have duties of their own.
			stop.Params = correction.Params{Level: "L3"}
		}
		stop.AppliedAt = c.EarliestNow()
		stop.Incident = cmp.Or(s.Book().IncidentOf(r.ID), r.Incident)
		stop.Reason = "this part of " + r.ID + " stays stopped" // It names no result, because the eval can have a stricter marking.
		isPlanned := slices.ContainsFunc(kept, func(k keptStop) bool {
			return slices.Equal(k.Scope.Models, stop.Scope.Models) && slices.Equal(k.Scope.Versions, stop.Scope.Versions)
		})
		stop.ID = r.ID
		if !isPlanned && stop.Validate(stop.AppliedAt) == nil { // Gateways would reject the whole policy otherwise.
			kept = append(kept, keptStop{Correction: *stop, from: r.ID, eval: e.Fault.Eval})
		}
	}
	return kept
}

// nameFailedVersion returns the name by which a stop covers a failed version, or "" if only the whole model has one.
// ok is false if another exposure of the same fault has the better name. The caller holds mu.
func (c *Service) nameFailedVersion(e *fleet.Exposure) (version string, ok bool) {
	names := c.registry.ModelNamesLocked()
	if e.Version == "" {
		isSnapshot := func(name string) bool {
			_, is := names.FindSnapshot(e.Fault.Model, name)
			return is
		}
		if i := slices.IndexFunc(e.Fault.ServedAs, isSnapshot); i >= 0 {
			return e.Fault.ServedAs[i], true
		}
		return "", true
	}
	if e.Version == e.Fault.Version {
		return e.Version, true
	}
	return names.FindSnapshot(e.Fault.Model, e.Version)
}

// draftKeptStops drafts stops after some other new corrections of the same command.
func draftKeptStops(s *state.State, kept []keptStop, before int) (drafts []core.Draft) {
	for i, k := range kept {
		k.ID = callers.CorrectionID(s, before+i)
		drafts = append(drafts, core.Draft{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: k.Correction, KeptBy: k.eval, KeptFrom: k.from}})
	}
	return drafts
}

// KeepFailedVersions implements core.Hooks.Keep. The remaining stops come first, so that no policy lacks them.
func (c *Service) KeepFailedVersions(s *state.State, drafts []core.Draft) []core.Draft {
	if len(s.Evaluations.All()) == 0 {
		return drafts
	}
	var ending, named, reinstated []string
	created := 0
	for _, d := range drafts {
		if strings.HasPrefix(d.Kind, "restoration.") {
			return drafts
		}
		switch b := d.Body.(type) {
		case entry.CreatedBody:
			created++
		case entry.RestoredBody:
			reinstated = slicesx.Map(b.Reinstate, func(cor correction.Correction) string { return cor.ID })
			ending = slices.Concat(ending, b.Lift, slicesx.Map(b.Change, func(cor correction.Correction) string { return cor.ID }))
		case entry.ChangedBody:
			if d.Kind == entry.TypeLifted || d.Kind == entry.TypeExcepted || d.Kind == entry.TypeExpired {
				ending = append(ending, b.ID)
			}
			if d.Kind != entry.TypeExpired && !b.Unratified {
				named = append(named, b.ID)
			}
		}
	}
	var kept []keptStop
	for _, id := range ending {
		if r := s.Correction(id); r != nil && mayKeepVersions(r) && !r.Status(c.EarliestNow()).Scheduled() {
			if slices.Contains(reinstated, r.KeptFrom) { // The whole stop returns, so this part of it is not needed.
				continue
			}
			c.View(func(s *state.State) {
				kept = append(kept, c.planKeptStops(s, r, ending, slices.Contains(named, id))...)
			})
		}
	}
	return append(draftKeptStops(s, kept, created), drafts...)
}

// draftPreparedStops schedules the stops that remain when corrections expire, because gateways end those without the
// control plane. It lifts the scheduled stops that are no longer needed. The caller holds mu.
func (c *Service) draftPreparedStops(s *state.State, now time.Time) (drafts []core.Draft) {
	if len(s.Evaluations.All()) == 0 || c.preparedAt.Load() == s.Size {
		return nil
	}
	expiring := slicesx.Filter(s.Unended, func(r *state.Record) bool { return r.ExpiresAt.After(now) && mayKeepVersions(r) })
	var wanted []keptStop
	for _, r := range expiring {
		var ending []string
		for _, other := range expiring {
			if !other.ExpiresAt.After(r.ExpiresAt) {
				ending = append(ending, other.ID)
			}
		}
		for _, k := range c.planKeptStops(s, r, ending, false) {
			k.StartsAt = r.ExpiresAt
			wanted = append(wanted, k)
		}
	}
	for _, r := range s.Unended {
		if r.KeptBy == "" || !r.StartsAt.After(now) {
			continue
		}
		if i := slices.IndexFunc(wanted, func(k keptStop) bool { return k.isSameAs(r) }); i >= 0 {
			wanted = slices.Delete(wanted, i, i+1)
		} else {
			drafts = append(drafts, DraftLifted(s, r, "it is no longer needed for the expiry of "+r.KeptFrom, now)...)
		}
	}
	drafts = append(draftKeptStops(s, wanted, 0), drafts...)
	if len(drafts) == 0 {
		c.preparedAt.Store(s.Size)
	}
	return drafts
}

// listKeptStops returns the stops that remain of some corrections, or that would remain if an operator lifted them. The
// caller holds mu.
func (c *Service) listKeptStops(s *state.State, ids []string) (kept []correction.Correction) {
	for _, r := range c.Unended(s) {
		if slices.Contains(ids, r.KeptFrom) && !slices.Contains(ids, r.ID) && r.Status(c.EarliestNow()).Enforced() {
			kept = append(kept, r.Correction)
		}
		if slices.Contains(ids, r.ID) {
			for _, planned := range c.planKeptStops(s, r, ids, true) {
				planned.ID = ""
				kept = append(kept, planned.Correction)
			}
		}
	}
	return kept
}

// WarnOfKeptStops names the stops that have remained of some corrections. The caller holds no lock.
func (c *Service) WarnOfKeptStops(ids []string) (warnings []api.Warning) {
	c.View(func(s *state.State) {
		for _, r := range c.Unended(s) {
			if slices.Contains(ids, r.KeptFrom) && r.Status(c.EarliestNow()).Enforced() {
				warnings = append(warnings, describeKeptStop(&r.Correction))
			}
		}
	})
	return warnings
}

// describeKeptStop says that a version stays stopped. The stop has no ID in a preview.
func describeKeptStop(stop *correction.Correction) api.Warning {
	detail := words.Join(" of ", words.And(stop.Scope.Versions), words.And(stop.Scope.Models)) + " stays stopped, because it is not cleared for use."
	if stop.ID != "" {
		detail += " Only lifting " + stop.ID + " brings it back."
	}
	return api.Warning{Code: "still_refused", Detail: detail}
}

// refuseFailedPin returns an error for a pin to a version that has failed an eval.
func refuseFailedPin(s *state.State, pin *correction.Correction) error {
	for _, model := range pin.Scope.Models {
		if pin.Params.Pin != "" && pin.Mode != correction.Shadow && s.FindFault(model, pin.Params.Pin, nil) != nil {
			return api.BadField("params.pin", "Version "+pin.Params.Pin+" of "+model+" is not cleared for use, because it has failed an eval. "+
				"Pin another version. If the eval is wrong, see: andon restorations override --help")
		}
	}
	return nil
}

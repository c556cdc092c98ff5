package effect

import (
	"slices"

	"andon/correction"
)

// PinObstacle tells how other corrections keep the callers of a pin from its version. Its zero value means that
// they do not.
type PinObstacle struct {
	Extent   Extent   // How many of the callers do not get the version.
	IDs      []string // The corrections that refuse them.
	ServedBy []string // The fallbacks that serve them instead.
}

// ObstacleTo returns what keeps the callers of a pin from its version. A gateway decides on the version that was
// asked for before it follows a pin, so a stop of the current version is an obstacle too. A name
// that a stop only covers is none, because the pin replaces that name.
//
// org narrows the callers to one organization, unless it is empty. A correction other than a stop counts only if
// it refuses all of the callers.
func (s *Snapshot) ObstacleTo(pin *correction.Correction, org string) (o PinObstacle) {
	if pin.Params.Pin == "" {
		return o
	}
	callers := *pin
	if org != "" {
		callers.Scope.Orgs = []string{org}
	}
	f, refusedModels := s.Forecast(s.Models.AffectedBy(&callers), nil), 0
	if f.world.Policy == nil {
		return o
	}
	for _, name := range pin.Scope.Models {
		current := s.Models.Model(name)
		route := []Model{current.AtVersion(pin.Params.Pin)}
		if len(pin.Scope.Versions) == 0 || slices.Contains(pin.Scope.Versions, current.Version) {
			route = slices.Insert(route, 0, current)
		}
		for _, m := range route {
			if f.followsToDeployment(m, pin) {
				continue
			}
			if f.noteRefusers(m, &o) {
				o.ServedBy = append(o.ServedBy, f.Impact(m).ServedBy...)
				refusedModels++
				break
			}
		}
	}
	if o.ServedBy = slices.Compact(slices.Sorted(slices.Values(o.ServedBy))); len(o.IDs) > 0 {
		if o.Extent = Some; refusedModels == len(pin.Scope.Models) {
			o.Extent = All
		}
	}
	return o
}

// noteRefusers adds the corrections that refuse a model to o, and reports whether they refuse all callers.
func (f *Forecast) noteRefusers(m Model, o *PinObstacle) (refusesAll bool) {
	t := Trial{Request: plainRequest}
	m.Describe(&t.Request)
	f.world.Policy.Decide(&t.Request, f.world.Now, &t.Verdict)
	for _, r := range t.Verdict.Refused {
		p := f.byRule[r.Correction.ID]
		if r.Correction.Params.Pin != "" || CoversNameOf(r.Correction, &m) || !p.certain && r.Correction.Kind != correction.Stop {
			continue
		}
		if refusesAll = refusesAll || p.certain; !slices.Contains(o.IDs, p.ids[0]) {
			o.IDs = append(o.IDs, p.ids[0])
		}
	}
	return refusesAll
}

// followsToDeployment reports whether all requests to a model move to other deployments that serve a pin's version.
func (f *Forecast) followsToDeployment(m Model, pin *correction.Correction) bool {
	t := Trial{Request: plainRequest}
	t.decide(&f.world, &m)
	if t.Verdict.Allowed() || !IsFailover(t.Verdict.Refused) {
		return false
	}
	impact := f.Impact(m)
	return impact.Refused == None && !slices.ContainsFunc(impact.ServedBy, func(name string) bool {
		next := f.world.Models.Model(name)
		_, hasVersion := f.world.Models.Pinned(&next, pin.Params.Pin)
		return name != m.Name && !next.IsDeploymentOf(&m) || !hasVersion && !pin.Params.Observed
	})
}

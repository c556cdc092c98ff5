package preview

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// HoldDown lists the dependent systems that have to get their fallback before a stop
// affects them.
func HoldDown(s *state.State, cor *correction.Correction) []api.HeldDependant {
	p := core.Planned(s)
	if p == nil || cor.Level() < 2 || cor.Level() > 4 || cor.Mode == correction.Shadow || cor.Scope.Sessions != nil {
		return nil
	}
	var out []api.HeldDependant
	for _, d := range p.DependantsOf(cor.WidenScope().Models, nil) {
		if !d.HoldDown {
			continue
		}
		var orgs []string
		for _, o := range d.Orgs {
			if effect.AffectsOrg(cor, o, s.OrgOfKey) {
				orgs = append(orgs, o)
			}
		}
		if len(orgs) == 0 {
			continue
		}
		h := api.HeldDependant{Name: d.Name, Orgs: orgs, Criticality: d.Criticality, Contacts: d.Contacts, Notice: d.Notice}
		f := p.Fallback(d.Fallback)
		switch {
		case f == nil:
			h.Why = "the plan has no fallback model for this system"
		case cor.Scope.All || len(cor.Scope.Models) == 0 || slices.Contains(cor.WidenScope().Models, f.Model):
			h.Why = f.Model + " is also stopped"
		case cor.Except != nil && (cor.Except.Or != nil || !effect.OnlyOrgs(cor.Except)):
			h.Why = "the stop has its own exceptions"
		case cor.Level() == 4 && cor.Fallback == correction.NoFallback:
			h.Why = "the stop permits no fallback"
		default:
			h.Model = f.Model
		}
		out = append(out, h)
	}
	return out
}

// NarrowToDependent returns the stop that switches one dependent system of a wider stop to its fallback.
func NarrowToDependent(s *state.State, stop correction.Correction, h *api.HeldDependant) correction.Correction {
	stop.Scope.Orgs = h.Orgs
	stop.Except = nil
	stop.Fallback = h.Model
	if stop.Level() == 4 { // The main stop has no exceptions, so it covers the system's other models.
		stop.Scope.Models = listUsedModels(core.Planned(s), h.Name, stop.Scope.Models)
	}
	return stop
}

// listUsedModels leaves out the models that the plan lists, but not for a dependent system.
func listUsedModels(p *plan.Plan, system string, models []string) []string {
	return slicesx.Filter(models, func(name string) bool {
		m := p.Model(name)
		return m == nil || slices.Contains(p.Dependant(system).Models, m.Name)
	})
}

// substitutedHeld corrects the number of substituted requests for dependent systems on the hold-down
// list, which get their own fallback instead of that of the stop. refused includes the substituted.
func (c *Service) substitutedHeld(ctx context.Context, v *api.Preview, cor *correction.Correction, whole *Merged) {
	var held []api.HeldDependant
	var unsplit bool
	c.View(func(s *state.State) {
		held = ForecastHoldDown(c.registry.ModelNamesLocked().Catalog, s, cor)
		made := s.Correction(cor.ID)
		unsplit = made != nil && len(made.Held) == 0
	})
	if unsplit || whole.Refused == 0 {
		return
	}
	var total int64
	if v.Substituted != nil {
		total = *v.Substituted
	}
	var counted []string
	for _, h := range held {
		if h.Model == "" || slices.ContainsFunc(h.Orgs, func(o string) bool { return slices.Contains(counted, o) }) {
			continue
		}
		counted = append(counted, h.Orgs...)
		own := *cor
		own.Scope.Orgs, own.Except, own.Fallback = h.Orgs, nil, h.Model
		with, without := api.Preview{Instead: c.Instead(&own)}, api.Preview{Instead: v.Instead}
		if reflect.DeepEqual(with.Instead, without.Instead) {
			continue
		}
		m, scale, err := c.countPart(ctx, whole, &own)
		if err != nil {
			return
		}
		m.substitute(&with, &own, c.registry.Catalog())
		m.substitute(&without, &own, c.registry.Catalog())
		total += scale(*cmp.Or(with.Substituted, new(int64)) - *cmp.Or(without.Substituted, new(int64)))
	}
	if total = min(total, whole.Refused); total > 0 {
		v.Substituted = &total
	} else if len(counted) > 0 {
		v.Substituted = nil
	}
}

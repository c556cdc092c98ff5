package preview

import (
	"slices"

	"andon/api"
	"andon/control/core"
	"andon/control/state"
	"andon/correction"
)

// HoldDown lists the dependent systems that have to get their fallback before a stop
// affects them.
func HoldDown(s *state.State, cor *correction.Correction) []api.HeldDependant {
	p := core.Planned(s)
	if p == nil || cor.Level() < 2 || cor.Level() > 4 || cor.Mode == correction.Shadow || cor.Scope.Sessions != nil {
		return nil
	}
	var out []api.HeldDependant
	for _, d := range p.DependantsOf(cor.Scope.Models, nil) {
		if !d.HoldDown {
			continue
		}
		var orgs []string
		for _, o := range d.Orgs {
			if core.Reaches(s, cor, o) {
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
			h.Why = "the plan has none for it"
		case cor.Scope.All || len(cor.Scope.Models) == 0 || slices.Contains(cor.Scope.Models, f.Model):
			h.Why = f.Model + " is stopped, too"
		case cor.Except != nil && (cor.Except.Or != nil || !core.OnlyOrgs(cor.Except)):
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

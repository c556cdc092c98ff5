package fleet

import (
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
)

// StandInWarnings names the live gateways that run an earlier release and therefore do not enforce
// exactly what a correction asks for. The caller holds mu.
func (c *Service) StandInWarnings(cor *correction.Correction) (out []api.Warning) {
	needing := core.WithNeeds(*cor)
	names := map[string][]string{} // gateways by what they enforce beyond it
	for _, p := range c.registry.Live() {
		if _, beyond := correction.StandIn(&needing, p.Features); beyond != nil {
			what := strings.Join(beyond, ", and ")
			names[what] = append(names[what], p.Gateway)
		}
	}
	for what, who := range names {
		substitute := "stricter substitute"
		if cor.Quiet {
			substitute = "substitute"
		}
		out = append(out, api.Warning{Code: "stand_in", Detail: "The older version of Andon on " + Each(who) + " does not support this correction. Until you upgrade, it enforces a " + substitute + " that " + what + "."})
	}
	slices.SortFunc(out, func(a, b api.Warning) int { return strings.Compare(a.Detail, b.Detail) })
	return out
}

// ListUseWarnings returns the ListWarnings of a list, and the StandInWarnings of the corrections
// that name it. The caller must not hold mu.
func (c *Service) ListUseWarnings(name string) []api.Warning {
	out := c.ListWarnings(name)
	return core.Read(c.Core, func(s *state.State) []api.Warning {
		for _, r := range s.Unended {
			if !slices.Contains(state.ListNames(&r.Correction), name) {
				continue
			}
			for _, w := range c.StandInWarnings(&r.Correction) {
				w.Detail = r.ID + ": " + w.Detail
				out = append(out, w)
			}
		}
		return out
	})
}

// StageWarnings names the live gateways that do not follow stages. The caller holds mu.
func (c *Service) StageWarnings() []api.Warning {
	names := c.liveNames(func(p *registry.Point) bool { return !p.KnowsStages() })
	if names == "" {
		return nil
	}
	return []api.Warning{{Code: "stand_in", Detail: "The older version of Andon on " + names + " cannot restore access in stages. It keeps restricting all affected callers until the corrections are lifted."}}
}

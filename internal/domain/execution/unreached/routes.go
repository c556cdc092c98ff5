package unreached

import (
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// The levels from which a stop has further duties.
const (
	DoubtLevel   = 2 // It has a doubt while a derivative is served or a partner has not confirmed.
	PartnerLevel = 4 // Andon asks partners to stop the model too.
)

// Covers reports whether a stop's scope includes a served model, whoever the caller is.
func Covers(stop *correction.Correction, m *effect.Model) bool {
	models := stop.Scope.Models
	if len(models) > 0 && !slicesx.Overlap(models, []string{m.Base, m.Derivative, m.BaseVersion}) {
		return false
	}
	return len(stop.Scope.Versions) == 0 || slicesx.Overlap(stop.Scope.Versions, []string{m.Version, m.BaseVersion})
}

// ListStoppedModels returns the plan's models that a stop restricts in at least one version. p may be nil.
func ListStoppedModels(stop *correction.Correction, p *plan.Plan) []plan.Model {
	if p == nil {
		return nil
	}
	return slicesx.Filter(p.Models, func(m plan.Model) bool { return len(ListStoppedNames(stop, &m)) > 0 })
}

// ListStoppedNames returns a model's name if all its versions are stopped, or else the stopped versions.
func ListStoppedNames(stop *correction.Correction, m *plan.Model) []string {
	switch {
	case !stopsModel(stop, m.Name):
		return nil
	case len(stop.Scope.Versions) == 0:
		return []string{m.Name}
	}
	return slicesx.Filter(m.Versions, func(version string) bool { return slices.Contains(stop.Scope.Versions, version) })
}

// Derivative is a derivative in the plan.
type Derivative struct {
	Name string
	Of   string // the stopped model or derivative that it comes from
}

// ListDerivatives returns what the plan derives from the models and derivatives that a stop names. The plan does not
// say which version a derivative comes from, so a stop of a version has none. p may be nil.
func ListDerivatives(stop *correction.Correction, p *plan.Plan) (found []Derivative) {
	if p == nil || len(stop.Scope.Versions) > 0 || stop.CoversOnlyNamedEntries() {
		return nil
	}
	for i := range p.Models {
		m := &p.Models[i]
		for _, d := range m.Derivatives {
			if origin := findStoppedOrigin(stop, m, d); origin != "" {
				found = append(found, Derivative{Name: d.Name, Of: origin})
			}
		}
	}
	return found
}

// findStoppedOrigin returns the stopped model or derivative that d comes from, or "".
func findStoppedOrigin(stop *correction.Correction, m *plan.Model, d plan.Derivative) string {
	if stopsModel(stop, m.Name) {
		return m.Name
	}
	for range m.Derivatives { // A valid plan has no cycle, so no chain is longer.
		if d.Of == "" {
			break
		}
		if stopsModel(stop, d.Of) {
			return d.Of
		}
		d = slicesx.Find(m.Derivatives, func(other plan.Derivative) bool { return other.Name == d.Of })
	}
	return ""
}

// Host is a partner that serves stopped models.
type Host struct {
	Partner *plan.Partner
	Models  []string // only the stopped models or versions that it hosts
	Owner   string   // the team that owns its surface
}

// ListHosts returns the partners that host a stop's models, unless the stop is only for some callers. p may be nil.
func ListHosts(stop *correction.Correction, p *plan.Plan) (hosts []Host) {
	if p == nil || !stop.SelectsOnlyModels() {
		return nil
	}
	for i := range p.Partners {
		host := Host{Partner: &p.Partners[i]}
		for _, m := range ListStoppedModels(stop, p) {
			for _, name := range m.Surfaces {
				surface := p.Surface(name)
				if surface != nil && surface.Route == plan.RoutePartner && surface.Partner == host.Partner.Name {
					host.Models = slicesx.AppendUnique(host.Models, ListStoppedNames(stop, &m)...)
					host.Owner = surface.Owner
				}
			}
		}
		if len(host.Models) > 0 {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

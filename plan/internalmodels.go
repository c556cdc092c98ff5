package plan

import (
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
)

// FindOwner returns the model that has a name as its own, as a derivative or as a version, or nil.
func (p *Plan) FindOwner(name string) *Model {
	if m := p.Model(name); m != nil || p == nil {
		return m
	}
	return slicesx.FindPointer(p.Models, func(m *Model) bool { return slices.Contains(m.Versions, name) })
}

// IsInternal reports whether a name belongs to a model that the plan offers only on internal surfaces.
func (p *Plan) IsInternal(name string) bool {
	m := p.FindOwner(name)
	if m == nil || len(m.Surfaces) == 0 {
		return false
	}
	return !slices.ContainsFunc(m.Surfaces, func(name string) bool {
		surface := p.Surface(name)
		return surface == nil || !surface.Internal
	})
}

// ListInternalNames returns the names that would reveal a model which the plan offers only on internal surfaces. It
// leaves out versions such as "v2", which say nothing about their model.
func (p *Plan) ListInternalNames() (names []string) {
	if p == nil {
		return nil
	}
	for i := range p.Models {
		m := &p.Models[i]
		if !p.IsInternal(m.Name) {
			continue
		}
		names = append(names, m.Name)
		for _, d := range m.Derivatives {
			names = append(names, d.Name)
		}
		names = append(names, slicesx.Filter(m.Versions, func(version string) bool { return strings.HasPrefix(version, m.Name) })...)
	}
	return names
}

package plan

import (
	"slices"

	"andon/authority"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/playbook"
)

// The following methods accept a nil plan, which is empty. The caller must not change what they
// return.
// the plan and is not to be changed.

// Model returns the model with this name, or the model of the derivative with this name; nil if
// there is none.
func (p *Plan) Model(name string) *Model {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Models, func(m *Model) bool { return m.Called(name) })
}

// Called reports whether a name is the model's own or that of one of its derivatives.
func (m *Model) Called(name string) bool {
	return m.Name == name || slices.ContainsFunc(m.Derivatives, func(d Derivative) bool { return d.Name == name })
}

// ModelNames returns the names of models and derivatives, sorted.
func (p *Plan) ModelNames() []string {
	out := []string{}
	if p == nil {
		return out
	}
	for i := range p.Models {
		out = append(out, p.Models[i].Name)
		for _, d := range p.Models[i].Derivatives {
			out = append(out, d.Name)
		}
	}
	return slicesx.SortUnique(out)
}

// Surface returns the surface with this name, or nil.
func (p *Plan) Surface(name string) *Surface {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Surfaces, func(s *Surface) bool { return s.Name == name })
}

// Partner returns the partner with this name, or nil.
func (p *Plan) Partner(name string) *Partner {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Partners, func(s *Partner) bool { return s.Name == name })
}

// Threat returns the threat with this name, or nil.
func (p *Plan) Threat(name string) *Threat {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Threats, func(t *Threat) bool { return t.Name == name })
}

// Trigger returns the trigger with this name, or nil.
func (p *Plan) Trigger(name string) *Trigger {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Triggers, func(t *Trigger) bool { return t.Name == name })
}

// Playbook returns the playbook with this name, or nil.
func (p *Plan) Playbook(name string) *playbook.Playbook {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Playbooks, func(b *playbook.Playbook) bool { return b.Name == name })
}

// Fallback returns the fallback with this name; nil for "" and "none".
func (p *Plan) Fallback(name string) *Fallback {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Fallbacks, func(f *Fallback) bool { return f.Name == name })
}

// Team returns the team with this name, or nil.
func (p *Plan) Team(name string) *Team {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Teams, func(t *Team) bool { return t.Name == name })
}

// Contact returns the contact with this name, or nil.
func (p *Plan) Contact(name string) *Contact {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Contacts, func(c *Contact) bool { return c.Name == name })
}

// Dependant returns the dependent system with this name, or nil.
func (p *Plan) Dependant(name string) *Dependant {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Dependants, func(d *Dependant) bool { return d.Name == name })
}

// FallbackOf returns the fallback of a model; nil if it has none or the plan does not define
// it.
func (p *Plan) FallbackOf(model string) *Fallback {
	m := p.Model(model)
	if m == nil {
		return nil
	}
	return p.Fallback(m.Fallback)
}

// DependantsOf returns the dependent systems that use any of the models and belong to any of
// the orgs, in the plan's order. Empty models or orgs match all, so that an unknown scope
// reaches everyone. The name of a derivative means its model.
func (p *Plan) DependantsOf(models, orgs []string) []*Dependant {
	if p == nil {
		return nil
	}
	var meant []string
	for _, name := range models {
		if m := p.Model(name); m != nil {
			meant = append(meant, m.Name)
		}
	}
	var out []*Dependant
	for i := range p.Dependants {
		d := &p.Dependants[i]
		uses := len(models) == 0 || slices.ContainsFunc(meant, func(m string) bool { return slices.Contains(d.Models, m) })
		if uses && (len(orgs) == 0 || slices.ContainsFunc(orgs, func(o string) bool { return slices.Contains(d.Orgs, o) })) {
			out = append(out, d)
		}
	}
	return out
}

// TermsOf returns the terms of an org's agreement; nil if the plan has none.
func (p *Plan) TermsOf(org string) *Terms {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Terms, func(t *Terms) bool { return slices.Contains(t.Orgs, org) })
}

// Says returns what the terms say about a correction: the first clause that matches, or else
// their default. level is the level of a stop, such as "L3".
func (t *Terms) Says(kind correction.Kind, level string) TermClause {
	for _, c := range t.Clauses {
		if authority.Fits(c.Kinds, string(kind), level) {
			return c
		}
	}
	return TermClause{Word: t.Default}
}

// RetentionOf says how long a class of records is kept; nil if the plan does not say.
func (p *Plan) RetentionOf(class string) *Retention {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Retention, func(r *Retention) bool { return r.Class == class })
}

package plan

// Unused is a field that a plan gives and that Andon does not carry out yet.
type Unused struct {
	Field string   `json:"field"` // "triggers.count"
	In    []string `json:"in"`    // names of the entries that give it
	Says  string   `json:"says"`  // what does not happen, and what does
}

// NotImplemented lists the fields of a plan that are checked and shown, but not carried out.
func NotImplemented(p *Plan) []Unused {
	var out []Unused
	add := func(field, says, name string, given bool) {
		if !given {
			return
		}
		for i := range out {
			if out[i].Field == field {
				out[i].In = append(out[i].In, name)
				return
			}
		}
		out = append(out, Unused{Field: field, In: []string{name}, Says: says})
	}
	for _, m := range p.Models {
		add("models.fallback", "gateways use the fallback in their own configuration; plan check compares the two", m.Name, m.Fallback != "" && m.Fallback != NoFallback)
	}
	for _, d := range p.Dependants {
		add("dependants.fallback", "only dependants with hold_down get it; others get the fallback of the stopped model", d.Name, d.Fallback != "" && !d.HoldDown)
	}
	for _, x := range p.Partners {
		add("partners.controls", "partners are not asked to restrict; an operator has to call them", x.Name, len(x.Controls) > 0 || x.Within != 0)
	}
	for _, t := range p.Teams {
		add("teams.roles", "accounts get their roles from an administrator or the identity provider: andon operators list", t.Name, len(t.Roles) > 0)
	}
	for _, r := range p.Retention {
		add("retention.pseudonymous", "records of gateways are always pseudonymous, and others are kept as they are until they are erased", r.Class, r.Pseudonymous)
	}
	return out
}

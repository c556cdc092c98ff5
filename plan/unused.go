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
		add("models.fallback", "gateways use the fallback in their own configuration, and the plan check only compares the two", m.Name, m.Fallback != "" && m.Fallback != NoFallback)
	}
	for _, d := range p.Dependants {
		add("dependants.fallback", "a dependent system gets its own fallback only with \"fallback_first: true\", and otherwise gets the stopped model's fallback", d.Name, d.Fallback != "" && !d.HoldDown)
	}
	for _, x := range p.Partners {
		add("partners.controls", "Andon drafts a request to a partner only for a stop at L4, so an operator must ask for other corrections", x.Name, len(x.Controls) > 0)
	}
	for _, t := range p.Teams {
		add("teams.roles", "operators get their roles from an administrator or the identity provider, not from the plan", t.Name, len(t.Roles) > 0)
	}
	for _, r := range p.Retention {
		add("retention.pseudonymous", "gateway records always use pseudonyms, and other records stay unchanged until they are erased", r.Class, r.Pseudonymous)
	}
	return out
}

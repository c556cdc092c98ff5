package incident

import (
	"slices"

	"andon/authority"
	"andon/internal/lib/paged"
)

// TLP is a label of the Traffic Light Protocol 2.0. It says how far information may be passed
// on outside. Need says who may read it here.
type TLP string

// TLPs lists the labels, the strictest first.
var TLPs = []TLP{"RED", "AMBER+STRICT", "AMBER", "GREEN", "CLEAR"}

// DefaultTLP is the label if none is given: for the organisation and its clients.
const DefaultTLP TLP = "AMBER"

// Need says who needs to know: everyone in any of the lists. Without lists, these are all
// operators whose role can read incidents.
type Need struct {
	Operators []string `json:"operators,omitempty"`
	Teams     []string `json:"teams,omitempty"` // teams of the plan
	Roles     []string `json:"roles,omitempty"`
}

// Marking says who may see something, and how far it may be passed on.
type Marking struct {
	TLP  TLP   `json:"tlp,omitempty"`
	Need *Need `json:"need_to_know,omitempty"`
}

// Reader is the operator who wants to read something.
type Reader struct {
	ID    string
	Roles authority.Set
	Teams []string
}

// All reports whether the reader may see everything: auditors, since that is their job, and
// administrators, who could give themselves any role.
func (r Reader) All() bool {
	return r.Roles.Meets(authority.SetOf(authority.Auditor, authority.Administrator))
}

// Allows reports whether the marking permits the reader.
func (m *Marking) Allows(r Reader) bool {
	if m == nil || m.Need == nil || r.All() {
		return true
	}
	if slices.Contains(m.Need.Operators, r.ID) {
		return true
	}
	for _, name := range m.Need.Roles {
		if r.Roles.Has(authority.Role(name)) {
			return true
		}
	}
	return slices.ContainsFunc(r.Teams, func(t string) bool { return slices.Contains(m.Need.Teams, t) })
}

const maxNeed = 200 // values in each list

func (m *Marking) check(field string) error {
	if m == nil {
		return nil
	}
	if m.TLP != "" {
		if err := oneOf(field+".tlp", m.TLP, TLPs); err != nil {
			return err
		}
	}
	n := m.Need
	if n == nil {
		if m.TLP == "RED" {
			return wrong(field+".need_to_know", "The label TLP:RED limits a record to named people. List the operators who need to know.")
		}
		return nil
	}
	if len(n.Operators)+len(n.Teams)+len(n.Roles) == 0 {
		return wrong(field+".need_to_know", "The need-to-know list is empty. Add operators, teams or roles, or omit the list.")
	}
	for _, l := range []struct {
		name   string
		values []string
	}{{"operators", n.Operators}, {"teams", n.Teams}, {"roles", n.Roles}} {
		if err := lines(field+".need_to_know."+l.name, l.values, maxNeed, MaxName); err != nil {
			return err
		}
	}
	for _, r := range n.Roles {
		if err := oneOf(field+".need_to_know.roles", authority.Role(r), authority.Roles); err != nil {
			return err
		}
	}
	return nil
}

// Label returns the TLP label, or the default.
func (m *Marking) Label() TLP {
	if m == nil || m.TLP == "" {
		return DefaultTLP
	}
	return m.TLP
}

// narrower reports whether m certainly permits no one whom o excludes, judging only by the
// lists.
func (m *Marking) narrower(o *Marking) bool {
	if o == nil || o.Need == nil {
		return true
	}
	if m == nil || m.Need == nil {
		return false
	}
	within := func(a, b []string) bool {
		return !slices.ContainsFunc(a, func(s string) bool { return !slices.Contains(b, s) })
	}
	return within(m.Need.Operators, o.Need.Operators) && within(m.Need.Teams, o.Need.Teams) && within(m.Need.Roles, o.Need.Roles)
}

// loosens reports whether changing m to o permits more readers, or passing it on further.
func (m *Marking) loosens(o *Marking) bool {
	return !o.narrower(m) || slices.Index(TLPs, o.Label()) > slices.Index(TLPs, m.Label())
}

// Sees reports whether a reader may see an incident: if its marking permits it, or if the
// reader has a role in the incident now.
func (b *Book) Sees(r Reader, in *Incident) bool {
	if in == nil {
		return false
	}
	return in.Marking.Allows(r) || slices.ContainsFunc(in.Roles, func(x RoleHeld) bool { return x.Operator == r.ID && x.Until.IsZero() })
}

// SeesCase reports whether a reader may see a triage case. If it became an incident, the reader
// must be permitted to see that, too.
func (b *Book) SeesCase(r Reader, k *Case) bool {
	return k != nil && k.Marking.Allows(r) && (k.Incident == "" || b.Sees(r, paged.Get(&b.incidents, k.Incident)))
}

// SeesSignal reports whether a reader may see a signal. The reader must be permitted to see its
// case, too, unless they have sent the signal.
func (b *Book) SeesSignal(r Reader, s *Signal) bool {
	return s != nil && (s.By == r.ID || s.Marking.Allows(r) && b.SeesCase(r, paged.Get(&b.cases, s.Case)))
}

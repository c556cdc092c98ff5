package overview

import (
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// An item says whom it waits for, unless the reader can do it, and how to reach them.

// mostNamed is how many people an item names.
const mostNamed = 3

// everyTaker says of the remaining items whom they wait for.
func (m *maker) everyTaker() {
	for i := range m.out.Waiting {
		t := &m.out.Waiting[i]
		roles := ops.Administrators
		if operation := problem.Find(t.Kind).HandledBy; operation != nil {
			roles = operation.Permission.Roles
		}
		if t.For == "" && m.me.ID != "" && !m.has(roles|authority.SetOf(authority.Administrator)) {
			m.waitsFor(t, nil, roles)
		}
	}
}

// roles returns the reader's roles.
func (m *maker) roles() authority.Set {
	own, err := authority.ParseRoles(m.me.Roles...)
	if err != nil { // who reads it is unknown
		return 0
	}
	return own
}

// has reports whether the reader has one of the roles.
func (m *maker) has(roles authority.Set) bool { return m.roles().Meets(roles) }

// may reports whether the reader's roles permit an operation; true if it is unknown who reads.
func (m *maker) may(operation *ops.Spec) bool {
	return m.me.ID == "" || m.has(operation.Permission.Holders())
}

// waitsFor says whom an item waits for, unless it is the reader: these people, or else the operators with
// one of the roles; no role stands for administrators. Those who are on call come first.
func (m *maker) waitsFor(t *api.WaitingItem, people []string, roles authority.Set) {
	if t.Yours {
		return
	}
	if roles == 0 {
		roles = authority.SetOf(authority.Administrator)
	}
	var on []string
	for _, r := range m.duty.Rosters {
		for _, name := range r.OnCall {
			fits := slices.Contains(people, name) || len(people) == 0 && roles.Has(r.Role)
			unable := slices.ContainsFunc(m.duty.People, func(p api.OnCallPerson) bool { return p.Name == name })
			if fits && !unable && name != m.me.Name && !slices.Contains(on, name) {
				on = append(on, name)
			}
		}
	}
	names := slices.Clone(on)
	names = slicesx.AppendUnique(names, people...)
	switch more := len(names) - mostNamed; {
	case len(names) == 0:
		t.For = words.Any(roles.Names())
		return
	case more > 0:
		names = names[:mostNamed]
		t.For = fmt.Sprintf("%s or %s", strings.Join(names, ", "), words.Plural(int64(more), "other"))
	default:
		t.For = words.Either(names)
	}
	for _, name := range names {
		if ch := m.reach(name); ch != nil && !slices.Contains(t.Call, *ch) {
			t.Call = append(t.Call, *ch)
		}
	}
}

// assign says whom an item waits for that is done by an operation: its owner, or those whose roles allow
// the operation if it has no owner, or the owner's roles do not.
func (m *maker) assign(t *api.WaitingItem, owner string, operation *ops.Spec) {
	if owner != "" && !m.lacks(owner, operation) {
		t.Yours = t.Yours || owner == m.me.Name
		m.waitsFor(t, []string{owner}, 0)
		return
	}
	t.Yours = m.may(operation)
	m.waitsFor(t, nil, operation.Permission.Roles)
}

// lacks reports whether an operator has this name, and no role that allows an operation.
func (m *maker) lacks(name string, operation *ops.Spec) bool {
	return slices.ContainsFunc(m.operators(), func(op api.NamedOperator) bool {
		roles, _ := authority.ParseRoles(op.Roles...) // none, if it fails
		return op.Name == name && !roles.Meets(operation.Permission.Holders())
	})
}

// forAdministrators returns an item that takes a change of the configuration or of operators.
func (m *maker) forAdministrators(t api.WaitingItem) api.WaitingItem {
	if m.me.ID != "" && !m.has(authority.SetOf(authority.Administrator)) {
		m.waitsFor(&t, nil, 0)
	}
	return t
}

// reach returns how to reach a person, by telephone if possible; nil if the plan does not say it,
// or not to the reader.
func (m *maker) reach(name string) *api.Channel {
	if m.current.Plan != nil {
		if all := core.Contacts(m.current.Plan.Contacts).Reach(name); len(all) > 0 {
			return &all[0]
		}
	}
	for _, r := range m.duty.Rosters {
		if slices.Contains(r.OnCall, name) && len(r.Reach) > 0 { // by their team
			return &r.Reach[0]
		}
	}
	return nil
}

// nameOf returns the name of an operator with this id; names stay as they are.
func (m *maker) nameOf(id string) string {
	if id == "" || !strings.HasPrefix(id, "op-") {
		return id
	}
	for _, op := range m.operators() {
		if op.ID == id && op.Name != "" {
			return op.Name
		}
	}
	return id
}

// operators returns all operators; none if they cannot be read.
func (m *maker) operators() []api.NamedOperator {
	if m.staff == nil {
		staff, _ := read(m, ops.Call(ops.ListOperators))
		m.staff = &staff
	}
	return m.staff.Operators
}

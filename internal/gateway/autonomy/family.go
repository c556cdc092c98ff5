package autonomy

import "slices"

// A family is a session with all its subagents. It has one Session, to which the hashed IDs of all its members lead.
// So a gateway that only hears a subagent name its parent still finds the family, and families are stored and shared
// like any other session. An ID never leaves its family, so neither a new parent nor a cycle resets a count.

// Member is one of a call's sessions, or a session that started one of them.
type Member struct {
	Name uint64   // the hashed ID under which it leads to its family
	Own  *Session // what it has used by itself; nil if that is unknown
}

// Family is a family in which a call counts.
type Family struct {
	Of      *Session
	Names   []uint64 // for updates: the origin, and then the IDs of the call that lead to the family
	HasNews bool     // it has a new ID or origin, which the other gateways must learn even if the call is refused
}

// nameWiderFamily returns the ID that leads to a member's second family. A member gets one if it had a family before
// the gateway learned who started it.
func nameWiderFamily(name uint64) uint64 { return name ^ 1 }

// JoinFamilies returns the families in which a call counts, and adds its members to them. Ancestors come last in
// members. If no member has a family, one begins only if mayBegin is true. It reports false if there is no memory.
func (t *Table) JoinFamilies(members []Member, mayBegin bool, mono int64) (families []Family, ok bool) {
	var widest *Session
	for _, m := range members {
		for _, name := range [...]uint64{m.Name, nameWiderFamily(m.Name)} {
			if a := t.Get(name); a != nil {
				families = addToFamily(families, a, name, false)
				widest = a
			}
		}
	}
	if widest == nil && !mayBegin {
		return nil, true
	}
	for _, m := range slices.Backward(members) { // Siblings that begin at once agree on their parent's family.
		name := m.Name
		known := t.Get(name)
		if known != nil && widest != nil && known != widest {
			name = nameWiderFamily(name)
		}
		joined, isNew := t.Get(name), false
		if joined == nil {
			joined, isNew = t.join(name, widest, m.Own, mono), true
		}
		if joined == nil {
			return nil, false
		}
		if widest == nil {
			widest = joined
		}
		families = addToFamily(families, joined, name, isNew)
	}
	for i := range families {
		families[i].addOrigin()
	}
	return families, true
}

// join ties an ID to a family, or to a new one if family is nil. The family has used at least as much as its member.
func (t *Table) join(name uint64, family, own *Session, mono int64) *Session {
	if family == nil {
		family = Begin(mono)
	}
	if own != nil {
		own.mu.Lock()
		used, began := Use{own.steps, own.toolCalls, own.spend}, own.began
		own.mu.Unlock()
		family.raise(used, began)
	}
	return t.Tie(name, family, mono)
}

func addToFamily(families []Family, a *Session, name uint64, isNew bool) []Family {
	at := slices.IndexFunc(families, func(f Family) bool { return f.Of == a })
	if at < 0 {
		at = len(families)
		families = append(families, Family{Of: a})
	}
	f := &families[at]
	switch {
	case slices.Contains(f.Names, name):
	case isNew: // An update has room for only some IDs, and the others know the older ones already.
		f.Names = slices.Insert(f.Names, 0, name)
		f.HasNews = true
	default:
		f.Names = append(f.Names, name)
	}
	return families
}

// addOrigin puts the family's origin first, and leaves room in an update for the ID of a response.
func (f *Family) addOrigin() {
	f.HasNews = f.HasNews || f.Of.Origin() == 0
	origin := f.Of.Issue(f.Names[len(f.Names)-1])
	others := slices.DeleteFunc(f.Names, func(name uint64) bool { return name == origin })
	f.Names = append([]uint64{origin}, others[:min(len(others), updateNames-2)]...)
}

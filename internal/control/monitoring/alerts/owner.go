package alerts

import (
	"slices"
	"time"

	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/control/platform/operators"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// The first reminder of an item goes to its owner, and each later one to a commander.

// maxCommanders is how many operators a reminder is escalated to.
const maxCommanders = 3

// answerable says who answers for an item.
type answerable struct {
	owner    string             // id of an operator, who may have left; "": there is none
	incident *incident.Incident // nil: there is none
	hidden   bool               // only those who see the incident can do it
}

// answersFor returns who answers for a correction: the operator who took it over when its incident was
// closed, else who applied it, else the commander of its incident.
func answersFor(s *state.State, r *state.Record) *answerable {
	own := s.Book().Incident(s.Book().IncidentOf(r.ID))
	a := &answerable{incident: s.Book().Root(s.Book().IncidentOf(r.ID))}
	owners := []string{r.CreatedBy, afteractions.Commander(a.incident)}
	for _, in := range []*incident.Incident{own, a.incident} {
		for i := 0; in != nil && i < len(in.Corrections); i++ {
			if l := in.Corrections[i]; l.ID == r.ID {
				owners = slices.Insert(owners, 0, l.Owner)
			}
		}
	}
	if i := slices.IndexFunc(owners, s.Active); i >= 0 {
		a.owner = owners[i]
	}
	return a
}

// address returns whom a reminder goes to. One without an owner is escalated at once, and one that has no
// other commander stays with its owner.
func (a *answerable) address(s *state.State, item string, again bool, now time.Time) []entry.Addressed {
	can := func(id string) bool {
		return s.Active(id) && (!a.hidden || a.incident == nil || s.Book().Sees(s.ReaderOf(s.Operators[id]), a.incident))
	}
	if again || !can(a.owner) {
		for _, group := range commanders(s, a.incident, now) {
			if group = slices.DeleteFunc(group, func(id string) bool { return id == a.owner || !can(id) }); len(group) > 0 {
				return []entry.Addressed{{Item: item, Operators: group[:min(len(group), maxCommanders)], Escalated: true}}
			}
		}
	}
	if !can(a.owner) {
		return nil
	}
	return []entry.Addressed{{Item: item, Operators: []string{a.owner}}}
}

// commanders returns the ids of those to escalate to, the preferred group first: the incident's commander,
// the commanders on call, all commanders, and administrators.
func commanders(s *state.State, in *incident.Incident, now time.Time) [][]string {
	var onCall []string
	for i := 0; s.Plan.Current != nil && i < len(s.Plan.Current.Rosters); i++ {
		if r := &s.Plan.Current.Rosters[i]; r.Role == authority.Commander {
			names, _ := r.OnCall(now) // a roster that cannot be read has no one on call
			for _, name := range names {
				onCall = append(onCall, operators.IDOf(s, name))
			}
		}
	}
	with := func(role authority.Role) []string {
		return slices.DeleteFunc(slices.Clone(s.OperatorList), func(id string) bool { return !s.Operators[id].Roles.Has(role) })
	}
	return [][]string{{afteractions.Commander(in)}, onCall, with(authority.Commander), with(authority.Administrator)}
}

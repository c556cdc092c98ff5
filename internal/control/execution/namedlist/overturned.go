package namedlist

import (
	"context"
	"fmt"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/appeal"
	named "andon/internal/lib/list"
	"andon/internal/lib/words"
)

// maxOverturned is how many callers of overturned appeals are looked for in a new version of a
// list, the latest first.
const maxOverturned = 3 * MaxAsked

// Overturned is the caller of an overturned appeal, whom a change puts on a list.
type Overturned struct {
	Appeal, List string
	Entry        string // the pseudonym, org or key that the gateway has recorded
	Org          string // of a user, if known
}

// ValueOf returns by what a list of a dimension may have the caller of a call; "" if the record of
// the call does not say.
func ValueOf(dimension string, call *api.AppealedCall) string {
	return map[string]string{"users": call.User, "orgs": call.Org, "keys": call.Key}[dimension]
}

// overturnedOn returns the callers of overturned appeals whom a version of a list has, and the one
// before had not. was may be nil. orgs, if any, are those that a new list of users is made for. The
// caller must not hold mu.
func (c *Service) overturnedOn(ctx context.Context, name string, set, was *named.Set, orgs ...string) (out []Overturned) {
	l := &state.ListRecord{Name: name, Dimension: set.Dimension()}
	all := core.Read(c.Core, func(s *state.State) []Overturned {
		return overturnedUnder(s, l, orgs)
	})
	for some := range slices.Chunk(all, MaxAsked) {
		values := make([]string, len(some))
		for i := range some {
			values[i] = some[i].Entry
		}
		names := c.namesOf(ctx, l, values)
		now, _ := members(set, l, values, names) // on error there is none
		var before []Member
		if was != nil {
			before, _ = members(was, l, values, names)
		}
		for i, m := range now {
			if m.Listed && (before == nil || !before[i].Listed) {
				out = append(out, some[i])
			}
		}
	}
	return out
}

// overturnedUnder returns the callers whose latest decided appeal was overturned, and whom an entry of
// the list would restrict, or may once a correction names the list.
func overturnedUnder(s *state.State, l *state.ListRecord, orgs []string) (out []Overturned) {
	restricting := ListLoosens(s, l.Name, "removed")
	if len(restricting) == 0 && len(ListLoosens(s, l.Name, "added")) > 0 {
		return nil // the list only spares
	}
	decided := map[Overturned]bool{}
	for _, a := range slices.Backward(s.Appeals.All()) {
		if a.Call() == nil || a.Status() == appeal.Waiting || len(out) == maxOverturned {
			continue
		}
		o := Overturned{List: l.Name, Entry: ValueOf(l.Dimension, a.Call())}
		if l.Dimension == "users" {
			o.Org = a.Call().Org
		}
		if o.Entry == "" || decided[o] {
			continue
		}
		decided[o] = true
		among := func(orgs []string) bool { return o.Org == "" || len(orgs) == 0 || slices.Contains(orgs, o.Org) }
		reached := len(restricting) == 0 || slices.ContainsFunc(restricting, func(r *state.Record) bool { return among(r.Scope.Orgs) })
		if o.Appeal = a.ID; a.Status() == appeal.Overturned && among(orgs) && reached {
			out = append(out, o)
		}
	}
	return out
}

// overturnedWarnings names a few such callers, with the command that takes each off the list.
func overturnedWarnings(list string, all []Overturned) (out []api.Warning) {
	for _, o := range all[:min(len(all), maxNamed)] {
		out = append(out, api.Warning{Code: "appeal_overturned", Detail: o.Says()})
	}
	if more := len(all) - maxNamed; more > 0 {
		out = append(out, api.Warning{Code: "appeal_overturned", Detail: fmt.Sprintf("This change adds to the list %s the callers of %d more successful appeals. To see them, run: andon callers appeals list --status overturned", list, more)})
	}
	return out
}

// Says describes it, with the command that takes the caller off the list.
func (o Overturned) Says() string {
	remove := words.RemoveEntries(o.List, []string{o.Entry}, "appeal "+o.Appeal+" was overturned")
	if o.Org != "" { // the entry may have been meant for another org's user of the same name
		return fmt.Sprintf("This change puts %s on the list %s. That name matches a user in organization %s whose appeal %s succeeded. If the list applies to that organization, remove the name, which removes it for every organization: %s",
			o.Entry, o.List, o.Org, o.Appeal, remove)
	}
	return fmt.Sprintf("This change puts %s on the list %s, although that caller's appeal %s against a restriction succeeded. To remove the caller, run: %s", o.Entry, o.List, o.Appeal, remove)
}

// appealOf returns the latest overturned appeal of the caller whom an entry of a list stands for;
// nil if there is none. The caller holds mu.
func (c *Service) appealOf(s *state.State, l *state.ListRecord, entry string) *appeal.Appeal {
	if l == nil {
		return nil
	}
	if l.Dimension == "users" {
		entry = correction.FoldUser(entry)
		if key := c.registry.Pseudonyms(); key != nil && !correction.IsPseudonym(entry) {
			entry = key.Of(entry)
		}
	}
	for _, a := range slices.Backward(s.Appeals.All()) {
		if a.Status() == appeal.Overturned && a.Call() != nil && ValueOf(l.Dimension, a.Call()) == entry {
			return a
		}
	}
	return nil
}

// OtherOrgs says for whom else the removal of one org's user from a list ends a restriction, since
// an entry matches its name in every org. It returns "" if no correction applies the list to
// another org.
func OtherOrgs(s *state.State, list, org string) string {
	if l := s.Lists[list]; l == nil || l.Dimension != "users" || org == "" {
		return ""
	}
	otherOrg := func(o string) bool { return o != org }
	otherKey := func(id string) bool { return s.Keys[id] == nil || s.Keys[id].Org != org }
	var ids []string
	for _, r := range ListLoosens(s, list, "removed") {
		orgs, keys := r.Scope.Orgs, r.Scope.Keys
		if r.Mode != correction.Shadow && (len(orgs) == 0 || slices.ContainsFunc(orgs, otherOrg)) && (len(keys) == 0 || slices.ContainsFunc(keys, otherKey)) {
			ids = append(ids, r.ID)
		}
	}
	if ids == nil {
		return ""
	}
	others := "organizations other than " + org
	if org == "" {
		others = "all organizations"
	}
	return "this also ends " + someNames(ids) + " for users with the same name in " + others
}

// otherOrgsWarnings warns if entries to remove are users with an overturned appeal, and their
// removal reaches beyond their org. The caller must not hold mu.
func (c *Service) otherOrgsWarnings(l *state.ListRecord, entries []string) (out []api.Warning) {
	return core.Read(c.Core, func(s *state.State) (out []api.Warning) {
		for _, e := range entries[:min(len(entries), MaxAsked)] {
			a := c.appealOf(s, l, e)
			if a == nil {
				continue
			}
			if others := OtherOrgs(s, l.Name, a.Call().Org); others != "" && len(out) < maxNamed {
				out = append(out, api.Warning{Code: "other_orgs", Field: "entries", Detail: fmt.Sprintf("Appeal %s concerns user %s in one organization. Lists do not distinguish organizations, so %s.", a.ID, e, others)})
			}
		}
		return out
	})
}

// whoIs says what is known of the caller behind an entry of a list; "" if no more than the entry.
// The caller must not hold mu.
func (c *Service) whoIs(list, entry string) string {
	return core.Read(c.Core, func(s *state.State) string {
		text := ""
		if a := c.appealOf(s, s.Lists[list], entry); a != nil {
			if text = "; this caller won appeal " + a.ID; a.Call().Org != "" {
				text += ", organization " + a.Call().Org
			}
			if a.Call().Key != "" {
				text += ", API key " + a.Call().Key
			}
		}
		if correction.IsPseudonym(entry) {
			text += "; to see this user's requests: " + words.Command("requests", "list", entry)
		}
		return text
	})
}

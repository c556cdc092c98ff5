package appeals

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/appeal"
	"andon/control/preview"
	"andon/control/state"
	"andon/correction"
	"andon/words"
)

// known is what the state does not say about a caller.
type known struct {
	off       func(listEntry) bool     // whether a list is known not to have an entry
	pseudonym func(name string) string // nil if gateways use another key
}

// appellant is the caller of an overturned appeal. It is the one that the gateway has recorded,
// never one that the appellant names.
type appellant struct {
	*api.AppealedCall
	known
	s      *state.State
	reason string // for the proposed commands
}

// remedies returns what has to be done so that the corrections of an overturned appeal no longer
// reach its caller.
func remedies(s *state.State, a *appeal.Appeal, now time.Time, k known) (out []api.AppealRemedy) {
	if a.Status() != appeal.Overturned || a.Call() == nil {
		return nil
	}
	who := &appellant{a.Call(), k, s, "appeal " + a.ID + " was overturned"}
	for _, id := range a.Corrections() {
		r := s.Corrections[id]
		if r.StateAt(now) != "active" || who.sparedBy(r.Except) {
			continue
		}
		some, enough := who.removals(r, listsOf(r, now))
		if !enough {
			some = []api.AppealRemedy{who.change(r)}
		}
		for _, x := range some {
			if x.Correction = id; r.LegalOrder != "" {
				x.Says += "; it carries out a legal order, which has to allow that: " + r.LegalOrder
			}
			out = append(out, x)
		}
	}
	return out
}

// listsOf returns the lists of a correction in force, if it reaches only callers who are on one of
// them.
func listsOf(r *state.Record, now time.Time) []string {
	if r.StateAt(now) != "active" || preview.AllowsOnly(&r.Correction) || len(r.Links) > 0 {
		return nil
	}
	return r.Scope.Lists
}

// removals takes the caller off the lists that still have it. enough is false if that cannot be
// done, or if a list may reach the caller by something that was not recorded, such as an address.
func (a *appellant) removals(r *state.Record, lists []string) (out []api.AppealRemedy, enough bool) {
	for _, name := range lists {
		l := a.s.Lists[name]
		value := valueOn(l, a.AppealedCall)
		switch {
		case value != "" && a.off(listEntry{name, value}):
		case value == "", l.Names() == 1: // a list cannot be empty
			return nil, false
		default:
			out = append(out, api.AppealRemedy{Do: "remove", List: name, Entry: value,
				Says:    "remove " + strings.TrimSuffix(l.Dimension, "s") + " " + value + " from the list " + name + " of " + r.ID,
				Command: a.command("list", "remove", name, value, "--stay-off")})
		}
	}
	return out, len(lists) > 0
}

// change returns the change of the correction itself that serves the caller.
func (a *appellant) change(r *state.Record) api.AppealRemedy {
	except := a.exception(r)
	switch {
	case except == nil, r.Level() >= 4, preview.SparesAll(&r.Correction, except), a.alone(r):
		return api.AppealRemedy{Do: "lift", Says: "lift " + r.ID + " (" + state.CorrectionFully(&r.Correction) + ")", Command: a.command("lift", r.ID)}
	case except.Users != nil && a.claimed():
		return api.AppealRemedy{Do: "other", Command: words.Command("corrections", r.ID),
			Says: "no exception spares user " + a.User + ", whom the key does not confirm: apply " + r.ID + " again without this user, then lift it"}
	case slices.ContainsFunc(except.Users, correction.IsPseudonym):
		return api.AppealRemedy{Do: "other", Command: a.command("unmask", a.User),
			Says: "spare user " + a.User + " in " + r.ID + " by name, since a pseudonym spares no one"}
	}
	x := api.AppealRemedy{Do: "except", Except: except, Says: "spare " + except.Spared() + " in " + r.ID,
		Command: a.command(slices.Concat([]string{"except", r.ID}, pairs("org", except.Orgs), pairs("key", except.Keys), pairs("user", except.Users))...)}
	if except.Users != nil {
		x.Says += "; that works only if a trusted proxy confirms the user"
	}
	return x
}

func (a *appellant) command(args ...string) string {
	return words.Command(append(args, "--reason", a.reason)...)
}

func pairs(name string, values []string) []string {
	if values == nil {
		return nil
	}
	return []string{name + "=" + strings.Join(values, ",")}
}

// claimed reports whether only the request has named the user: its key is one without a user.
func (a *appellant) claimed() bool {
	k := a.s.Keys[a.Key]
	return k != nil && k.User == ""
}

// hasName reports whether a name is that of the user.
func (a *appellant) hasName(name string) bool {
	return a.pseudonym != nil && a.User != "" && a.pseudonym(correction.FoldUser(name)) == a.User
}

// exception returns the scope of a caller, in the dimension by which the correction selects callers,
// or else the narrowest one that an exception can rely on; nil if nothing identifies the caller. A
// user is given by name if the correction has it.
func (a *appellant) exception(r *state.Record) *correction.Scope {
	selects := func(dimension string, values []string) bool {
		return len(values) > 0 || slices.ContainsFunc(r.Scope.Lists, func(name string) bool { return a.s.Lists[name] != nil && a.s.Lists[name].Dimension == dimension })
	}
	key, user := &correction.Scope{Keys: []string{a.Key}}, &correction.Scope{Users: []string{a.User}}
	if i := slices.IndexFunc(r.Scope.Users, a.hasName); i >= 0 {
		user.Users[0] = r.Scope.Users[i]
	}
	if a.Org != "" {
		user.Orgs = []string{a.Org}
	}
	switch byUser := a.User != "" && selects("users", r.Scope.Users); {
	case byUser && a.s.Keys[a.Key] != nil && !a.claimed(): // the key is this user's alone
		return key
	case byUser:
		return user
	case a.Org != "" && selects("orgs", r.Scope.Orgs) && !selects("keys", r.Scope.Keys) && !preview.AllowsOnly(&r.Correction):
		return &correction.Scope{Orgs: []string{a.Org}}
	case a.Key != "":
		return key
	case a.User != "":
		return user
	case a.Org != "":
		return &correction.Scope{Orgs: []string{a.Org}}
	}
	return nil
}

// alone reports whether a correction is about one user, or about a list of one entry, and thus
// about this caller alone.
func (a *appellant) alone(r *state.Record) bool {
	if preview.AllowsOnly(&r.Correction) || len(r.Links) > 0 {
		return false
	}
	if len(r.Scope.Lists) == 1 {
		if l := a.s.Lists[r.Scope.Lists[0]]; valueOn(l, a.AppealedCall) != "" && l.Names() == 1 {
			return true
		}
	}
	return a.User != "" && len(r.Scope.Users) == 1
}

// sparedBy reports whether an exception covers the org, key or user of the call.
func (a *appellant) sparedBy(except *correction.Scope) bool {
	has := func(values []string, value string) bool { return values == nil || slices.Contains(values, value) }
	for _, s := range except.Alternatives() {
		rest := *s
		rest.Models, rest.Orgs, rest.Keys, rest.Users, rest.Or = nil, nil, nil, nil, nil
		user := s.Users == nil || !a.claimed() && slices.ContainsFunc(s.Users, a.hasName)
		if s.NamesCallers() && reflect.ValueOf(rest).IsZero() && has(s.Models, a.Model) && has(s.Orgs, a.Org) && has(s.Keys, a.Key) && user {
			return true
		}
	}
	return false
}

package appeals

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// known is what the state does not say about a caller.
type known struct {
	listing   func(listEntry) listing  // what is known about an entry of a list
	pseudonym func(name string) string // nil if gateways use another key
}

// appellant is the caller of an overturned appeal. It is the one that the gateway has recorded,
// never one that the appellant names.
type appellant struct {
	*api.AppealedCall
	known
	s      *state.State
	reason string // for the proposed commands
	now    time.Time
}

// remedies returns what has to be done so that the caller of an overturned appeal is served: about
// the corrections of the appeal, and about other blocks that have the caller.
func remedies(s *state.State, a *appeal.Appeal, now time.Time, k known) (out []api.AppealRemedy) {
	if a.Status() != appeal.Overturned || a.Call() == nil {
		return nil
	}
	who := &appellant{a.Call(), k, s, "appeal " + a.ID + " was successful", now}
	add := func(r *state.Record, note string) {
		if !r.Status(now).Active() || who.sparedBy(r.Except) {
			return
		}
		some, enough := who.removals(r, listsOf(r, now))
		switch {
		case who.leftScope(r):
			some = who.unlinks(r)
		case !enough:
			some = []api.AppealRemedy{who.change(r)}
		}
		for _, x := range some {
			if x.Correction, x.Says = r.ID, x.Says+note; r.LegalOrder != "" {
				x.Says += "; first check that this is allowed by legal order " + r.LegalOrder
			}
			x.Command = x.Action.Command()
			asked := api.NewExcept{FromScope: x.FromScope}
			if x.Except != nil {
				asked.Except = *x.Except
			}
			x.Approval = cmp.Or(x.Approval, correct.WaitingFor(s, r, asked))
			out = append(out, x)
		}
	}
	for _, r := range judged(s, a) {
		add(r, "")
	}
	for _, r := range blocksBeside(s, a, now) {
		if who.isIn(r) && !upheld(s, a.Call(), r) {
			add(r, "; the appeal was not about correction "+r.ID+", so first check that this correction is also wrong")
		}
	}
	return out
}

// judged returns the corrections of an appeal.
func judged(s *state.State, a *appeal.Appeal) (out []*state.Record) {
	return slicesx.Map(a.Corrections(), func(id string) *state.Record { return s.Correction(id) })
}

// blocksBeside returns the blocks of users or lists that the appeal was not about, and that would
// refuse its request if they have the caller. Those that were applied after the decision are left
// out: they have their own reasons, and their own appeals.
func blocksBeside(s *state.State, a *appeal.Appeal, now time.Time) (out []*state.Record) {
	call, skip := a.Call(), slices.Concat(a.Corrections(), a.Found.Corrections) // the decision may have left some out on purpose
	for _, r := range s.Unended {
		rest := r.Scope
		rest.Models, rest.Orgs, rest.Keys, rest.Users, rest.Lists = nil, nil, nil, nil, nil
		blocks := r.Action() == correction.ActionBlock && (r.Share == 0 || r.Share == 1) && r.Status(now).EnforcedOrSuspended()
		if blocks && len(r.Scope.Users)+len(r.Scope.Lists) > 0 && !r.Created().After(a.DecidedAt) && !slices.Contains(skip, r.ID) &&
			reflect.ValueOf(rest).IsZero() && has(r.Scope.Models, call.Model) && has(r.Scope.Orgs, call.Org) && has(r.Scope.Keys, call.Key) {
			out = append(out, r)
		}
	}
	return out
}

// upheld reports whether an appeal of the same caller has found that a correction is right.
func upheld(s *state.State, call *api.AppealedCall, r *state.Record) bool {
	return slices.ContainsFunc(s.Appeals.All(), func(a *appeal.Appeal) bool {
		o := a.Call()
		return a.Status() == appeal.Upheld && o != nil && o.User == call.User && o.Org == call.Org && o.Key == call.Key && slices.Contains(a.Corrections(), r.ID)
	})
}

// has reports whether a dimension of a scope matches a value.
func has(values []string, value string) bool { return values == nil || slices.Contains(values, value) }

// isIn reports whether the users and lists of a scope are known to have the caller.
func (a *appellant) isIn(r *state.Record) bool {
	listed := func(name string) bool {
		m := a.listing(listEntry{name, valueOn(a.s.Lists[name], a.AppealedCall)}).member
		return m.Listed || m.Spelled
	}
	return (len(r.Scope.Users) == 0 || len(a.among(r.Scope.Users)) > 0) && (len(r.Scope.Lists) == 0 || slices.ContainsFunc(r.Scope.Lists, listed))
}

// leftScope reports whether the user was taken out of the scope of a correction.
func (a *appellant) leftScope(r *state.Record) bool {
	return len(a.among(a.s.AppliedTo(r).Users)) > 0 && len(a.among(r.Scope.Users)) == 0
}

// unlinks removes the links by which a block can still reach a user who has left its scope.
func (a *appellant) unlinks(r *state.Record) (out []api.AppealRemedy) {
	k := a.s.Keys[a.Key]
	if k == nil && len(r.Links) > 0 { // the attributes that a proxy has sent are not recorded
		return []api.AppealRemedy{{Do: "other", Action: words.ListLinks.On(r.ID), Says: "delete the links of user " + a.User + " from correction " + r.ID + ", which can still restrict that user as a linked account"}}
	} else if k == nil {
		return nil
	}
	for _, link := range preview.LinkValues(&r.Correction, k.Org, k.Attributes) {
		if slices.Contains(r.Links, link) {
			out = append(out, api.AppealRemedy{Do: "other", Action: a.addReason(words.Unlink.On(r.ID).Operand("link", link)), Says: "remove the link " + link + " from correction " + r.ID})
		}
	}
	return out
}

// among returns the values that stand for the user, sorted: spellings of the name, and the pseudonym.
func (a *appellant) among(users []string) []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(users)), func(u string) bool { return !a.hasName(u) && correction.FoldUser(u) != a.User })
}

// listsOf returns the lists of a correction in force, if it reaches only callers who are on one of
// them.
func listsOf(r *state.Record, now time.Time) []string {
	if !r.Status(now).Active() || r.Action() == correction.ActionAllowOnly || len(r.Links) > 0 {
		return nil
	}
	return r.Scope.Lists
}

// removals takes the caller off the lists that still have it. enough is false if that cannot be
// done, or if a list may reach the caller by something that was not recorded, such as an address.
func (a *appellant) removals(r *state.Record, lists []string) (out []api.AppealRemedy, enough bool) {
	passed := 0
	for _, name := range lists {
		l := a.s.Lists[name]
		value := valueOn(l, a.AppealedCall)
		switch x := a.listing(listEntry{name, value}); {
		case value != "" && x.off:
		case value == "" && l != nil && l.Dimension == "users" && len(lists) > 1 && r.Scope.Unknown != "include": // the call has no user, so another list reaches it
			passed++
		case value == "", l.Names() == 1 && len(lists) == 1:
			return nil, false
		case l.Names() == 1: // an exception would also spare the callers of the other lists
			out = append(out, api.AppealRemedy{Do: "other", Action: words.ShowCorrection.On(r.ID),
				Says: "reapply correction " + r.ID + " without the list " + name + " and lift the original, because " + value + " is the only entry and a list cannot be empty"})
		default:
			says := "remove " + strings.TrimSuffix(l.Dimension, "s") + " " + value + " from the list " + name + " used by correction " + r.ID
			if others := namedlist.OtherOrgs(a.s, name, a.Org); others != "" {
				says += " (" + others + ")"
			}
			out = append(out, api.AppealRemedy{Do: "remove", List: name, Entry: value, Approval: namedlist.WaitingRemoval(a.s, name, &x.member),
				Says: says, Action: a.addReason(words.RemoveFromList.On(name).Operand("entry", value).Switch("stay-off"))})
		}
	}
	return out, len(lists) > passed
}

// change returns the change of the correction itself that serves the caller.
func (a *appellant) change(r *state.Record) api.AppealRemedy {
	except := a.exception(r)
	switch {
	case except == nil, r.Level() >= 4, effect.ExceptsAll(&r.Correction, except), a.alone(r):
		return api.AppealRemedy{Do: "lift", Says: "lift " + r.ID + " (" + preview.SaysAlone(a.s, r, a.now) + ")", Action: a.addReason(words.Lift.On(r.ID))}
	case len(r.Scope.Users) > 0 && a.s.RestrictedIncidents(r.ID) != nil: // The remedies below would name one of them.
		return api.AppealRemedy{Do: "other", Action: words.ShowCorrection.On(r.ID), Says: "ask the operator who applied correction " + r.ID + " to remove this user, because its list of users is need-to-know"}
	case except.Users != nil && a.claimed() && len(a.among(r.Scope.Users)) > 0 && r.Action() != correction.ActionAllowOnly && len(a.among(r.Scope.Users)) < len(r.Scope.Users):
		users := a.among(r.Scope.Users)
		return api.AppealRemedy{Do: "except", Except: &correction.Scope{Users: users}, FromScope: true, Says: "remove user " + users[0] + " from correction " + r.ID,
			Action: a.addReason(words.Except.On(r.ID).Condition("user", a.User).Switch("from-scope"))}
	case except.Users != nil && a.claimed():
		return api.AppealRemedy{Do: "other", Action: words.ShowCorrection.On(r.ID),
			Says: "reapply correction " + r.ID + " without user " + a.User + " and lift the original, because you cannot exempt a user whose identity the API key does not verify"}
	case slices.ContainsFunc(except.Users, correction.IsPseudonym):
		return api.AppealRemedy{Do: "other", Action: a.addReason(words.Unmask.On(a.User)),
			Says: "exempt user " + a.User + " from correction " + r.ID + " by their real user ID, because exceptions do not work with pseudonyms"}
	}
	x := api.AppealRemedy{Do: "except", Except: except, Says: "exempt " + except.Spared() + " from correction " + r.ID,
		Action: a.addReason(words.Except.On(r.ID).Condition("org", except.Orgs...).Condition("key", except.Keys...).Condition("user", except.Users...))}
	if except.Users != nil {
		x.Says += "; the exception works only if a trusted proxy verifies the user's identity"
	}
	return x
}

// addReason returns an action with the appeal as its reason.
func (a *appellant) addReason(action *api.Action) *api.Action {
	return action.Flag("reason", a.reason)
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
	case a.Org != "" && selects("orgs", r.Scope.Orgs) && !selects("keys", r.Scope.Keys) && r.Action() != correction.ActionAllowOnly:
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
	if r.Action() == correction.ActionAllowOnly || len(r.Links) > 0 {
		return false
	}
	if len(r.Scope.Lists) == 1 {
		if l := a.s.Lists[r.Scope.Lists[0]]; valueOn(l, a.AppealedCall) != "" && l.Names() == 1 {
			return true
		}
	}
	return a.User != "" && (len(r.Scope.Users) == 1 || len(r.Scope.Users) > 1 && len(a.among(r.Scope.Users)) == len(r.Scope.Users))
}

// sparedBy reports whether an exception exempts the request of the appeal.
func (a *appellant) sparedBy(except *correction.Scope) bool {
	q := correction.Request{Model: a.Model, Org: a.Org, Key: a.Key}
	for _, s := range except.Alternatives() { // The gateway has recorded only the user's pseudonym.
		if i := slices.IndexFunc(s.Users, a.hasName); i >= 0 && !a.claimed() {
			q.Users = []string{s.Users[i]}
		}
	}
	return effect.Exempts(except, &q)
}

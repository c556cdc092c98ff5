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

// remedies returns what has to be done so that the corrections of an overturned appeal no longer
// reach its caller. That caller is the one that the gateway has recorded, never one that the
// appellant names.
func remedies(s *state.State, a *appeal.Appeal, now time.Time) (out []api.AppealRemedy) {
	call := a.Call()
	if a.Status() != appeal.Overturned || call == nil {
		return nil
	}
	for _, id := range a.Corrections() {
		r := s.Corrections[id]
		if r.StateAt(now) != "active" || spares(r.Except, call) {
			continue
		}
		x := api.AppealRemedy{Correction: id, Do: "except", Except: exception(s, r, call)}
		args := []string{"except", id}
		if x.Except == nil || r.Level() >= 4 || preview.SparesAll(&r.Correction, x.Except) || onlyUser(r, call) {
			x.Do, x.Except, x.Says, args[0] = "lift", nil, "lift "+id+" ("+state.CorrectionFully(&r.Correction)+")", "lift"
		} else {
			x.Says = "spare " + x.Except.Spared() + " in " + id
			args = slices.Concat(args, pairs("org", x.Except.Orgs), pairs("key", x.Except.Keys), pairs("user", x.Except.Users))
			if x.Except.Users != nil {
				x.Says += "; that works only if a key or a trusted proxy confirms the user"
			}
		}
		if r.LegalOrder != "" {
			x.Says += "; it carries out a legal order, which has to allow that: " + r.LegalOrder
		}
		x.Command = words.Command(append(args, "--reason", "appeal "+a.ID+" was overturned")...)
		out = append(out, x)
	}
	return out
}

func pairs(name string, values []string) []string {
	if values == nil {
		return nil
	}
	return []string{name + "=" + strings.Join(values, ",")}
}

// exception returns the scope of a caller, in the dimension by which the correction selects callers,
// or else the narrowest one that an exception can rely on; nil if nothing identifies the caller.
func exception(s *state.State, r *state.Record, call *api.AppealedCall) *correction.Scope {
	selects := func(dimension string, values []string) bool {
		return len(values) > 0 || slices.ContainsFunc(r.Scope.Lists, func(name string) bool { return s.Lists[name] != nil && s.Lists[name].Dimension == dimension })
	}
	user := &correction.Scope{Users: []string{call.User}}
	if call.Org != "" {
		user.Orgs = []string{call.Org}
	}
	switch {
	case call.User != "" && selects("users", r.Scope.Users):
		return user
	case call.Org != "" && selects("orgs", r.Scope.Orgs) && !selects("keys", r.Scope.Keys) && !preview.AllowsOnly(&r.Correction):
		return &correction.Scope{Orgs: []string{call.Org}}
	case call.Key != "":
		return &correction.Scope{Keys: []string{call.Key}}
	case call.User != "":
		return user
	case call.Org != "":
		return &correction.Scope{Orgs: []string{call.Org}}
	}
	return nil
}

// onlyUser reports whether a correction is about one user, whom it names otherwise than the
// gateway's record does.
func onlyUser(r *state.Record, call *api.AppealedCall) bool {
	return call.User != "" && len(r.Scope.Users) == 1 && !preview.AllowsOnly(&r.Correction) && len(r.Links) == 0
}

// spares reports whether an exception covers the org, key or user of a call.
func spares(except *correction.Scope, call *api.AppealedCall) bool {
	has := func(values []string, value string) bool { return values == nil || slices.Contains(values, value) }
	for _, s := range except.Alternatives() {
		rest := *s
		rest.Models, rest.Orgs, rest.Keys, rest.Users, rest.Or = nil, nil, nil, nil, nil
		if s.NamesCallers() && reflect.ValueOf(rest).IsZero() && has(s.Models, call.Model) && has(s.Orgs, call.Org) && has(s.Keys, call.Key) && has(s.Users, call.User) {
			return true
		}
	}
	return false
}

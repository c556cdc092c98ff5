package correct

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// No exception spares a user whom only the request names. Such a user is served again by taking it
// out of the scope. The correction keeps its id, and one order changes it, so it stays in force for
// the other users at any time.

// usersInScope returns the values of a correction's scope that stand for the users of except: all
// spellings of each, and its pseudonym.
func (c *Service) usersInScope(id string, except correction.Scope) (*correction.Scope, error) {
	if len(except.Users) == 0 || !reflect.DeepEqual(except, correction.Scope{Users: except.Users}) {
		return nil, api.BadField("except", "Only users can be removed from the scope of a correction. Specify users and no other conditions.")
	}
	return core.ReadPair(c.Core, func(s *state.State) (*correction.Scope, error) {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return nil, err
		}
		if r.Action() == correction.ActionAllowOnly {
			p := api.BadField("from_scope", "Correction "+id+" is an allowlist, so removing a user from its scope would block the user instead of exempting them.")
			p.Hint = "To block the user, run: " + words.Command("block", words.Condition("user", except.Users...), "--reason", "TEXT")
			return nil, p
		}
		key := c.registry.Pseudonyms()
		user := func(text string) string {
			if key == nil {
				return correction.FoldUser(text)
			}
			return correction.PseudonymOf(text, key.Of)
		}
		out := &correction.Scope{}
		for i, given := range except.Users {
			same := slices.DeleteFunc(slices.Clone(r.Scope.Users), func(u string) bool { return user(u) != user(given) })
			if len(same) == 0 {
				p := api.BadField(fmt.Sprintf("except.users[%d]", i), fmt.Sprintf("The scope of correction %s does not name user %q.", r.ID, api.Short(given)))
				p.Hint = cmp.Or(fromList(s, &r.Correction, []string{given}), "andon corrections "+r.ID)
				return nil, p
			}
			out.Users = append(out.Users, same...)
		}
		out.Users = slicesx.SortUnique(out.Users)
		return out, nil
	})
}

// takeFromScope is Except for api.NewExcept.FromScope.
func (c *Service) takeFromScope(ctx context.Context, op *state.Operator, id string, x api.NewExcept, glass bool) error {
	users, err := c.usersInScope(id, x.Except)
	if err != nil {
		return err
	}
	return c.Act(ctx, op, func(s *state.State) (core.Wanted, error) {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return core.Wanted{}, err
		}
		what := exceptWhat{ID: id, Except: users, Reason: x.Reason, FromScope: true, OverrideCriteria: x.OverrideCriteria}
		w := core.Wanted{Question: core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()), Do: "except", Subject: id,
			Says: "remove " + users.String() + " from " + id + " (" + titled(s, &r.Correction) + ")" + UnmetWords(s, id) + ungatedWords(s, id),
			What: what, Reason: x.Reason, Glass: glass, Independent: what.differsFrom}
		return announceOverride(s, w), nil
	})
}

// draftFromScope drafts the change of the scope, also for the stops that were applied with r. Requests
// that wait side by side each take their users out of what the ones before have left.
func (c *Service) draftFromScope(s *state.State, r *state.Record, b *exceptWhat, now time.Time) (out []core.Draft, err error) {
	for _, one := range append(MadeWith(s, r, c.EarliestNow()), r) {
		next := one.Correction
		next.Scope.Users = correction.UsersWithout(one.Scope.Users, b.Except.Users)
		change := entry.ChangedBody{ID: one.ID, Reason: liftReason(s, r.ID, b.Reason)}
		switch left := len(next.Scope.Users); {
		case left == len(one.Scope.Users):
			continue
		case left == 0 && one == r:
			p := api.BadField("except", "You cannot remove the last user from correction "+r.ID+". Lift the correction instead.")
			p.Hint = "andon lift " + r.ID
			return nil, p
		case left == 0:
			out = append(out, core.Draft{Kind: entry.TypeLifted, Body: change})
			continue
		case one != r:
			change.With = r.ID
		}
		if err := validChange(next, c.StartSpanAt(now)); err != nil {
			return nil, err
		}
		change.UsersOut = correction.UsersWithout(one.Scope.Users, next.Scope.Users)
		out = append(out, core.Draft{Kind: entry.TypeExcepted, Body: change})
	}
	return out, nil
}

// linksStay says that users who have left the scope can still be refused by a link. Links are not
// removed with them, since the other users can have the same ones.
func linksStay(cor *correction.Correction) string {
	return "Correction " + cor.ID + " may still refuse these users, because it also blocks callers that share a linked value, such as a device ID. To list the links, run: " + words.Command("corrections", "links", cor.ID)
}

// fromScopeWarnings returns those warnings about an exception that also hold for users who have left
// the scope.
func fromScopeWarnings(cor *correction.Correction, all []api.Warning) []api.Warning {
	out := slices.DeleteFunc(all, func(w api.Warning) bool { return w.Code != "still_refused" })
	if len(cor.Links) > 0 {
		out = append(out, api.Warning{Code: "still_refused", Field: "except", Detail: linksStay(cor)})
	}
	return out
}

// fromList says how users whom a correction reaches by a list are served; "" if it has no list of
// users.
func fromList(s *state.State, cor *correction.Correction, users []string) string {
	var commands []string
	for _, name := range cor.Scope.Lists {
		if l := s.Lists[name]; l != nil && l.Dimension == "users" && len(users) > 0 && cor.Action() != correction.ActionAllowOnly {
			commands = append(commands, words.RemoveEntries(name, users, "TEXT"))
		}
	}
	if commands == nil {
		return ""
	}
	return "To remove a user from the correction's list, run: " + strings.Join(commands, "; ")
}

// fromScopeHint makes one warning of those about users whom an exception does not spare. It comes
// last, and ends with the command that serves them. unspared is the result of fleet.UnsparedUsers for
// this exception, and listed that of fromList.
func fromScopeHint(cor *correction.Correction, except *correction.Scope, listed string, unspared, warnings []api.Warning) []api.Warning {
	i := slices.IndexFunc(warnings, func(w api.Warning) bool { return w.Code == "claimed_user" })
	if i < 0 {
		return warnings
	}
	one := warnings[i]
	warnings = slices.Delete(warnings, i, i+1)
	if i = slices.IndexFunc(warnings, func(w api.Warning) bool { return len(unspared) > 0 && w.Detail == unspared[0].Detail }); i >= 0 {
		one = warnings[i] // it says the same, and that no key confirms them
		warnings = slices.DeleteFunc(warnings, func(w api.Warning) bool {
			return w.Detail == one.Detail || w.Code == "value_unknown" && w.Field == "except.users"
		})
	}
	if len(except.Users) > 0 && len(cor.Scope.Users) > len(except.Users) && cor.Action() != correction.ActionAllowOnly {
		one.Detail = strings.TrimSuffix(one.Detail, ".") + ". To remove the users from the scope instead, run: " + words.Command("corrections", "except", cor.ID, words.Condition("user", except.Users...), "--from-scope")
	} else if listed != "" {
		one.Detail = strings.TrimSuffix(one.Detail, ".") + ". " + listed
	}
	return append(warnings, one)
}

// WaitingFor returns the id of a request for approval that lifts a correction, or that does what x
// asks; "" if there is none. x.Except has users as the scope has them.
func WaitingFor(s *state.State, r *state.Record, x api.NewExcept) string {
	for _, id := range s.Open[state.OpenApproval].IDs() {
		p := s.Approval(id)
		if p.Do == "lift" && p.Concerns(r.ID) {
			return id
		}
		if p.Do != "except" {
			continue
		}
		b, err := api.Read[exceptWhat](p.What)
		switch {
		case err != nil:
		case b.FromScope && b.ID == r.ID && len(x.Except.Users) > 0 && len(correction.UsersWithout(x.Except.Users, b.Except.Users)) == 0,
			!b.FromScope && !x.FromScope && b.ID == r.ID && bytes.Equal(core.Body(b.Except), core.Body(&x.Except)):
			return id
		}
	}
	return ""
}

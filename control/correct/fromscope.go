package correct

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/control/callers"
	"andon/control/core"
	"andon/control/entry"
	"andon/control/fleet"
	"andon/control/state"
	"andon/correction"
	"andon/words"
)

// No exception spares a user whom only the request names. Such a user is served again by a block
// whose scope lacks the user. One entry, and thus one order, applies it and ends the former one, so
// the other users are refused at any time.

// Successor returns the block that stands in place of a correction: the last one that has replaced
// it, or else itself.
func Successor(s *state.State, r *state.Record) *state.Record {
	for r != nil && r.Gone == "lifted" && r.Kind == correction.Access {
		last := r.History[len(r.History)-1]
		id, _ := strings.CutPrefix(last.Reason, "replaced by ")
		next := s.Corrections[id]
		if next == nil || next == r || next.History[0].Entry != last.Entry { // an operator can give such a reason, too
			break
		}
		r = next
	}
	return r
}

// Irreplaceable says why no block can take the place of a correction: what is tied to its id would
// be lost. It returns "" if one can.
func Irreplaceable(s *state.State, r *state.Record) string {
	d := s.Decision.All.Of(r.ID)
	switch {
	case r.Kind != correction.Access || r.Params.Mode != "block":
		return "is not a block"
	case len(r.Params.Linked) > 0 || len(r.Scope.Sessions) > 0:
		return "also reaches linked accounts or sessions"
	case r.Share > 0 && r.Share < 1:
		return "reaches a share of the users, which is drawn by its id"
	case r.LegalOrder != "":
		return "carries out a legal order"
	case r.Ratification.Pending():
		return "has not been ratified yet"
	case len(r.Returned) > 0 || stagesLeft(s, r.ID) != "" || r.Plan.RequiresStages() && !s.Plan.Current.RequiresStages():
		return "has to be given back in stages"
	case d != nil && len(d.Criteria) > 0:
		return "has criteria for lifting it"
	}
	for _, run := range s.Playbook.Runs {
		if slices.Contains(run.Corrections(), r.ID) {
			return "belongs to a run of a playbook"
		}
	}
	return ""
}

// usersInScope returns the block that is in force for an id, and the values of its scope that stand
// for the users of except: all spellings of each, and its pseudonym.
func (c *Service) usersInScope(id string, except correction.Scope) (string, *correction.Scope, error) {
	if len(except.Users) == 0 || !reflect.DeepEqual(except, correction.Scope{Users: except.Users}) {
		return "", nil, api.BadField("except", "must name users and nothing else to take them out of the scope")
	}
	c.RLock()
	defer c.RUnlock()
	r, err := c.successor(c.State, id)
	if err != nil {
		return "", nil, err
	}
	key := c.fleet.Pseudonyms()
	user := func(text string) string {
		if text = correction.FoldUser(text); key != nil && !correction.IsPseudonym(text) {
			return key.Of(text)
		}
		return text
	}
	out := &correction.Scope{}
	for i, given := range except.Users {
		same := slices.DeleteFunc(slices.Clone(r.Scope.Users), func(u string) bool { return user(u) != user(given) })
		if len(same) == 0 {
			p := api.BadField(fmt.Sprintf("except.users[%d]", i), fmt.Sprintf("the scope of %s does not name %q", r.ID, api.Short(given)))
			p.Hint = "andon corrections " + r.ID
			return "", nil, p
		}
		out.Users = append(out.Users, same...)
	}
	slices.Sort(out.Users)
	out.Users = slices.Compact(out.Users)
	return r.ID, out, nil
}

// successor is Successor for an id. It returns an error unless that is in force.
func (c *Service) successor(s *state.State, id string) (*state.Record, error) {
	if r := Successor(s, s.Corrections[id]); r != nil {
		id = r.ID
	}
	return callers.ActiveCorrection(s, id, c.EarliestNow())
}

// takeFromScope is Except for api.NewExcept.FromScope.
func (c *Service) takeFromScope(ctx context.Context, op *state.Operator, id string, x api.NewExcept, glass bool) error {
	id, users, err := c.usersInScope(id, x.Except)
	if err != nil {
		return err
	}
	return c.Act(ctx, op, func(s *state.State) (core.Wanted, error) {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return core.Wanted{}, err
		}
		what := exceptWhat{ID: id, Except: users, Reason: x.Reason, FromScope: true}
		return core.Wanted{Question: core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()), Do: "except", Subject: id,
			Says: "take " + users.String() + " out of " + id + " (" + titled(&r.Correction) + ")" + UnmetWords(s, id),
			What: what, Reason: x.Reason, Glass: glass, Independent: what.differsFrom}, nil
	})
}

// draftFromScope drafts the block that replaces another. Requests that wait side by side each apply
// to the block that the ones before have left.
func (c *Service) draftFromScope(s *state.State, b *exceptWhat, now time.Time) ([]core.Draft, error) {
	r, err := c.successor(s, b.ID)
	if err != nil {
		return nil, err
	}
	next := r.Correction
	switch next.Scope.Users = usersWithout(r.Scope.Users, b.Except); len(next.Scope.Users) {
	case len(r.Scope.Users):
		return nil, nil
	case 0:
		p := api.BadField("except", r.ID+" names no other user, so this would end it")
		p.Hint = "andon lift " + r.ID
		return nil, p
	}
	if why := Irreplaceable(s, r); why != "" {
		p := api.BadField("from_scope", "no user can be taken out of "+r.ID+", since it "+why)
		if p.Hint = "apply it again without the user, then: andon lift " + r.ID; r.Ratification.Pending() {
			p.Hint = "first: andon ratify " + r.ID
		}
		return nil, p
	}
	next.ID, next.AppliedAt = callers.CorrectionID(s, 0), c.EarliestNow()
	next.Reason = Curtailed(b.Reason+" [replaces "+r.ID+": "+r.Reason, "]")
	if in := s.Book().Root(cmp.Or(s.Book().IncidentOf(r.ID), r.Incident)); in != nil {
		next.Incident = in.ID
	}
	if err := validChange(next, now); err != nil {
		return nil, err
	}
	return []core.Draft{{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: next, Replaces: []string{r.ID}}}}, nil
}

func usersWithout(users []string, except *correction.Scope) []string {
	return slices.DeleteFunc(slices.Clone(users), func(u string) bool { return slices.Contains(except.Users, u) })
}

// postFromScope takes users out of a block, and answers with the block that replaces it.
func (c *Service) postFromScope(cl *core.Call, x api.NewExcept) error {
	id := cl.R.PathValue("id")
	err := loosening(c, cl, func(ctx context.Context, id string, x api.NewExcept, glass bool) error {
		return c.Except(ctx, cl.Op, id, x, glass)
	})(cl.R.Context(), cl.Op, id, x)
	if err != nil {
		return err
	}
	c.RLock()
	next := Successor(c.State, c.State.Corrections[id]).Correction
	c.RUnlock()
	v, err := c.fleet.ShowCorrection(cl.Op, next.ID)
	if err != nil {
		return err
	}
	v.Warnings = append(v.Warnings, api.Warning{Code: "replaced", Detail: id + " has ended, and " + next.ID + " blocks the other users in its place"})
	for _, w := range c.preview.ExceptedWarnings(&next, &x.Except) {
		if w.Code == "still_refused" {
			v.Warnings = append(v.Warnings, w)
		}
	}
	return cl.Reply(http.StatusOK, v)
}

// replacedBlock describes a block that replaces another for fewer users. after are the corrections
// in force then.
func replacedBlock(n *fleet.ModelNames, old, next *correction.Correction, after []*correction.Correction) api.ActChange {
	served := *old
	served.Scope.Users = usersWithout(old.Scope.Users, &next.Scope)
	then, still := back(n, &served, slices.DeleteFunc(slices.Clone(after), func(o *correction.Correction) bool { return o.ID == next.ID }))
	return api.ActChange{What: api.ChangeChanges, Subject: old.ID, Now: state.CorrectionFully(old) + untilWords(old),
		Then: "a new " + state.CorrectionFully(next) + untilWords(next) + "; " + then, Still: still}
}

// fromScopeHint adds the command that serves users whom an exception does not spare to the warning
// about them.
func fromScopeHint(s *state.State, r *state.Record, except *correction.Scope, warnings []api.Warning) {
	i := slices.IndexFunc(warnings, func(w api.Warning) bool { return w.Code == "claimed_user" })
	if i >= 0 && len(except.Users) > 0 && len(r.Scope.Users) > len(except.Users) && Irreplaceable(s, r) == "" {
		warnings[i].Detail += "; to serve those, too: " + words.Command("except", r.ID, "user="+strings.Join(except.Users, ","), "--from-scope")
	}
}

// WaitingFor returns the id of a request for approval that lifts a correction, or that does what x
// asks; "" if there is none. x.Except has users as the scope has them.
func WaitingFor(s *state.State, r *state.Record, x api.NewExcept) string {
	for _, id := range s.Open[state.OpenApproval].IDs() {
		p := s.Authority.Acts[id]
		if p.Do == "lift" && p.Concerns(r.ID) {
			return id
		}
		if p.Do != "except" {
			continue
		}
		b, err := api.Read[exceptWhat](p.What)
		switch {
		case err != nil:
		case b.FromScope && Successor(s, s.Corrections[b.ID]) == r && len(x.Except.Users) > 0 && len(usersWithout(x.Except.Users, b.Except)) == 0,
			!b.FromScope && !x.FromScope && b.ID == r.ID && bytes.Equal(core.Body(b.Except), core.Body(&x.Except)):
			return id
		}
	}
	return ""
}

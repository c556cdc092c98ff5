package related

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) userRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.UnmaskUser, c.unmaskUser),
		core.HandleBody(ops.EraseUser, c.eraseUser),
	}
}

// pseudonymOf returns the pseudonym of a user who is given by pseudonym or by name, and which of
// the two it was.
func (c *Service) pseudonymOf(user string) (pseudonym string, byName bool, err error) {
	folded := correction.FoldUser(user)
	switch {
	case folded == "":
		return "", false, api.BadField("user", "The user is missing. Pass a user name, or a pseudonym such as ~3f9a0c1d5e7b2468.")
	case correction.IsPseudonym(folded):
		return folded, false, nil
	case correction.IsPseudonym("~" + folded): // gateways read it so, too
		return "~" + folded, false, nil
	}
	c.View(func(*state.State) {
		if p := c.registry.Pseudonyms(); p != nil {
			pseudonym = p.Of(folded)
		}
	})
	if pseudonym != "" {
		return pseudonym, true, nil
	}
	return "", true, api.BadField("user", "This control plane cannot look up users by name, because it lacks the key that gateways use to create pseudonyms. Pass the user's pseudonym instead.")
}

// unmaskUser returns the name of a pseudonym, or the pseudonym of a name, once the rules allow it.
func (c *Service) unmaskUser(cl *core.Call, x api.NewUnmasking) (api.Unmasking, error) {
	user, byName, err := c.pseudonymOf(x.User)
	if err != nil {
		return api.Unmasking{}, err
	}
	question := authority.Question{Act: authority.Unmask}
	var granted bool
	c.View(func(s *state.State) {
		granted = s.Disclosures.MaySee(cl.Op.ID, user, c.RecordTime(s))
		_, err = core.Require(s, cl.Op, question)
	})
	if err != nil {
		return api.Unmasking{}, err
	}
	if err := api.ReasonGiven(x.Reason); err != nil {
		return api.Unmasking{}, err
	}
	if err := cl.StepUp("unmask a user"); err != nil {
		return api.Unmasking{}, err
	}
	v, missing, err := c.nameOf(cl, user)
	switch {
	case err != nil:
		return api.Unmasking{}, err
	case byName: // whether such a user has called is not told before the rules allow it
		v.Name = cmp.Or(v.Name, x.User)
	case v.Name == "" && len(missing) > 0:
		return api.Unmasking{}, api.NewProblem("not_answered", fmt.Sprintf("None of the gateways that responded knows the name of user %s. Gateway %s may know it, but could not be asked (%s).", user, missing[0].Gateway, missing[0].Why))
	case v.Name == "":
		return api.Unmasking{}, api.NewProblem("not_found", "No gateway knows the name of user "+user+". After a restart, a gateway keeps only the names of users who were flagged by a filter, a correction or the provider. You can still block the user by pseudonym: "+
			words.Command("block", words.Condition("user", user), "--preview"))
	}
	if !granted {
		err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
			return core.Wanted{
				Question: question,
				Do:       "unmask",
				Subject:  user + " for " + cl.Op.ID,
				Says:     "see the name of " + user,
				Reason:   x.Reason,
				What:     disclosure.Unmasked{User: user, For: cl.Op.ID, Reason: x.Reason, Incident: x.Incident},
			}, openIncident(s, cl.Op, x.Incident)
		})
		if err != nil {
			return api.Unmasking{}, err
		}
	}
	return v, nil
}

// nameOf asks the gateways for the name of a user.
func (c *Service) nameOf(cl *core.Call, user string) (api.Unmasking, []api.MissingRecord, error) {
	v, w := api.Unmasking{User: user}, &search{Service: c, ctx: cl.R.Context(), within: answerTime}
	err := ask(w, order.SubjectName, order.NameAsk{User: user}, func(a *order.Name) string {
		v.Name, v.Orgs = cmp.Or(v.Name, a.Name), slicesx.Union(v.Orgs, a.Orgs)
		return ""
	})
	return v, w.missing, err
}

// entry returns the action that writes its payload as an entry.
func entry[Body any](kind string) core.Action {
	return func(_ *state.State, _ *state.Operator, what jsontext.Value, _ time.Time) ([]core.Draft, error) {
		b, err := api.Read[Body](what)
		return []core.Draft{{Kind: kind, Body: b}}, err
	}
}

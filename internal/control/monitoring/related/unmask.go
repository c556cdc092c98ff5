package related

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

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
		if p := c.fleet.Pseudonyms(); p != nil {
			pseudonym = p.Of(folded)
		}
	})
	if pseudonym != "" {
		return pseudonym, true, nil
	}
	return "", true, api.BadField("user", "This control plane cannot look up users by name, because it lacks the key that gateways use to create pseudonyms. Pass the user's pseudonym instead.")
}

// postUnmask returns the name of a pseudonym, or the pseudonym of a name, once the rules allow it.
func (c *Service) postUnmask(cl *core.Call, x api.NewUnmasking) error {
	user, byName, err := c.pseudonymOf(x.User)
	if err != nil {
		return err
	}
	question := authority.Question{Act: authority.Unmask}
	var granted bool
	c.View(func(s *state.State) {
		granted = s.Disclosures.MaySee(cl.Op.ID, user, c.RecordTime(s))
		_, err = core.Require(s, cl.Op, question)
	})
	if err != nil {
		return err
	}
	if err := api.ReasonGiven(x.Reason); err != nil {
		return err
	}
	if err := cl.StepUp("unmask a user"); err != nil {
		return err
	}
	v, missing, err := c.nameOf(cl, user)
	switch {
	case err != nil:
		return err
	case byName: // whether such a user has called is not told before the rules allow it
		v.Name = cmp.Or(v.Name, x.User)
	case v.Name == "" && len(missing) > 0:
		return api.NewProblem("not_answered", fmt.Sprintf("None of the gateways that responded knows the name of user %s. Gateway %s may know it, but could not be asked (%s).", user, missing[0].Gateway, missing[0].Why))
	case v.Name == "":
		return api.NewProblem("not_found", "No gateway knows the name of user "+user+". After a restart, a gateway keeps only the names of users who were flagged by a filter, a correction or the provider. You can still block the user by pseudonym: "+
			words.Command("block", words.Condition("user", user), "--preview"))
	}
	if !granted {
		err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
			return core.Wanted{Question: question, Do: "unmask", Subject: user + " for " + cl.Op.ID, Says: "see the name of " + user, Reason: x.Reason,
				What: disclosure.Unmasked{User: user, For: cl.Op.ID, Reason: x.Reason, Incident: x.Incident}}, openIncident(s, cl.Op, x.Incident)
		})
		if err != nil {
			return err
		}
	}
	return cl.Reply(http.StatusOK, v)
}

// nameOf asks the gateways for the name of a user.
func (c *Service) nameOf(cl *core.Call, user string) (api.Unmasking, []api.MissingRecord, error) {
	v, w := api.Unmasking{User: user}, &search{Service: c, ctx: cl.R.Context(), question: question{within: answerTime}}
	err := ask(w, order.SubjectName, order.NameAsk{User: user}, func(a *order.Name) (string, string) {
		v.Name, v.Orgs = cmp.Or(v.Name, a.Name), slicesx.Union(v.Orgs, a.Orgs)
		return a.Gateway, ""
	})
	return v, w.missingByName(), err
}

// entry returns the action that writes its payload as an entry.
func entry[Body any](kind string) core.Action {
	return func(_ *state.State, _ *state.Operator, what jsontext.Value, _ time.Time) ([]core.Draft, error) {
		b, err := api.Read[Body](what)
		return []core.Draft{{Kind: kind, Body: b}}, err
	}
}

// draftErasure drafts the erasure of an end user, unless a legal hold protects the user's data.
func (c *Service) draftErasure(s *state.State, _ *state.Operator, b disclosure.Erased, _ time.Time) ([]core.Draft, error) {
	pseudonyms := c.Cfg.Pseudonyms
	isUser := func(name string) bool {
		folded := correction.FoldUser(name)
		return folded == b.User || "~"+folded == b.User || pseudonyms != nil && pseudonyms.Of(folded) == b.User
	}
	if err := state.RefuseUnderHold(s.FindLegalHoldOnUser(isUser), "the data of user "+b.User); err != nil {
		return nil, err
	}
	return []core.Draft{{Kind: disclosure.TypeErased, Body: b}}, nil
}

// postErase has gateways delete the name, the traits and the fingerprints of a user.
func (c *Service) postErase(cl *core.Call, x api.NewUserErasure) error {
	user, _, err := c.pseudonymOf(x.User)
	if err != nil {
		return err
	}
	if err := api.ReasonGiven(x.Reason); err != nil {
		return err
	}
	if err := cl.StepUp("erase a user"); err != nil {
		return err
	}
	err = c.Act(cl.R.Context(), cl.Op, func(*state.State) (core.Wanted, error) {
		return core.Wanted{Question: authority.Question{Act: authority.Unmask}, Do: "erase_user", Subject: user, Says: "erase the name and traits of " + user,
			What: disclosure.Erased{User: user, Reason: x.Reason}, Reason: x.Reason}, nil
	})
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, api.UserErasure{User: user})
}

var requestID = regexp.MustCompile(`^r-[0-9a-f]{8}-[0-9a-z]+$`)

// getUsage adds up requests. Filtering them by a user's name is a look-up, as in the list of requests.
func (c *Service) getUsage(cl *core.Call) error {
	v, err := c.traffic.Usage(cl)
	if err == nil {
		err = c.recordLookUp(cl, cl.Query().Get("who"), v.Matched)
	}
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, &v.Figures)
}

// recordLookUp writes into the ledger that an operator has listed the requests of a user by name.
// The answer shows the pseudonym, so a list of customers, looked up one by one, would unmask them
// all: from the 20th name in an hour on, it returns an error unless that user was unmasked.
func (c *Service) recordLookUp(cl *core.Call, who string, v *api.RequestList) error {
	byKey := len(v.Callers) > 0 && !slices.ContainsFunc(v.Callers, func(k order.RequestCaller) bool { return k.Key != who })
	if who == "" || byKey || requestID.MatchString(who) && v.Total <= 1 {
		return nil
	}
	user, byName, _ := c.pseudonymOf(who) // without a key for pseudonyms, each look-up counts
	if !byName {
		return nil
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		earlier := s.Disclosures.LookUps(cl.Op.ID, now)
		if user != "" && slices.Contains(earlier, user) || s.Keys[who] != nil && len(v.Callers) == 0 {
			return nil, nil
		}
		if len(earlier) >= disclosure.FreeLookUps && !s.Disclosures.MaySee(cl.Op.ID, user, now) {
			p := api.NewProblem("limit_reached", fmt.Sprintf("You have reached the limit of %d lookups by user name per hour. To look up another user, first request access to that user's identity.", len(earlier)))
			p.Field, p.Hint = "who", "Request access, giving a reason: "+words.Unmask.With(words.Operands([]string{who})...).Command()
			return nil, p
		}
		return []core.Draft{{Kind: disclosure.TypeLookedUp, Body: disclosure.LookedUp{User: user}}}, nil
	})
	return err
}

package related

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/order"
)

// maxOrgBytes limits the name of an organization in an erasure.
const maxOrgBytes = 256

// recognizeUser returns a function that reports whether a name or a pseudonym in a record stands for a user.
func (c *Service) recognizeUser(pseudonym string) func(name string) bool {
	pseudonyms := c.Cfg.Pseudonyms
	return func(name string) bool {
		folded := correction.FoldUser(name)
		return folded == pseudonym || "~"+folded == pseudonym || pseudonyms != nil && pseudonyms.Of(folded) == pseudonym
	}
}

// draftErasure drafts the erasure of an end user, unless a legal hold protects the user's data.
func (c *Service) draftErasure(s *state.State, _ *state.Operator, b disclosure.Erased, _ time.Time) ([]core.Draft, error) {
	hold := s.FindLegalHoldOnUser(b.Org, b.User, c.recognizeUser(b.User))
	if err := state.RefuseUnderHold(hold, "the data of user "+b.NameUser()); err != nil {
		return nil, err
	}
	if b.Org != "" {
		err := core.Read(c.Core, func(*state.State) error {
			return c.registry.RequireProtocol(order.ErasureOrgProtocol, "An erasure for one organization")
		})
		if err != nil {
			return nil, err
		}
	}
	return []core.Draft{{Kind: disclosure.TypeErased, Body: b}}, nil
}

// eraseUser erases the name, the traits, the fingerprints and the transcripts of a user, and names the copies that remain.
func (c *Service) eraseUser(cl *core.Call, x api.NewUserErasure) (api.UserErasure, error) {
	erasure, err := c.checkErasure(cl, x)
	if err != nil {
		return api.UserErasure{}, err
	}
	err = c.Act(cl.R.Context(), cl.Op, func(*state.State) (core.Wanted, error) {
		return core.Wanted{
			Question: authority.Question{Act: authority.Unmask},
			Do:       "erase_user",
			Subject:  erasure.NameUser(),
			Says:     "erase the name, traits and transcripts of " + erasure.NameUser(),
			What:     erasure,
			Reason:   erasure.Reason,
		}, nil
	})
	pending, isPending := errors.AsType[*core.PendingError](err)
	if err != nil && !isPending {
		return api.UserErasure{}, err
	}
	if !isPending {
		c.RequestStore.AwaitErasure(cl.R.Context(), erasure.User)
	}
	remains := core.Read(c.Core, func(s *state.State) []api.RemainingCopy {
		return c.listRemainingCopies(s, cl.Op, erasure.Org, erasure.User)
	})
	if !isPending {
		return api.UserErasure{User: erasure.User, Org: erasure.Org, Remains: remains}, nil
	}
	for _, remaining := range remains {
		pending.Warnings = append(pending.Warnings, api.Warning{Code: "copy_remains", Detail: remaining.Detail})
	}
	return api.UserErasure{}, err
}

// checkErasure returns the entry for a request to erase a user, or why that request cannot be granted.
func (c *Service) checkErasure(cl *core.Call, x api.NewUserErasure) (erasure disclosure.Erased, err error) {
	erasure.User, _, err = c.pseudonymOf(x.User)
	if err != nil {
		return erasure, err
	}
	erasure.Org = strings.TrimSpace(x.Org)
	if erasure.Org == "" && x.Org != "" {
		return erasure, api.BadField("org", "The organization is blank. Name it, or leave it out.")
	}
	if err := cmp.Or(api.CheckLine("org", erasure.Org, maxOrgBytes), api.ReasonGiven(x.Reason), cl.StepUp("erase a user")); err != nil {
		return erasure, err
	}
	erasure.Reason = core.ReplaceUserInText(x.Reason, strings.TrimSpace(x.User), erasure.User)
	if erasure.Org != "" {
		return erasure, c.checkOrgOfUser(cl.R.Context(), erasure.Org, erasure.User)
	}
	return erasure, api.RequireConsent(c.FindNamesakes(cl.R.Context(), "org", []string{x.User}), x.Accept)
}

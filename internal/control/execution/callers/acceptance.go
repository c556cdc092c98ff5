package callers

import (
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// findAcceptance returns a copy of an organization's latest acceptance; nil if it has none.
func findAcceptance(s *state.State, org string) *api.TermsAcceptance {
	acceptance, ok := s.Plan.Accepted[org]
	if !ok {
		return nil
	}
	return &acceptance
}

// acceptTerms records that the organization of a caller's key accepts its current terms. Only a change of the plan lets
// an organization write another entry, so callers cannot fill the audit log.
func (c *Service) acceptTerms(cl *core.Call, body api.AcceptTerms) (api.TermsAcceptance, error) {
	key, ok := c.findCallerKey(cl.R.Header.Get("Authorization"))
	if !ok {
		return api.TermsAcceptance{}, reportInvalidKey()
	}
	draft := func(s *state.State, now time.Time) ([]core.Draft, error) {
		return draftAcceptance(s, s.Keys[key.ID], strings.TrimSpace(body.Version), now)
	}
	// Repeated and wrong requests stay off the command lock, which a stop needs.
	drafts, err := core.ReadPair(c.Core, func(s *state.State) ([]core.Draft, error) { return draft(s, c.Cfg.Now()) })
	if len(drafts) > 0 {
		_, err = c.Execute(cl.R.Context(), core.System, draft)
	}
	if err != nil {
		return api.TermsAcceptance{}, err
	}
	return core.Read(c.Core, func(s *state.State) api.TermsAcceptance { return s.Plan.Accepted[key.Org] }), nil
}

func reportInvalidKey() error {
	return api.NewProblem("unknown_caller",
		"The terms were not accepted, because the API key is missing, unknown, expired or revoked. Use a valid API key of your organization.")
}

// draftAcceptance returns the entry of an acceptance, or none if the organization has already accepted this version.
func draftAcceptance(s *state.State, key *state.KeyRecord, version string, now time.Time) ([]core.Draft, error) {
	current := core.Planned(s).TermsVersion(key.Org)
	switch {
	case !key.IsValid(now):
		return nil, reportInvalidKey()
	case current == "":
		return nil, api.NewProblem("no_plan", "There are no terms to accept, because the provider has not published any yet.")
	case version == "":
		return nil, api.BadField("version", "Give the version of the terms that you have read.")
	case version != current:
		return nil, api.NewProblem("terms_changed", fmt.Sprintf(
			"Version %s is outdated or unknown, so nothing was recorded. The current version of your terms is %s. Read it, and then accept that version.",
			words.QuoteInput(version), current))
	case s.Plan.Accepted[key.Org].Version == current:
		return nil, nil
	}
	accepted := entry.TermsAcceptedBody{Org: key.Org, Key: key.ID, Version: current, Plan: s.Plan.Version()}
	return []core.Draft{{Kind: entry.TypeTermsAccepted, Body: accepted}}, nil
}

// listOrgsWithKeys returns the organizations that have a valid API key, sorted.
func listOrgsWithKeys(keys *state.KeyIndex, now time.Time) []string {
	hasValidKey := func(org string) bool { return keys.AnyValid(state.KeyFilter{state.KeyOrg: {org}}, now) }
	return slicesx.SortUnique(slicesx.Filter(keys.ListValues(state.KeyOrg), hasValidKey))
}

func reportNoTerms() error {
	p := api.NewProblem("no_plan", "There are no terms, because no plan has been applied.")
	core.Suggest(p, words.FirstPlan())
	return p
}

func (c *Service) listCustomerTerms(*core.Call) (api.CustomerTermsList, error) {
	list := api.CustomerTermsList{Customers: []api.CustomerTerms{}}
	var current *plan.Plan
	orgs := listOrgsWithKeys(c.KeyIndex(), c.Cfg.Now())
	c.View(func(s *state.State) {
		current = core.Planned(s)
		for _, org := range orgs {
			c.YieldReadLock()
			list.Customers = append(list.Customers, api.CustomerTerms{Org: org, Accepted: findAcceptance(s, org)})
		}
	})
	if current == nil {
		return api.CustomerTermsList{}, reportNoTerms()
	}
	for i := range list.Customers {
		customer := &list.Customers[i]
		customer.Version = current.TermsVersion(customer.Org)
		switch {
		case customer.Accepted == nil:
			customer.State = api.TermsNotAccepted
		case customer.Accepted.Version == customer.Version:
			customer.State = api.TermsAccepted
		default:
			customer.State = api.TermsOutdated
		}
	}
	return list, nil
}

// getCustomerTerms refuses an organization that Andon does not know, because a mistyped name would get the standard terms.
func (c *Service) getCustomerTerms(cl *core.Call) (api.CorrectionPolicy, error) {
	org := cl.Query().Get("org")
	err := core.Read(c.Core, func(s *state.State) error {
		p := core.Planned(s)
		if p == nil {
			return reportNoTerms()
		}
		isPlanned := p.TermsOf(org) != nil || len(p.DependantsOf(nil, []string{org})) > 0
		if org == "" || isPlanned || s.KeyIndex.AnyValid(state.KeyFilter{state.KeyOrg: {org}}, c.Cfg.Now()) {
			return nil
		}
		return api.NewProblem("not_found", "The organization "+words.QuoteInput(org)+
			" has no valid API key, and the plan has no terms for it. Check its name, or omit it to get the standard terms.")
	})
	if err != nil {
		return api.CorrectionPolicy{}, err
	}
	return c.describeTerms(org)
}

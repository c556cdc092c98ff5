package failovers

import (
	"slices"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// This file has the rules for a provider at which gateways have several accounts. All callers hold mu.

// sharesFailures reports whether a model's failure must be expected at another model's upstream too. That holds for
// another account at the same provider, unless the failure belongs to the account.
func (c *Service) sharesFailures(s *state.State, model, other string) bool {
	names := c.registry.ModelNamesLocked()
	own := names.Models[model].Upstream
	theirs := names.Models[other].Upstream
	if names.FindAccount(own) == names.FindAccount(theirs) {
		return true
	}
	return c.isAtProviderOf(own, other) && !c.isAccountFailing(s, model)
}

// isAtProviderOf reports whether a model is at an upstream, or at another account of its provider.
func (c *Service) isAtProviderOf(upstream, model string) bool {
	names := c.registry.ModelNamesLocked()
	return names.FindProvider(names.Models[model].Upstream) == names.FindProvider(upstream)
}

// isAccountFailing reports whether a model fails because of its account. A model without an outage is judged by the
// outages of its upstream, because a failover of the upstream moves it too.
func (c *Service) isAccountFailing(s *state.State, model string) bool {
	records := []outage.Record{s.Outages[model]}
	if !records[0].IsOpen() {
		records = s.ListOutagesAt(c.registry.ModelNamesLocked().Models[model].Upstream)
	}
	return slices.ContainsFunc(records, func(record outage.Record) bool {
		if now := c.MeasureOutage(record); now.Error != "" {
			return now.BelongsToAccount()
		}
		return record.Figures.BelongsToAccount() // A single other error makes the current figures name none.
	})
}

// SurveyProvider is SurveyUpstream for the upstream together with the other accounts at its provider, whose outages
// are the same problem. The result has the name that outage.Began.NameProblem returns.
func (c *Service) SurveyProvider(s *state.State, op *state.Operator, upstream string) *Upstream {
	names := c.registry.ModelNamesLocked()
	provider := names.FindProvider(upstream)
	accounts := names.ListUpstreamsAt(provider)
	if len(accounts) == 1 {
		return c.SurveyUpstream(s, op, upstream)
	}
	all := &Upstream{Name: provider}
	for _, name := range accounts {
		all.addAccount(c.SurveyUpstream(s, op, name))
	}
	slices.SortStableFunc(all.Outages, func(a, b outage.Record) int { return a.Figures.From.Compare(b.Figures.From) })
	return all
}

func (u *Upstream) addAccount(account *Upstream) {
	u.accounts = append(u.accounts, account)
	u.Outages = append(u.Outages, account.Outages...)
	u.Failing = append(u.Failing, account.Failing...)
	u.Rescued = append(u.Rescued, account.Rescued...)
	u.Moved = append(u.Moved, account.Moved...)
	u.Served = append(u.Served, account.Served...)
	u.Idle = append(u.Idle, account.Idle...)
	u.Back = append(u.Back, account.Back...)
	u.isTesting = u.isTesting || account.isTesting
}

// selectPartToMove returns the part of a result of SurveyProvider that one command should move, together with an
// upstream's failing models. That is the upstream alone, unless several accounts fail.
func (u *Upstream) selectPartToMove(upstream string) *Upstream {
	own := slicesx.Find(u.accounts, func(account *Upstream) bool { return account.Name == upstream })
	failing := slicesx.Count(u.accounts, func(account *Upstream) bool { return len(account.Failing) > 0 })
	if own == nil || failing > 1 {
		return u
	}
	return own
}

// Describe names the provider, as in "provider east". If it has several accounts, it names those that have one of
// these models, or else all of them.
func (u *Upstream) Describe(models ...string) string {
	if u.accounts == nil {
		return "provider " + u.Name
	}
	named := slicesx.Filter(u.accounts, func(account *Upstream) bool { return slicesx.Overlap(account.listModels(), models) })
	if len(named) == 0 {
		named = u.accounts
	}
	if len(named) == 1 {
		return named[0].Describe()
	}
	return "the provider of the accounts " + words.And(slicesx.Map(named, func(account *Upstream) string { return account.Name }))
}

func (u *Upstream) listModels() []string { return slices.Concat(u.ListAffected(), u.Served, u.Idle) }

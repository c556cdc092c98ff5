package related

import (
	"context"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	namesakeTime = time.Second // for which a command waits for the gateways; a silent one must not delay a block
	maxNamesakes = 5           // users and organizations that the findings name
)

// FindNamesakes returns a finding for each of some users that several organizations have, as far as their API keys and
// the gateways' records show. The users are names or pseudonyms. The caller must not hold mu.
func (c *Service) FindNamesakes(ctx context.Context, field string, users []string) (findings []api.Warning) {
	pseudonyms := make([]string, len(users))
	for i, user := range users {
		pseudonyms[i] = c.identifyUser(user)
	}
	orgs := c.listOrgsOfUsers(ctx, pseudonyms)
	for i, user := range users {
		shared := slices.Sorted(slices.Values(orgs[pseudonyms[i]]))
		if len(shared) < 2 || len(findings) == maxNamesakes {
			continue
		}
		detail := words.Plural(int64(len(shared)), "organization") + " have a user " + strconv.Quote(api.Short(user)) + ": " +
			words.Few(shared, maxNamesakes) + ". These may be different people, so name the one that you mean, as with --org " + shared[0] + "."
		findings = append(findings, api.Warning{Code: api.MistakeSharedUser, Field: field, Detail: detail})
	}
	return findings
}

// listOrgsOfUsers returns the organizations in which the API keys or the gateways' records have each of some pseudonyms.
func (c *Service) listOrgsOfUsers(ctx context.Context, pseudonyms []string) map[string][]string {
	orgs := c.listOrgsOfKeys(pseudonyms)
	w := &search{Service: c, ctx: ctx, within: namesakeTime}
	err := ask(w, order.SubjectName, order.NameAsk{Users: pseudonyms}, func(a *order.Name) string {
		for user, known := range a.OrgsByUser {
			orgs[user] = slicesx.AppendUnique(orgs[user], known...)
		}
		return ""
	})
	if err != nil {
		c.Log.Warn("cannot ask the gateways which organizations have a user", "error", err)
	}
	return orgs
}

// checkOrgOfUser refuses an organization that looks mistyped: it has never had an API key, and only others have the user.
func (c *Service) checkOrgOfUser(ctx context.Context, org, pseudonym string) error {
	if core.Read(c.Core, func(s *state.State) bool { return s.KeyIndex.Has(state.KeyOrg, org) }) {
		return nil
	}
	orgs := c.listOrgsOfUsers(ctx, []string{pseudonym})[pseudonym]
	hasKeys := core.Read(c.Core, func(s *state.State) bool { return len(s.Keys) > 0 && !s.ListIssuers().MayGive(state.KeyOrg, org) })
	if !hasKeys || len(orgs) == 0 || slices.Contains(orgs, org) {
		return nil
	}
	slices.Sort(orgs)
	return api.BadField("org", "Nothing was erased, because Andon knows no organization "+strconv.Quote(api.Short(org))+". It knows this user in "+words.Few(orgs, maxNamesakes)+".")
}

// identifyUser returns a user's pseudonym. If gateways use another key, it returns the name, which they also accept.
func (c *Service) identifyUser(user string) string {
	pseudonym, _, err := c.pseudonymOf(user)
	if err != nil {
		return user
	}
	return pseudonym
}

// listOrgsOfKeys returns the organizations whose valid API keys belong to each of some users.
func (c *Service) listOrgsOfKeys(users []string) map[string][]string {
	isAsked := map[string]bool{}
	for _, user := range users {
		isAsked[user] = true
	}
	orgs := map[string][]string{}
	c.View(func(s *state.State) {
		pseudonyms := c.registry.Pseudonyms()
		for _, key := range s.Keys {
			if key.User == "" || key.Org == "" || !key.RevokedAt.IsZero() {
				continue
			}
			user := key.User
			if pseudonyms != nil {
				user = correction.PseudonymOf(user, pseudonyms.Of)
			}
			if isAsked[user] {
				orgs[user] = slicesx.AppendUnique(orgs[user], key.Org)
			}
		}
	})
	return orgs
}

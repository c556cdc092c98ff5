package traffic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// buildChangeFilter returns the filter for the requests that got a change.
func (c *Service) buildChangeFilter(id string) (*order.ChangeFilter, error) {
	return core.ReadPair(c.Core, func(s *state.State) (*order.ChangeFilter, error) {
		t := s.Changes.Find(id)
		if t == nil {
			return nil, core.BadQuery("change", fmt.Sprintf("There is no change %q of a system prompt or a model version. To list the changes, run: %s",
				api.Short(id), words.Command("changes")))
		}
		return t.BuildFilter(s.ListRollbacks(t.ID)), nil
	})
}

// CountAffected counts the requests, users and customers that got a changed prompt or version.
func (c *Service) CountAffected(ctx context.Context, id string) (api.ChangeReach, error) {
	filter, err := c.buildChangeFilter(id)
	if err != nil {
		return api.ChangeReach{}, err
	}
	filter.Count = true
	ask := &order.RequestsAsk{Change: filter, Limit: 1, BudgetMS: evidenceBudgetMS}
	var reach api.ChangeReach
	var groups []order.ChangeGroup
	reach.Missing, err = c.readRecords(ctx, recordQuery{ask: ask}, func(a *order.Requests) {
		reach.Requests += a.Total
		reach.Lost += a.Lost
		reach.UpperBound = reach.UpperBound || a.Change.Uncertain > 0
		reach.Truncated = reach.Truncated || a.Change.Truncated
		groups = append(groups, a.Change.Groups...)
	})
	addGroups(&reach, groups)
	return reach, err
}

// addGroups counts each user once, however many gateways and models have served that user.
func addGroups(reach *api.ChangeReach, groups []order.ChangeGroup) {
	var seen order.SeenPeriod
	orgs := map[string]api.AffectedOrg{}
	users := map[[2]string]bool{}
	for _, group := range groups {
		org := orgs[group.Org]
		org.Org = group.Org
		org.Requests += group.Requests
		before := len(users)
		for _, user := range group.Users {
			users[[2]string{group.Org, user}] = true
		}
		org.Users += int64(len(users) - before)
		orgs[group.Org] = org
		seen.Include(group.Seen)
		reach.Models = slicesx.AppendUnique(reach.Models, group.Model)
	}
	for _, org := range orgs {
		reach.Orgs = append(reach.Orgs, org)
		if org.Org != "" {
			reach.Customers++
		}
	}
	slices.Sort(reach.Models)
	slices.SortFunc(reach.Orgs, func(a, b api.AffectedOrg) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Org, b.Org))
	})
	reach.Users = int64(len(users))
	reach.First = seen.First
	reach.Last = seen.Last
}

// ServesEarlierVersion reports whether a model serves its earlier version again without a pin.
func (c *Service) ServesEarlierVersion(ctx context.Context, t change.Trace) bool {
	findNewest := func(ask order.RequestsAsk) *order.RecordedRequest {
		ask.Model = t.Model
		ask.Answered = true
		ask.Limit = 2
		if c.UsesClickHouse() { // Earlier months would cost time, and their gaps do not matter.
			ask.Since = t.At.Add(-time.Hour)
		}
		page, err := c.list(ctx, recordQuery{ask: &ask, isBrief: true})
		if err != nil || len(page.Missing) > 0 || len(page.Requests) == 0 {
			return nil
		}
		return &page.Requests[0]
	}
	changed := findNewest(order.RequestsAsk{Version: t.Version.To})
	if changed == nil || c.Cfg.Now().Sub(changed.At) < change.SettleTime {
		return false
	}
	newest := findNewest(order.RequestsAsk{Outcomes: []string{order.OutcomeServed}})
	if newest == nil || !newest.At.After(changed.At) {
		return false
	}
	if t.Version.Source == "configuration" {
		return newest.Version == t.Version.From
	}
	return newest.ServedVersion == t.Version.From && newest.Version == changed.Version // Otherwise the caller chose the version.
}

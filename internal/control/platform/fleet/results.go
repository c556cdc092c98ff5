package fleet

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/lib/words"
	"andon/order"
)

// This file shows what callers got, from the sums in Dependencies.Results.

// ListWaiting returns the requests that have made no progress for a long time, at all live gateways. The caller holds mu.
func (c *Service) ListWaiting() (rows []sums.Row) {
	for _, p := range c.registry.Live() {
		for _, w := range p.Waiting {
			if w.Org == order.EvalOrg { // Andon's own requests are not those of callers.
				continue
			}
			row := sums.Row{At: p.Seen, Count: w.Count, Entry: w.Model, Caller: sums.Caller{Org: w.Org, Key: w.Key},
				Result:   outcomes.Waiting,
				Streamed: w.Streamed}
			row.Route.API = w.Route
			row.Lane = outcomes.Lane(w.Lane)
			if w.HasContent {
				row.Pause = time.Duration(w.Seconds) * time.Second
			} else {
				row.Wait = time.Duration(w.Seconds) * time.Second
			}
			row.Move = outcomes.Move{From: w.MovedFrom, To: w.Model, By: w.MovedBy}
			rows = append(rows, row)
		}
	}
	return rows
}

// listOutagesFor returns a gateway's models that have an outage. One caller's
// rejections are no reason to give up on a stream.
func listOutagesFor(s *state.State, b *order.Beat) (models []string) {
	for model, record := range s.Outages {
		if record.IsOpen() && !record.Figures.IsOneCallersRejection && slices.Contains(b.Models, model) {
			models = append(models, model)
		}
	}
	slices.Sort(models)
	return models
}

func viewCounts(counts sums.Counts) api.Outcomes {
	return api.Outcomes{Served: counts.Served, Failed: counts.Failed, Refused: counts.Refused}
}

// viewRecentRequests returns what all callers got. The caller holds mu.
func (c *Service) viewRecentRequests() *api.RecentRequests {
	counts := c.above.Results.CountRecent()
	v := &api.RecentRequests{Outcomes: viewCounts(counts), Declined: counts.Declined, Spend: counts.Spend}
	for _, u := range c.above.Results.ListUnlisted() {
		_, hasBeenAdded, _ := c.registry.ModelNamesLocked().Find(u.Name)
		if !hasBeenAdded {
			v.Unlisted = append(v.Unlisted, api.UnlistedModel{Name: u.Name, Requests: u.Requests, Orgs: u.Orgs, LastAt: u.LastAt})
		}
	}
	return v
}

// viewRoutes returns the routes that a model's callers use.
func (c *Service) viewRoutes(model string) (routes []api.ModelRoute) {
	for _, use := range c.above.Results.ListUsedRoutes(model) {
		routes = append(routes, api.ModelRoute{API: use.API, TokenLimit: use.TokenLimit, UsedAt: use.UsedAt.UTC()})
	}
	return routes
}

// JudgeFailover returns what the requests of a failover got. After a backup was restored, an earlier failover may have
// had the same ID, so older results do not count.
func (c *Service) JudgeFailover(r *state.Record) sums.Moved {
	return c.above.Results.JudgeMoved(sums.ByFailover(r.ID), r.AppliedAt.Add(-time.Second))
}

// addOutcomes adds the results of an enforced failover to its view. The caller holds mu.
func (c *Service) addOutcomes(v *api.Correction, r *state.Record) {
	if !r.IsFailover() || !r.Status(c.EarliestNow()).Enforced() {
		return
	}
	moved := c.JudgeFailover(r)
	v.Outcomes = new(viewCounts(moved.Recent))
	isUsed := v.Hits != nil && v.Hits.Calls > 0
	switch {
	case moved.IsFailing:
		v.OutcomesSay = fmt.Sprintf("%d of the latest %d requests succeeded on %s",
			moved.Latest.Served, moved.Latest.Total(), moved.Fallback)
	case moved.IsUndecided:
		v.OutcomesSay = "Only one caller's requests have failed on " + moved.Fallback + ", and no other caller has a result yet"
	case moved.Recent.Total() > 0:
		v.OutcomesSay = DescribeSuccesses(&moved)
	case isUsed || !moved.LastAt.IsZero():
		v.OutcomesSay = "None of its requests has finished in the last five minutes"
	default:
		v.OutcomesSay = "No request has used it yet"
	}
}

// DescribeSuccesses returns a clause such as "28 of 28 requests succeeded on chat-small".
func DescribeSuccesses(moved *sums.Moved) string {
	total := moved.Recent.Total()
	return fmt.Sprintf("%s of %s %s succeeded on %s", words.Number(moved.Recent.Served), words.Number(total), words.Metric(total, "requests"), moved.Fallback)
}

// addFallbackDoubt adds a doubt if the fallback of a failover does not serve its requests. The verdict is pending while
// that is undecided. The caller holds mu.
func (c *Service) addFallbackDoubt(s *state.State, found *Findings, r *state.Record) {
	if !r.IsFailover() || !r.Status(c.EarliestNow()).Enforced() {
		return
	}
	moved := c.JudgeFailover(r)
	if moved.IsUndecided {
		found.MarkPending()
	}
	if !moved.IsFailing {
		return
	}
	step := c.above.Outages.SuggestAfterFailedFailover(s, r)
	text := "The fallback " + moved.DescribeFailure() + ". " + endSentence(words.Capital(step.Says))
	found.Add(api.DoubtFallbackFailing, text, step.Action)
}

package ratings

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/quality"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// This file finds the request of each rating.

const (
	// A rating whose request is in no gateway's memory gets one more search, which also reads files and ClickHouse.
	// By then, a request that was still running has its record too.
	retryAfter = 15 * time.Second
	maxWaiting = 20_000

	// The status says so if Andon has dropped at least this many of the recent ratings, and most of them.
	manyDropped = 50
)

// sent is a rating as it has arrived.
type sent struct {
	Request string
	From    quality.Sender
	IsBad   bool
	At      time.Time
	Caller  caller
}

// caller is who has sent a rating to a gateway.
type caller struct {
	Org, Key, User string
	IsSet          bool // Without it, the rating can be about anybody's request.
}

func newComplaint(request string, at time.Time) sent {
	return sent{Request: request, From: quality.Sender{Name: mark.ReportName}, IsBad: true, At: at}
}

// mayRate reports whether a response is the caller's own.
func (c caller) mayRate(r *order.RecordedRequest) bool {
	wasAnswered := r.Outcome != order.OutcomeRefused && r.Outcome != order.OutcomeFailed && r.Hook == "" && !order.ReservedOrg(r.Org)
	return wasAnswered && (!c.IsSet || r.Org == c.Org && r.Key == c.Key && (c.User == "" || r.User == c.User))
}

// matchRatings stores the ratings whose requests it finds. The others wait, unless this is their last try.
func (j *job) matchRatings(ctx context.Context, all []sent, isLastTry bool) error {
	for batch := range slices.Chunk(all, order.MaxRecordedRequests/2) { // Several requests can have the same provider's ID.
		found, hasGaps, err := j.traffic.FindByIDs(ctx, slicesx.Map(batch, func(x sent) string { return x.Request }), isLastTry)
		if err != nil {
			return err
		}
		isIgnored := core.Read(j.Core, j.listIgnored)
		now := j.Cfg.Now()
		j.change(func(s *stored) {
			for _, x := range batch {
				at := slices.IndexFunc(found[x.Request], x.Caller.mayRate)
				switch {
				case at >= 0 && isIgnored(found[x.Request][at], x.Caller.IsSet):
				case at >= 0 && s.Table.Rate(found[x.Request][at], x.From, x.IsBad, x.At, now):
					s.Outcomes[0].Matched++
				case at < 0 && !isLastTry && len(s.Waiting) < maxWaiting:
					s.Waiting = append(s.Waiting, x)
				default:
					s.Outcomes[0].Dropped++
					if hasGaps && len(found[x.Request]) == 0 {
						s.Table.NoteUnmatched(quality.Caller{Org: x.Caller.Org, Key: x.Caller.Key}, x.From, x.At)
					}
				}
			}
		})
		j.hasNews = true
	}
	return nil
}

// listIgnored returns a function that reports whether a request's user is erased, or is blocked and has rated it.
func (j *job) listIgnored(s *state.State) func(r *order.RecordedRequest, isFromCaller bool) bool {
	erased := order.IndexErasedUsers(s.Disclosures.Erasures())
	blocks := slicesx.Filter(j.Unended(s), func(r *state.Record) bool { return r.BlocksUsers() && r.Status(j.EarliestNow()).Enforced() })
	blocked := map[order.OrgUser]bool{}
	for _, r := range blocks {
		for _, user := range r.Scope.Users {
			for _, org := range r.Scope.Orgs {
				blocked[order.OrgUser{Org: org, User: order.ParsePseudonym(user)}] = true
			}
			if len(r.Scope.Orgs) == 0 {
				blocked[order.OrgUser{User: order.ParsePseudonym(user)}] = true
			}
		}
	}
	return func(r *order.RecordedRequest, isFromCaller bool) bool {
		user := order.ParsePseudonym(r.User)
		isBlocked := blocked[order.OrgUser{Org: r.Org, User: user}] || blocked[order.OrgUser{User: user}]
		return user != 0 && (isFromCaller && isBlocked || erased.Covers(r.Org, r.User, r.At))
	}
}

// retryWaiting gives the ratings that have waited long enough their last try.
func (j *job) retryWaiting(ctx context.Context) error {
	const maxAtOnce = 2000 // Each search may take a second.
	now := j.Cfg.Now()
	due := 0
	for due < min(len(j.stored.Waiting), maxAtOnce) && now.Sub(j.stored.Waiting[due].At).Abs() >= retryAfter {
		due++
	}
	if due > 0 && now.Sub(j.retriedAt).Abs() >= retryAfter {
		j.retriedAt = now
		if err := j.matchRatings(ctx, slices.Clone(j.stored.Waiting[:due]), true); err != nil {
			return err
		}
		j.change(func(s *stored) { s.Waiting = slices.Delete(s.Waiting, 0, due) })
	}
	text := ""
	if recent := j.stored.sumOutcomes(); recent.Dropped >= manyDropped && recent.Dropped > recent.Matched {
		text = "most recent ratings were dropped, because Andon found no such request of their sender. " +
			"Check that applications rate with the API key that made the request, and that gateways keep their records"
	}
	j.SetFault("unmatched ratings", text)
	return nil
}

func (s *stored) sumOutcomes() tally {
	return tally{Matched: s.Outcomes[0].Matched + s.Outcomes[1].Matched, Dropped: s.Outcomes[0].Dropped + s.Outcomes[1].Dropped}
}

func (s *stored) erase(erased order.ErasedUsers) {
	s.Table.Erase(erased)
	s.Waiting = slices.DeleteFunc(s.Waiting, func(x sent) bool { return erased.Covers(x.Caller.Org, x.Caller.User, x.At) })
}

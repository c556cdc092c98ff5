package afteractions

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/ops"
)

func (c *Service) listRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListAfterActions, c.listAfterActions),
	}
}

const (
	// aloneAfter is when the review of a stop without an incident begins to wait. Until then the stop has
	// two other dates, and may still get an incident.
	aloneAfter = 3 * 24 * time.Hour

	// listedFor is how long a list is used again while the ledger stays the same. Making it reads every
	// recent incident, and what enters or leaves it by time alone does so after days.
	listedFor = time.Minute
)

// listing is a sorted list of reviews, for a reader who sees all. It is read-only.
type listing struct {
	size uint64 // of the ledger
	at   time.Time
	rows []listed
}

// listed is a row of a listing. It has only its subject's ID, or it would keep weeks of history in memory.
type listed struct {
	id          string
	isSeenByAll bool
	row         *api.AfterActionRow
}

func (l listed) seenBy(s *state.State, reader incident.Reader) bool {
	if l.isSeenByAll {
		return true
	}
	x, ok := subjectOf(s, l.id)
	return ok && x.seenBy(s, reader)
}

// listings has the last list of all reviews, and of those that wait.
type listings struct{ all, waiting atomic.Pointer[listing] }

func (l *listings) of(s *state.State, waiting bool, now time.Time) []listed {
	kept := &l.all
	if waiting {
		kept = &l.waiting
	}
	last := kept.Load()
	if last == nil || last.size != s.Size || now.Sub(last.at).Abs() >= listedFor {
		last = &listing{s.Size, now, listReviews(s, waiting, now)}
		kept.Store(last)
	}
	return last.rows
}

func listReviews(s *state.State, waiting bool, now time.Time) (all []listed) {
	newest := s.Last
	begun := s.AfterActions.All()
	if waiting {
		newest = now.Add(-aloneAfter)
		begun = s.AfterActions.Unfinished()
	}
	for _, x := range candidates(s, begun, newest, now) {
		if waiting && x.contained().IsZero() && !s.AfterActions.Has(x.id) {
			continue
		}
		v := x.row(s, now)
		if waiting && (!v.Due.IsZero() || late(v.DisclosureDue, now)) || !waiting && (len(v.Reasons) > 0 || s.AfterActions.Has(x.id)) {
			all = append(all, listed{id: x.id, isSeenByAll: !x.isNeedToKnow(s), row: new(v)})
		}
	}
	rank := func(v *api.AfterActionRow) int {
		return slices.Index([]bool{!v.Due.IsZero(), v.CompletedAt.IsZero(), true}, true)
	}
	slices.SortStableFunc(all, func(a, b listed) int {
		return cmp.Or(rank(a.row)-rank(b.row), a.row.Due.Compare(b.row.Due), b.row.CompletedAt.Compare(a.row.CompletedAt))
	})
	return all
}

func (c *Service) listAfterActions(cl *core.Call) (api.AfterActionList, error) {
	limit := cl.Query().Number("limit", 100)
	list := api.AfterActionList{}
	c.View(func(s *state.State) {
		now := c.EarliestNow()
		reader := s.ReaderOf(cl.Op)
		for _, x := range c.listings.of(s, cl.Query().Get("waiting") == "true", now) {
			if !x.seenBy(s, reader) {
				continue
			}
			list.Total++
			if list.Total <= limit {
				v := *x.row
				v.Late = late(v.Due, now)
				list.Reviews = append(list.Reviews, v)
			}
		}
	})
	for i := range list.Reviews {
		if v := &list.Reviews[i]; v.State == afteraction.Complete { // what has changed depends on what the reader may see
			f, err := c.facts(cl.R.Context(), cl.Op, v.ID, false)
			if err != nil {
				return api.AfterActionList{}, err
			}
			v.HasChanged = f.HasChanged()
		}
	}
	return list, nil
}

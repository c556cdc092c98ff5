package overview

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/stoprows"
)

// entriesPerLock is how many corrections a summary assesses before it lets a waiting command run.
const entriesPerLock = 25

// summarize returns the most important corrections that have not ended, and sums up the others. It needs the verdict
// of each one, but builds the whole view only of those that it returns.
func (c *Service) summarize(op *state.Operator, limit int) ([]api.Correction, *api.CorrectionSummary) {
	ids, summary := stoprows.Summarize(c.listEntries(op), limit)
	views := make([]api.Correction, 0, len(ids))
	for _, id := range ids {
		c.Update(func(s *state.State) {
			views = append(views, c.fleet.ViewWith(s, op, s.Correction(id), c.fleet.Tally(s, c.Cfg.Now())))
		})
	}
	return views, &summary
}

// listEntries assesses the corrections that have not ended, oldest first.
func (c *Service) listEntries(op *state.Operator) []stoprows.Entry {
	return core.Read(c.Core, func(s *state.State) []stoprows.Entry {
		now := c.EarliestNow()
		unended := c.Unended(s)
		entries := make([]stoprows.Entry, 0, len(unended))
		for i := range unended {
			if i%entriesPerLock == 0 {
				c.YieldReadLock()
			}
			r := s.Correction(unended[i].ID)
			status := r.Status(now)
			if status.Ended() {
				continue
			}
			entry := stoprows.Entry{ID: r.ID, Assessment: c.fleet.AssessFor(s, op, r), StopsModels: stoprows.StopsModels(&r.Correction)}
			entry.IsBudget = r.IsBudget() && !status.Scheduled()
			for _, id := range r.Held {
				part := s.Correction(id)
				if part != nil && stoprows.Includes(&r.Correction, status, &part.Correction, part.Status(now)) {
					entry.Copies = append(entry.Copies, id)
				}
			}
			entries = append(entries, entry)
		}
		return entries
	})
}

package state

import (
	"slices"

	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// FindLastApplied returns the entry that created the correction, or that last brought it back after it had ended.
func (r *Record) FindLastApplied() (entry uint64) {
	hasEnded := false
	for i, change := range r.History {
		switch {
		case i == 0, hasEnded && change.Action == "restored":
			entry = change.Entry
			hasEnded = false
		case change.Action == "lifted", change.Action == "expired":
			hasEnded = true
		}
	}
	return entry
}

// HasCaused reports whether a request to a partner was made for the stop since it was last applied. request may be nil.
func (r *Record) HasCaused(request *incident.PartnerRequest) bool {
	return request != nil && request.Correction == r.ID && request.Applied == r.FindLastApplied()
}

// FindIncidentOf returns the incident that a correction belongs to after any merges, or nil.
func (s *State) FindIncidentOf(correctionID string) *incident.Incident {
	return s.Book().Root(s.Book().IncidentOf(correctionID))
}

// ListPartnerTasks returns the tasks in a stop's incident that ask a partner about one of some models, oldest first.
// These are the stop's own tasks, and the open ones of other stops, such as one that it has replaced.
func (s *State) ListPartnerTasks(r *Record, partner string, models []string) []incident.HeldTask {
	in := s.FindIncidentOf(r.ID)
	if in == nil {
		return nil
	}
	return slicesx.Filter(s.Book().ListPartnerTasks(in.ID), func(t incident.HeldTask) bool {
		isRelevant := t.Request.Partner == partner && slicesx.Overlap(t.Request.Models, models)
		return isRelevant && (r.HasCaused(t.Request) || t.Status == incident.TaskOpen)
	})
}

// ListModelsWithoutTask returns those of a partner's models for which a stop has not opened a task.
func (s *State) ListModelsWithoutTask(r *Record, partner string, models []string) []string {
	tasks := s.ListPartnerTasks(r, partner, models)
	return slicesx.Filter(models, func(model string) bool {
		return !slices.ContainsFunc(tasks, func(t incident.HeldTask) bool {
			return r.HasCaused(t.Request) && slices.Contains(t.Request.Models, model)
		})
	})
}

// ListPartnerRequests returns the notices that ask a partner to apply a stop, including withdrawn drafts, oldest first.
func (s *State) ListPartnerRequests(r *Record, partner string) []*notice.Notice {
	all := s.Notices.Of(r.ID) // from before the stop had an incident
	if in := s.FindIncidentOf(r.ID); in != nil {
		for _, member := range s.Book().Family(in.ID) {
			all = append(all, s.Notices.Of(member.ID)...)
		}
	}
	requests := slicesx.Filter(all, func(n *notice.Notice) bool { return r.HasCaused(n.Request) && n.Request.Partner == partner })
	slices.SortFunc(requests, func(a, b *notice.Notice) int { return Number(a.ID, "n-") - Number(b.ID, "n-") })
	return requests
}

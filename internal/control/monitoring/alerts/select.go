package alerts

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
)

// wants reports whether a destination gets an alert of one of its events. A webhook gets all of them. People are not
// told again of a problem that has only grown, nor of the end of one that they have never heard of.
func (c *Service) wants(e *destination, q *queued) bool {
	data := &q.what.Data
	switch {
	case e.Kind == api.AlertWebhook:
		return true
	case data.Over:
		return e.open.mayHave(data.Key)
	case q.onlyGrowth && e.open.has(data.Key):
		return false
	case e.Kind == api.AlertPagerDuty:
		return c.isWorthAPage(e, q)
	}
	return true
}

func (c *Service) isWorthAPage(e *destination, q *queued) bool {
	data := &q.what.Data
	wakesSomeone := data.Page != nil && data.Page.Wakes // The plan can make a minor case urgent.
	if !q.canEnd || incident.Sev3.Worse(data.Severity) && !wakesSomeone {
		return false
	}
	if q.event != alertevent.Case || !slices.Contains(e.Events, alertevent.Page) {
		return true
	}
	// Where a roster has someone to page, the page replaces the alert about its case.
	return core.Read(c.Core, func(s *state.State) bool { return len(ListDuties(s, q.what.Timestamp)) == 0 })
}

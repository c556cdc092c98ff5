package alerts

import (
	"cmp"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/words"
)

// describeSubject tells people what the incident, hold or filing of an alert is about. It runs before each attempt, so
// that an alert that had to wait reveals nothing about an incident that has been marked meanwhile.
func (c *Service) describeSubject(e *destination, q *queued) {
	a := q.source
	if a == nil || e.Kind == api.AlertWebhook {
		return
	}
	c.View(func(s *state.State) {
		q.isMarked = q.isMarked || s.MarkAlerts([]state.Alert{*a})[0].Marked
		switch {
		case q.isMarked:
		case a.Event == alertevent.Access:
			q.remark = q.batch.describe(s)
		case a.Filing != "":
			q.remark = describeFiling(s, a.Filing, e.Details)
		case a.Hold != nil:
			q.remark = describeHold(s, a.Hold, e.Details)
		case a.Event == alertevent.Incident && e.Details:
			if in := s.Book().Root(cmp.Or(a.Key, a.About)); in != nil {
				q.headline = q.what.Data.Says + " Title: " + words.EscapeLine(in.Title)
			}
		}
	})
}

// describeFiling names a filing's incident, unless that is marked. The law is a detail, because it reveals the harm.
func describeFiling(s *state.State, id string, withDetails bool) string {
	f := s.Filings.Find(id)
	incidentID := s.Filings.IncidentOf(id)
	if f == nil || s.IsMarked(incidentID) {
		return ""
	}
	text := "It is the " + f.Report + " report"
	if in := s.Book().Root(incidentID); in != nil {
		text += " on incident " + in.ID
	}
	if withDetails {
		text += " under " + filing.NameLaw(f.Regime.Name)
	}
	return text + "."
}

// describeHold returns the deadline of a held request, and with details the rule that it matched. It never has the
// request's text.
func describeHold(s *state.State, hold *entry.HoldAlertBody, withDetails bool) string {
	var rule, deadline string
	if r := s.Correction(hold.Correction); r != nil && withDetails {
		rule = "Rule: " + cmp.Or(hold.Rules, state.CorrectionWords(&r.Correction)) + "."
	}
	if !hold.Until.IsZero() {
		deadline = "The request is refused unless someone allows it by " + hold.Until.UTC().Format("15:04:05 UTC") + "."
	}
	return words.Join(" ", rule, deadline)
}

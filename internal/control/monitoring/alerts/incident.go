package alerts

import (
	"slices"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
)

// This file chooses what a chat or a pager hears about an incident.

// nameIncidentKey returns the key of the alerts about an incident.
func nameIncidentKey(incidentID string) string { return alertevent.Incident + ":" + incidentID }

// reconcileIncident returns the message about an incident's last transition, or nil if the destination needs none.
func (c *Service) reconcileIncident(e *destination, q queued) *queued {
	data := &q.what.Data
	p := &comparison{id: data.Key, told: e.open.Problems[data.Key]}
	alert := state.Alert{Over: true, Text: "Incident " + q.incidentID + " no longer exists."} // A restored backup can lack it.
	isKnown := false
	c.View(func(s *state.State) {
		in := s.Book().Incident(q.incidentID)
		if in == nil {
			return
		}
		isPast := in.Status == incident.StatusResolved && in.NeedsAlert() && !p.told.isLive() && !q.isRecent
		isKnown = isPast || in.LastTransition.Seq == p.told.Entry && in.Status != incident.StatusClosed
		p.told.Entry = in.LastTransition.Seq
		alert = s.MarkAlerts([]state.Alert{s.DescribeIncident(in, in.LastTransition)})[0]
		data.Severity = in.Severity
	})
	if isKnown || !alert.Over && !slices.Contains(e.Events, alertevent.Incident) {
		return nil
	}
	q.setAlert(&alert)
	data.Link = c.LinkTo(&alert, p.told.Entry)
	c.describeSubject(e, &q)
	switch {
	case alert.Over && e.isPager():
		return e.attachProblem(e.open.resolvePages(p, q), p.id, toldProblem{})
	case alert.Over && p.told.isLive():
		return e.attachProblem(&q, p.id, toldProblem{})
	case alert.Over:
		return e.attachProblem(nil, p.id, toldProblem{})
	case e.isPager():
		return c.choosePage(e, q, p.told)
	}
	p.told.State = triage.ProblemOpen
	return e.attachProblem(&q, p.id, p.told)
}

// adoptIncidents converts what releases 0.5 and 0.6 have stored about incidents, so that none alerts again, and their
// pages keep their keys. Release 0.5 did not tell a new destination of earlier incidents, and an upgrade must not either.
func (e *destination) adoptIncidents(s *state.State) {
	for _, id := range e.open.listOpenSubjects(s) {
		in := s.Book().Incident(id)
		key := nameIncidentKey(id)
		told := e.open.Problems[key]
		switch {
		case in == nil, told.Entry > 0:
			continue
		case told.isLive(): // A pager of release 0.6 lacks only the entry.
		case slices.Contains(e.open.Keys, key):
			told = toldProblem{State: triage.ProblemOpen, Severity: in.Severity, Incident: in.ID, Keys: []string{key}}
		case e.open.Address == "":
			told.State = triage.ProblemOver
		default:
			continue
		}
		told.Entry = min(in.LastTransition.Seq, e.read-1)
		e.open.recordProblem(key, told)
		e.open.Keys = slices.DeleteFunc(e.open.Keys, func(other string) bool { return other == key })
	}
}

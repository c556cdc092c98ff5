package state

import (
	"slices"
	"strings"

	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/ledger"
)

// Alerts about what waits for operators. They leave the company, so they have no titles and no
// names of customers. Exercises send none: nobody outside of them is asked.

// alertIncident alerts about severe incidents and new triage cases, and ends these alerts.
func alertIncident(s *State, e ledger.Entry, b incident.Event) []Alert {
	out := alertsOf(s.Triage().CaseMessages(s.Book(), metaOf(e), b, s.NameOf(e.Actor)))
	for _, id := range b.Names().Incidents {
		if in := s.Book().Incident(id); in != nil && in.Kind != incident.Exercise {
			out = append(out, incidentAlerts(s, e, in)...)
		}
	}
	return out
}

// incidentAlerts is the part of alertIncident for one incident that an entry names.
func incidentAlerts(s *State, e ledger.Entry, in *incident.Incident) []Alert {
	severe := in.Severity == incident.Sev1 || in.Severity == incident.Sev2
	over := in.Status == incident.StatusClosed || in.MergedInto != ""
	switch {
	case severe && !over && slices.Contains([]string{"incident.opened", "incident.severity", "incident.reopened", "incident.split"}, e.Type):
		text := string(in.Severity) + " incident " + in.ID
		if cause := triage.Cause(s.Book(), in.Cases...); cause != "" && e.Type == "incident.opened" {
			text += " (" + cause + ")"
		} else if models := in.Subject.Models; in.Marking == nil && len(models) > 0 {
			text += " about " + strings.Join(models[:min(len(models), 3)], ", ")
		}
		text += map[string]string{"incident.opened": " was opened", "incident.severity": " was set to this severity", "incident.reopened": " was reopened", "incident.split": " was split"}[e.Type]
		if e.Actor != System {
			text += " by " + s.DoneBy(e)
		}
		return []Alert{{Event: alertevent.Incident, Key: in.ID, Text: text + "."}}
	case e.Type == "incident.severity":
		return []Alert{{Event: alertevent.Incident, Key: in.ID, Text: "Incident " + in.ID + " is now " + string(in.Severity) + ".", Over: true}}
	case over && (e.Type == "incident.closed" || e.Type == "incident.merged"):
		return []Alert{{Event: alertevent.Incident, Key: in.ID, Text: "Incident " + in.ID + " was closed or merged by " + s.DoneBy(e) + ".", Over: true}}
	}
	return nil
}

// alertDecision alerts about a decision that has to be made, until it is.
func alertDecision(s *State, _ ledger.Entry, b incident.DecisionEvent) []Alert {
	id, _ := b.Of()
	d := s.Decision.All.Get(id)
	if s.exercises(d.Incident) {
		return nil
	}
	if made, ok := b.(*incident.DecisionMadeBody); ok {
		return []Alert{{Event: alertevent.Decision, Text: "Decision " + id + " was made by " + s.NameOf(made.By) + ".", Key: id, Over: true}}
	}
	text := "Decision " + id
	if d.Incident != "" {
		text += " for incident " + d.Incident
	}
	text += " must be made" + formatDeadline(d.Deadline) + "."
	return []Alert{{Event: alertevent.Decision, Text: text, Key: id}}
}

func (s *State) exercises(id string) bool {
	in := s.Book().Incident(id)
	return in != nil && in.Kind == incident.Exercise
}

// alertAsked alerts about a request for approval.
func alertAsked(s *State, e ledger.Entry, b entry.AskedBody) []Alert {
	if d := s.Decision.All.Get(b.Subject); d != nil && s.exercises(d.Incident) || s.isAboutExerciseFiling(b.ID) {
		return nil
	}
	return []Alert{{Event: alertevent.Approval, Key: b.ID, Text: "Operator " + s.NameOf(e.Actor) + " asks to " + s.AsksTo(&b) + ". Request " + b.ID + " needs approval from " + entry.OthersOf(b.Takes.Approvals, b.Takes.Approvers) + formatDeadline(b.Until) + "."}}
}

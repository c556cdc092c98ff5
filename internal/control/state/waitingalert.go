package state

import (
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
	transition := incident.Transition{Meta: metaOf(e), Type: e.Type}
	if e.Type == new(incident.Merged).Type() {
		transition.Type = incident.TransitionClosed
	}
	switch {
	case in.NeedsAlert() && transitionPhrases[transition.Type] != "",
		transition.Type == incident.TransitionSeverity,
		transition.Type == incident.TransitionClosed && in.Status == incident.StatusClosed:
		return []Alert{s.DescribeIncident(in, transition)}
	}
	return nil
}

// transitionPhrases end the alert about an incident that needs one.
var transitionPhrases = map[string]string{
	incident.TransitionOpened:   " was opened",
	incident.TransitionSplit:    " was split",
	incident.TransitionSeverity: " was set to this severity",
	incident.TransitionReopened: " was reopened",
}

// DescribeIncident returns the alert about an incident after a transition, or the end of that alert if the incident
// needs none now.
func (s *State) DescribeIncident(in *incident.Incident, transition incident.Transition) Alert {
	alert := Alert{Event: alertevent.Incident, Key: in.ID, Over: !in.NeedsAlert()}
	author := s.DoneBy(ledger.Entry{Seq: transition.Seq, Actor: transition.Actor})
	switch {
	case transition.Type == incident.TransitionClosed:
		alert.Text = "Incident " + in.ID + " was closed or merged by " + author + "."
	case alert.Over:
		alert.Text = "Incident " + in.ID + " is now " + string(in.Severity) + "."
	case transition.Actor == System:
		alert.Text = describeSevere(s, in, transition) + "."
	default:
		alert.Text = describeSevere(s, in, transition) + " by " + author + "."
	}
	return alert
}

// describeSevere says what a severe incident is about, and what has happened to it.
func describeSevere(s *State, in *incident.Incident, transition incident.Transition) string {
	text := string(in.Severity) + " incident " + in.ID
	cause := triage.Cause(s.Book(), in.Cases...)
	models := in.Subject.Models
	switch {
	case cause != "" && transition.Type == incident.TransitionOpened:
		text += " (" + cause + ")"
	case in.Marking == nil && len(models) > 0:
		text += " about " + strings.Join(models[:min(len(models), 3)], ", ")
	}
	return text + transitionPhrases[transition.Type]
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

package state

import (
	"slices"
	"strings"

	"andon/control/entry"
	"andon/incident"
	"andon/ledger"
	"andon/triage"
	"andon/trigger"
)

// Alerts about what waits for operators. They leave the company, so they have no titles and no
// names of customers. Exercises send none: nobody outside of them is asked.

// alertIncident alerts about severe incidents and new triage cases, and ends these alerts.
func alertIncident(s *State, e ledger.Entry, b incident.Event) []Alert {
	out := caseAlerts(s, e, b)
	if x, ok := b.(*incident.Opened); ok {
		for _, id := range x.Cases {
			if !triage.NeverAlerts(s.Book(), s.Book().Case(id)) {
				out = append(out, Alert{Event: AlertCase, Key: id, Text: id + " became part of " + x.Incident, Over: true})
			}
		}
	}
	for _, id := range b.Names().Incidents {
		if in := s.Book().Incident(id); in != nil && in.Kind != incident.Exercise {
			out = append(out, incidentAlerts(s, e, in)...)
		}
	}
	return out
}

// caseAlerts is the part of alertIncident for the triage case that an entry is about.
func caseAlerts(s *State, e ledger.Entry, b incident.Event) []Alert {
	id, said, opensSevere := b.Names().Case, incident.Severity(""), false
	switch x := b.(type) {
	case *incident.SignalReceived:
		// A trigger's case becomes an incident at once, which has its own alert if it is severe.
		id, said, opensSevere = x.Case, x.Severity, x.SignalSpec.Type == trigger.SignalFired && !incident.Sev2.Worse(x.Severity)
	case *incident.SignalRepeated:
		id, said = s.Book().Signal(x.Signal).Case, x.Severity
	}
	k := s.Book().Case(id)
	if k == nil || k.Exercise || s.Triage().Muted(e.Seq) {
		return nil
	}
	switch e.Type {
	case "triage.assessed", "triage.closed", "triage.joined":
		if triage.NeverAlerts(s.Book(), k) {
			return nil
		}
		return []Alert{{Event: AlertCase, Key: k.ID, Text: k.ID + " was looked at by " + s.NameOf(e.Actor), Over: true}}
	case "signal.received", "signal.repeated", "triage.opened", "triage.reopened":
		switch in, worse := s.Book().Root(k.Incident), slices.Contains(k.Worse, e.Seq); {
		case worse && in != nil && said.Worse(in.Severity):
			return []Alert{{Event: AlertIncident, Key: in.ID, Text: string(in.Severity) + " incident " + in.ID + " has a report of " + string(said) + " and has to be looked at"}}
		case worse && in == nil && !opensSevere:
			return []Alert{{Event: AlertCase, Key: k.ID, Text: "triage case " + k.ID + " has a worse report and has to be looked at, " + string(said)}}
		case !worse && !opensSevere && (k.Entries[0] == e.Seq || e.Type == "triage.reopened"):
			text := "triage case " + k.ID + " has to be looked at"
			if k.Severity != "" {
				text += ", " + string(k.Severity) + " by its report"
			}
			return []Alert{{Event: AlertCase, Key: k.ID, Text: triage.WithCause(s.Book(), k.ID, text)}}
		}
	}
	return nil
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
		return []Alert{{Event: AlertIncident, Key: in.ID, Text: text + ", by " + s.NameOf(e.Actor)}}
	case e.Type == "incident.severity":
		return []Alert{{Event: AlertIncident, Key: in.ID, Text: in.ID + " is " + string(in.Severity) + " now", Over: true}}
	case over && (e.Type == "incident.closed" || e.Type == "incident.merged"):
		return []Alert{{Event: AlertIncident, Key: in.ID, Text: in.ID + " was closed or merged by " + s.NameOf(e.Actor), Over: true}}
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
		return []Alert{{Event: AlertDecision, Text: id + " was decided by " + s.NameOf(made.By), Key: id, Over: true}}
	}
	text := id + " has to be decided" + until(d.Deadline)
	if d.Incident != "" {
		text += ", for " + d.Incident
	}
	return []Alert{{Event: AlertDecision, Text: text, Key: id}}
}

func (s *State) exercises(id string) bool {
	in := s.Book().Incident(id)
	return in != nil && in.Kind == incident.Exercise
}

// alertAsked alerts about a request for approval.
func alertAsked(s *State, e ledger.Entry, b entry.AskedBody) []Alert {
	if d := s.Decision.All.Get(b.Subject); d != nil && s.exercises(d.Incident) {
		return nil
	}
	return []Alert{{Event: AlertApproval, Key: b.ID, Text: b.ID + " needs the approval of " + othersOf(b.Takes.Approvals, b.Takes.Approvers) + until(b.Until) + ": " + s.NameOf(e.Actor) + " asks to " + s.AsksTo(&b)}}
}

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
func alertIncident(s *State, e ledger.Entry, b incident.Event) (out []Alert) {
	n := b.Names()
	add := func(event, id, text string, over bool) {
		out = append(out, Alert{Event: event, Text: text, Key: id, Over: over})
	}
	var said incident.Severity // by the signal
	switch x := b.(type) {
	case *incident.SignalReceived:
		n.Case, said = x.Case, x.Severity
	case *incident.SignalRepeated:
		n.Case, said = s.Book().Signal(x.Signal).Case, x.Severity
	}
	if k := s.Book().Case(n.Case); k != nil && !k.Exercise && !s.Triage().Muted(e.Seq) {
		switch e.Type {
		case "signal.received", "signal.repeated", "triage.opened", "triage.reopened":
			// A trigger's case becomes an incident at once, which has its own alert if it is severe.
			x, fired := b.(*incident.SignalReceived)
			severe := fired && x.SignalSpec.Type == trigger.SignalFired && !incident.Sev2.Worse(x.Severity)
			if slices.Contains(k.Worse, e.Seq) {
				if in := s.Book().Root(k.Incident); in == nil && !severe {
					add(AlertCase, k.ID, "triage case "+k.ID+" has a worse report and has to be looked at, "+string(said), false)
				} else if in != nil && said.Worse(in.Severity) {
					add(AlertIncident, in.ID, string(in.Severity)+" incident "+in.ID+" has a report of "+string(said)+" and has to be looked at", false)
				}
			} else if (k.Entries[0] == e.Seq || e.Type == "triage.reopened") && !severe {
				text := "triage case " + k.ID + " has to be looked at"
				if k.Severity != "" {
					text += ", " + string(k.Severity) + " by its report"
				}
				add(AlertCase, k.ID, triage.WithCause(s.Book(), k.ID, text), false)
			}
		case "triage.assessed", "triage.closed", "triage.joined":
			add(AlertCase, k.ID, k.ID+" was looked at by "+s.NameOf(e.Actor), true)
		}
	}
	if x, ok := b.(*incident.Opened); ok {
		for _, id := range x.Cases {
			add(AlertCase, id, id+" became part of "+x.Incident, true)
		}
	}
	for _, id := range n.Incidents {
		in := s.Book().Incident(id)
		if in == nil || in.Kind == incident.Exercise {
			continue
		}
		severe := in.Severity == incident.Sev1 || in.Severity == incident.Sev2
		over := in.Status == incident.StatusClosed || in.MergedInto != ""
		switch e.Type {
		case "incident.opened", "incident.severity", "incident.reopened", "incident.split":
			if severe && !over {
				text := string(in.Severity) + " incident " + id
				if cause := triage.Cause(s.Book(), in.Cases...); cause != "" && e.Type == "incident.opened" {
					text += " (" + cause + ")"
				} else if models := in.Subject.Models; in.Marking == nil && len(models) > 0 {
					text += " about " + strings.Join(models[:min(len(models), 3)], ", ")
				}
				add(AlertIncident, id, text+", by "+s.NameOf(e.Actor), false)
			} else if e.Type == "incident.severity" {
				add(AlertIncident, id, id+" is "+string(in.Severity)+" now", true)
			}
		case "incident.closed", "incident.merged":
			if over {
				add(AlertIncident, id, id+" was closed or merged by "+s.NameOf(e.Actor), true)
			}
		}
	}
	return out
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

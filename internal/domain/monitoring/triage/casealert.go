package triage

import (
	"slices"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/trigger"
)

// CaseMessages returns the alerts about cases that an event of a signal, a case or an incident causes. actor is the
// name of the event's author.
func (s *State) CaseMessages(b *incident.Book, m incident.Meta, e incident.Event, actor string) []Message {
	out := s.listMessagesForCase(b, m, e, actor)
	if x, ok := e.(*incident.Opened); ok && !opensUnattended(m, x) {
		for _, id := range x.Cases {
			if !NeverAlerts(b, b.Case(id)) {
				out = append(out, Message{
					Event: EventCase,
					Key:   id,
					Text:  "Case " + id + " became part of incident " + x.Incident + ".",
					Over:  true,
				})
			}
		}
	}
	return out
}

// opensUnattended reports whether an incident opens without an operator and without its own alert. The alerts about
// its cases then stay open until an operator acts in the incident, or the incident ends.
func opensUnattended(m incident.Meta, x *incident.Opened) bool {
	return !m.ByOperator() && x.Severity != incident.Sev1 && x.Severity != incident.Sev2
}

// isTriageEvent reports whether an event means that its case was triaged, which ends the case's alert.
func isTriageEvent(e incident.Event) bool {
	return slices.Contains([]string{"triage.assessed", "triage.closed", "triage.joined"}, e.Type())
}

// listMessagesForCase returns the alerts about the one case that an event refers to.
func (s *State) listMessagesForCase(b *incident.Book, m incident.Meta, e incident.Event, actor string) []Message {
	id := e.Names().Case
	reported := incident.Severity("")
	opensSevere := false
	switch x := e.(type) {
	case *incident.SignalReceived:
		// A trigger's case becomes an incident at once, and a severe incident has its own alert.
		id = x.Case
		reported = x.Severity
		opensSevere = x.SignalSpec.Type == trigger.SignalFired && !incident.Sev2.Worse(x.Severity)
	case *incident.SignalRepeated:
		id = b.Signal(x.Signal).Case
		reported = x.Severity
	}
	k := b.Case(id)
	if k == nil || k.Exercise || s.Muted(m.Seq) {
		return nil
	}
	if m.Actor == "control" && e.Type() == "triage.closed" && isAboutEval(k) {
		return []Message{{Event: EventCase, Key: k.ID, Text: "Case " + k.ID + " was closed, because " + endPhrases[EndFixed] + ".", Over: true}}
	}
	if m.Actor == "control" && (e.Type() == "triage.closed" || e.Type() == "triage.reopened") {
		return nil // The entries of the outage itself alert about its end and about a relapse.
	}
	if isTriageEvent(e) {
		if NeverAlerts(b, k) || paged.Value(&s.lateVerdicts, m.Seq) {
			return nil
		}
		return []Message{{Event: EventCase, Key: k.ID, Text: "Case " + k.ID + " was triaged by " + actor + ".", Over: true}}
	}
	switch e.Type() {
	case "signal.received", "signal.repeated", "triage.opened", "triage.reopened":
		in := b.Root(k.Incident)
		worse := slices.Contains(k.Worse, m.Seq)
		switch {
		case worse && in != nil && reported.Worse(in.Severity):
			text := string(in.Severity) + " incident " + in.ID + " has received a more severe signal (" +
				string(reported) + ") and needs attention."
			return []Message{{Event: EventIncident, Key: in.ID, Text: text}}
		case worse && in == nil && !opensSevere:
			text := "Case " + k.ID + " needs triage because its reported severity rose to " + string(reported) + "."
			return []Message{{Event: EventCase, Key: k.ID, Text: text}}
		case paged.Value(&s.renewals, m.Seq):
			return []Message{{Event: EventCase, Key: k.ID, Text: "Case " + k.ID + " needs triage again, because there is a new finding."}}
		case !worse && !opensSevere && (k.Entries[0] == m.Seq || e.Type() == "triage.reopened"):
			text := "Case " + k.ID + " needs triage"
			if k.Severity != "" {
				text += " (reported as " + string(k.Severity) + ")"
			}
			return []Message{{Event: EventCase, Key: k.ID, Text: WithCause(b, k.ID, text) + "."}}
		}
	}
	return nil
}

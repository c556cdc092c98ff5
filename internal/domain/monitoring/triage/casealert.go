package triage

import (
	"slices"

	"andon/internal/domain/monitoring/incident"
	"andon/trigger"
)

// CaseMessages returns the messages that an event about a signal, a case or an incident causes about triage cases.
// actor is the name of its author.
func (s *State) CaseMessages(b *incident.Book, m incident.Meta, e incident.Event, actor string) []Message {
	out := s.caseMessage(b, m, e, actor)
	if x, ok := e.(*incident.Opened); ok && !opensUnseen(m, x) {
		for _, id := range x.Cases {
			if !NeverAlerts(b, b.Case(id)) {
				out = append(out, Message{Event: EventCase, Key: id, Text: "Case " + id + " became part of incident " + x.Incident + ".", Over: true})
			}
		}
	}
	return out
}

// opensUnseen reports whether an incident opens without an operator and without an alert of its own. The alerts
// about its cases then stay open until an operator acts in it, or it ends.
func opensUnseen(m incident.Meta, x *incident.Opened) bool {
	return !m.ByOperator() && x.Severity != incident.Sev1 && x.Severity != incident.Sev2
}

// looksAt reports whether an event ends the alert about its case.
func looksAt(e incident.Event) bool {
	return slices.Contains([]string{"triage.assessed", "triage.closed", "triage.joined"}, e.Type())
}

// caseMessage is the part of CaseMessages for the case that an event is about.
func (s *State) caseMessage(b *incident.Book, m incident.Meta, e incident.Event, actor string) []Message {
	id, said, opensSevere := e.Names().Case, incident.Severity(""), false
	switch x := e.(type) {
	case *incident.SignalReceived:
		// A trigger's case becomes an incident at once, which has its own alert if it is severe.
		id, said, opensSevere = x.Case, x.Severity, x.SignalSpec.Type == trigger.SignalFired && !incident.Sev2.Worse(x.Severity)
	case *incident.SignalRepeated:
		id, said = b.Signal(x.Signal).Case, x.Severity
	}
	k := b.Case(id)
	if k == nil || k.Exercise || s.Muted(m.Seq) {
		return nil
	}
	if looksAt(e) {
		if NeverAlerts(b, k) {
			return nil
		}
		return []Message{{Event: EventCase, Key: k.ID, Text: "Case " + k.ID + " was triaged by " + actor + ".", Over: true}}
	}
	switch e.Type() {
	case "signal.received", "signal.repeated", "triage.opened", "triage.reopened":
		switch in, worse := b.Root(k.Incident), slices.Contains(k.Worse, m.Seq); {
		case worse && in != nil && said.Worse(in.Severity):
			return []Message{{Event: EventIncident, Key: in.ID, Text: string(in.Severity) + " incident " + in.ID + " has received a more severe signal (" + string(said) + ") and needs attention."}}
		case worse && in == nil && !opensSevere:
			return []Message{{Event: EventCase, Key: k.ID, Text: "Case " + k.ID + " needs triage because its reported severity rose to " + string(said) + "."}}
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

package triage

import (
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/signaltype"
)

// Cause says which trigger opened the first of the cases and for what kind of caller, such as "trigger
// key-hits-filters fired for an API key". The text is safe to send outside the company. For an outage, it is the
// headline. It is "" for any other case, or if the case or its incident has a marking.
func Cause(b *incident.Book, cases ...string) string {
	if len(cases) == 0 {
		return ""
	}
	k := b.Case(cases[0])
	// A sender can claim any source, so a case that an operator opened never counts as a trigger's.
	if k == nil || k.Marking != nil || len(k.Signals) == 0 || (incident.Meta{Actor: k.OpenedBy}).ByOperator() {
		return ""
	}
	signal := b.Signal(k.Signals[0])
	if in := b.Root(k.Incident); in != nil && in.Marking != nil {
		return ""
	}
	if signal.Type == signaltype.UpstreamFailing && defaultcase.IsCopy(signal.By, signal.Dedup) || defaultcase.IsAboutRefusals(signal.By, signal.Type, signal.Dedup) {
		return signal.Title
	}
	name := Kind{Source: signal.Source}.Trigger()
	if name == "" {
		return ""
	}
	text := "trigger " + name + " fired"
	who := &signal.Subject
	switch {
	case len(who.Keys) > 0:
		return text + " for an API key"
	case len(who.Users) > 0:
		return text + " for a user"
	case len(who.Orgs) > 0:
		return text + " for an organization"
	case len(who.Models) == 1:
		return text + " for " + who.Models[0]
	}
	return text
}

// WithCause adds the Cause of a case to a message about it.
func WithCause(b *incident.Book, caseID, text string) string {
	if cause := Cause(b, caseID); cause != "" {
		return text + " (" + cause + ")"
	}
	return text
}

// NeverAlerts reports whether a case has had no alert that could be ended. That is true for an exercise, and for a
// case that a trigger opened together with a severe incident, which has its own alert.
func NeverAlerts(b *incident.Book, k *incident.Case) bool {
	if k.Exercise || len(k.Signals) == 0 {
		return k.Exercise
	}
	signal := b.Signal(k.Signals[0])
	byTrigger := !(incident.Meta{Actor: k.OpenedBy}).ByOperator() && Kind{Source: signal.Source}.Trigger() != ""
	return byTrigger && k.Incident != "" && len(k.Worse) == 0 && !incident.Sev2.Worse(signal.Severity)
}

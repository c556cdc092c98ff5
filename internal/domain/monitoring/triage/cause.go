package triage

import "andon/internal/domain/monitoring/incident"

// Cause says which trigger opened the first of the cases and for what kind of caller, in words that
// may leave the company: "trigger key-hits-filters fired for a key". It is "" if no trigger did, and if
// the case or its incident is marked.
func Cause(b *incident.Book, cases ...string) string {
	if len(cases) == 0 {
		return ""
	}
	k := b.Case(cases[0])
	if k == nil || k.Marking != nil || len(k.Signals) == 0 || (incident.Meta{Actor: k.OpenedBy}).ByOperator() { // senders choose their source freely
		return ""
	}
	x := b.Signal(k.Signals[0])
	name := Kind{Source: x.Source}.Trigger()
	if in := b.Root(k.Incident); name == "" || in != nil && in.Marking != nil {
		return ""
	}
	text := "trigger " + name + " fired"
	switch who := &x.Subject; {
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

// NeverAlerts reports whether a case has had no alert that could be ended: it is of an exercise, or a trigger has
// opened it with a severe incident, which has an alert of its own.
func NeverAlerts(b *incident.Book, k *incident.Case) bool {
	if k.Exercise || len(k.Signals) == 0 {
		return k.Exercise
	}
	x := b.Signal(k.Signals[0])
	byTrigger := !(incident.Meta{Actor: k.OpenedBy}).ByOperator() && Kind{Source: x.Source}.Trigger() != ""
	return byTrigger && k.Incident != "" && len(k.Worse) == 0 && !incident.Sev2.Worse(x.Severity)
}

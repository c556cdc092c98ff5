package triage

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/trigger"
)

// minRecurrenceInterval is the minimum time between two alerts that a case has recurred. It does not apply if an
// operator has acted since the first alert.
const minRecurrenceInterval = 10 * time.Minute

// recurrence tracks whether a case in an incident has recurred, which means that its trigger fired again or that
// signals arrived after a pause.
type recurrence struct {
	firingPending bool      // The signal of a firing has arrived, but the firing's own entry has not.
	firedAt       time.Time // firedAt is when the trigger last reached its threshold.
	since         time.Time // since is when the case recurred. An alert or an operator's action resets it.
	resumed       bool      // The case recurred within an ongoing firing.
	burstEnded    bool      // The end of a burst in the signal log was recorded, and no alert has followed.
	actedAt       time.Time // actedAt is when an operator last acted.
	alertedAt     time.Time // alertedAt is the time of the last alert about a recurrence.
	alertEntry    uint64    // alertEntry is the number of that alert's ledger entry.
}

// Fired updates the cases of an incident after a trigger has fired for it. reached is when the firing's last signal
// was observed.
func (s *State) Fired(b *incident.Book, trigger, incidentID string, reached time.Time) {
	for _, in := range b.Family(b.Root(incidentID).ID) {
		for _, id := range in.Cases {
			cs := paged.Get(&s.cases, id)
			if cs == nil || !cs.recurrence.firingPending || cs.kinds[0].Trigger() != trigger {
				continue
			}
			// A late firing may be older than the previous one.
			if r := &cs.recurrence; reached.After(r.firedAt) {
				if !r.firedAt.IsZero() {
					// The firing's signal arrived before its containment was applied, so that time is used.
					r.since = cs.lastReceived
					r.resumed = false
				}
				r.firedAt = reached
			}
			cs.recurrence.firingPending = false
		}
	}
}

// Updated handles an update to an ongoing firing. The firing's case recurs if its subject is no longer restricted.
func (s *State) Updated(b *incident.Book, u trigger.Updated, at time.Time) {
	if !u.Resumed() {
		return
	}
	for _, in := range b.Family(b.Root(u.Incident).ID) {
		for _, id := range in.Cases {
			if cs := paged.Get(&s.cases, id); cs != nil && !cs.recurrence.firedAt.IsZero() && cs.kinds[0].Trigger() == u.Trigger {
				cs.recurrence.since = at
				cs.recurrence.resumed = true
				cs.lastReceived = at
			}
		}
	}
}

// detectRecurrence checks whether a signal makes its case recur. Call it before the signal is added to the caseState.
// repeated means that the signal was received before.
func (cs *caseState) detectRecurrence(b *incident.Book, k *incident.Case, signal *incident.Signal, repeated bool, m incident.Meta) {
	if findFiringTrigger(signal) != "" {
		cs.recurrence.firingPending = true
		return
	}
	in := b.Root(k.Incident)
	if in == nil || repeated {
		return
	}
	otherOngoing := slices.ContainsFunc(k.Signals, func(id string) bool {
		return id != signal.ID && isOngoing(b.Signal(id).EndedAt, m.At)
	})
	paused := m.At.Sub(cs.lastReceived) >= quietAfter && (cs.logged == 0 || cs.recurrence.burstEnded)
	resolved, _ := in.Time("resolved_at")
	afterResolution := in.Status == incident.StatusResolved && signal.ObservedAt.After(resolved.Value) &&
		!in.MovedBefore(cs.recurrence.alertEntry)
	if !otherOngoing || paused || afterResolution {
		cs.recurrence.since = m.At
	}
}

// findFiringTrigger returns the name of the trigger whose firing created a signal, or "" for any other signal. It
// ignores signals from operators, because a sender can claim any source.
func findFiringTrigger(signal *incident.Signal) string {
	if (incident.Meta{Actor: signal.By}).ByOperator() {
		return ""
	}
	return Kind{Source: signal.Source}.Trigger()
}

// isRecurrenceDue reports whether an alert that a case has recurred is due now.
func (cs *caseState) isRecurrenceDue(situation *Situation, k *incident.Case, tally *Tally) bool {
	r := &cs.recurrence
	in := situation.Book.Root(k.Incident)
	since := r.since
	if r.burstEnded && tally.Signals > cs.logged && tally.Last.After(r.actedAt) {
		since = tally.Last
	}
	alertedRecently := r.actedAt.Before(r.alertedAt) && situation.Now.Sub(r.alertedAt) < minRecurrenceInterval
	if in == nil || since.IsZero() || len(k.Signals) == 0 || alertedRecently {
		return false
	}
	if in.Status.Contained() || situation.Restricted == nil {
		return true
	}
	last := situation.Book.Signal(k.Signals[len(k.Signals)-1])
	return !situation.Restricted(in, &last.Subject, since)
}

// Again describes the last recurrence that caused an alert since an incident's status was last set. It returns "" if
// there was none.
func (s *State) Again(b *incident.Book, in *incident.Incident) string {
	if relapse := in.FindRelapse(); relapse != nil {
		return "a matching request was served at " + relapse.ServedAt.UTC().Format("2006-01-02 15:04 UTC") + ", after the containment"
	}
	var last *caseState
	for _, x := range b.Family(in.ID) {
		for _, id := range x.Cases {
			if cs := paged.Get(&s.cases, id); cs != nil && in.MovedBefore(cs.recurrence.alertEntry) &&
				(last == nil || cs.recurrence.alertEntry > last.recurrence.alertEntry) {
				last = cs
			}
		}
	}
	if last == nil {
		return ""
	}
	at := last.recurrence.alertedAt.UTC().Format("2006-01-02 15:04 UTC")
	if k := b.Case(last.id); len(k.Signals) > 0 && (k.Marking == nil || k.Incident == in.ID && in.Marking != nil) {
		if name := findFiringTrigger(b.Signal(k.Signals[0])); name != "" && last.recurrence.resumed {
			return "trigger " + name + " reached its threshold again at " + at
		} else if name != "" {
			return "trigger " + name + " fired again at " + at
		}
	}
	return "case " + last.id + " started receiving signals again at " + at
}

// Covers reports whether a correction certainly applies to all requests of a subject. The correction must either name
// the subject, or stop what the subject uses.
func Covers(c *correction.Correction, who *incident.Subject) bool {
	const compared = correction.DimOrgs | correction.DimUsers | correction.DimKeys | correction.DimSessions | correction.DimIPs
	scope := &c.Scope
	named := c.Kind == correction.Stop
	if c.Action() == correction.ActionAllowOnly || c.Except != nil || c.Share > 0 && c.Share < 1 || scope.When != "" ||
		scope.Has(correction.CallerDims&^compared) {
		return false
	}
	callers := len(who.Users)+len(who.Keys)+len(who.Sessions)+len(who.Networks) > 0
	for _, d := range []struct {
		scope, subject []string
		names          bool
	}{
		{scope.Models, who.Models, !callers},
		{scope.Orgs, who.Orgs, !callers || c.Kind == correction.Access},
		{scope.Users, who.Users, true},
		{scope.Keys, who.Keys, true},
		{scope.Sessions, who.Sessions, true},
		{scope.IPs, who.Networks, true},
	} {
		if len(d.scope) == 0 {
			continue
		}
		if len(d.subject) == 0 ||
			slices.ContainsFunc(d.subject, func(v string) bool { return !slices.Contains(d.scope, v) }) {
			return false
		}
		named = named || d.names
	}
	return named
}

package triage

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/trigger"
)

// againPause is the least time between two messages that a case has begun again, unless an operator has acted
// between them.
const againPause = 10 * time.Minute

// recurrence is what is known about a case of an incident that begins again: its trigger fires anew, or signals
// come after a pause.
type recurrence struct {
	firing  bool      // its trigger has sent the signal of a firing that is not recorded yet
	firedAt time.Time // when its trigger's last firing was reached
	since   time.Time // when it began again, until people are told or an operator acts
	resumed bool      // that was within a firing
	rested  bool      // the end of a burst in the signal log is recorded, and no message since
	actedAt time.Time // when an operator last acted
	toldAt  time.Time // when people were last told that it began again
	entry   uint64    // and in which entry
}

// Fired follows a firing of a trigger for an incident. reached is when its last signal was observed.
func (s *State) Fired(b *incident.Book, trigger, incidentID string, reached time.Time) {
	for _, in := range b.Family(b.Root(incidentID).ID) {
		for _, id := range in.Cases {
			w := paged.Get(&s.cases, id)
			if w == nil || !w.again.firing || w.kinds[0].Trigger() != trigger {
				continue
			}
			if r := &w.again; reached.After(r.firedAt) { // a late firing may be from before the last one
				if !r.firedAt.IsZero() {
					r.since, r.resumed = w.changed, false // when its signal came, which is before its containment
				}
				r.firedAt = reached
			}
			w.again.firing = false
		}
	}
}

// Updated follows a firing that goes on: its case begins again if its subject is no longer restricted.
func (s *State) Updated(b *incident.Book, u trigger.Updated, at time.Time) {
	if !u.Resumed() {
		return
	}
	for _, in := range b.Family(b.Root(u.Incident).ID) {
		for _, id := range in.Cases {
			if w := paged.Get(&s.cases, id); w != nil && !w.again.firedAt.IsZero() && w.kinds[0].Trigger() == u.Trigger {
				w.again.since, w.again.resumed, w.changed = at, true, at
			}
		}
	}
}

// resumes follows a signal of a case, before the watch takes it in. repeated: it was received before.
func (w *watch) resumes(b *incident.Book, k *incident.Case, x *incident.Signal, repeated bool, m incident.Meta) {
	if firedBy(x) != "" {
		w.again.firing = true
		return
	}
	in := b.Root(k.Incident)
	if in == nil || repeated {
		return
	}
	goesOn := slices.ContainsFunc(k.Signals, func(id string) bool {
		end := b.Signal(id).EndedAt
		return id != x.ID && (end.IsZero() || end.After(m.At))
	})
	paused := m.At.Sub(w.changed) >= quietAfter && (w.logged == 0 || w.again.rested)
	resolved, _ := in.Time("resolved_at")
	refutes := in.Status == incident.StatusResolved && x.ObservedAt.After(resolved.Value) && !in.MovedBefore(w.again.entry)
	if !goesOn || paused || refutes {
		w.again.since = m.At
	}
}

// firedBy returns the trigger whose firing a signal is; "" if it is none. Senders choose their source freely.
func firedBy(x *incident.Signal) string {
	if (incident.Meta{Actor: x.By}).ByOperator() {
		return ""
	}
	return Kind{Source: x.Source}.Trigger()
}

// beganAgain reports whether people have to be told now that a case has begun again.
func (w *watch) beganAgain(x *Situation, k *incident.Case, tally *Tally) bool {
	r, in := &w.again, x.Book.Root(k.Incident)
	since := r.since
	if r.rested && tally.Signals > w.logged && tally.Last.After(r.actedAt) {
		since = tally.Last
	}
	if in == nil || since.IsZero() || len(k.Signals) == 0 || r.actedAt.Before(r.toldAt) && x.Now.Sub(r.toldAt) < againPause {
		return false
	}
	return in.Status.Contained() || x.Restricted == nil || !x.Restricted(in, &x.Book.Signal(k.Signals[len(k.Signals)-1]).Subject, since)
}

// Again says what has begun again in an incident since its status was last set, as far as people were told; "" if
// nothing has.
func (s *State) Again(b *incident.Book, in *incident.Incident) string {
	var last *watch
	for _, x := range b.Family(in.ID) {
		for _, id := range x.Cases {
			if w := paged.Get(&s.cases, id); w != nil && in.MovedBefore(w.again.entry) && (last == nil || w.again.entry > last.again.entry) {
				last = w
			}
		}
	}
	if last == nil {
		return ""
	}
	at := last.again.toldAt.UTC().Format("2006-01-02 15:04 UTC")
	if k := b.Case(last.id); len(k.Signals) > 0 && (k.Marking == nil || k.Incident == in.ID && in.Marking != nil) {
		if name := firedBy(b.Signal(k.Signals[0])); name != "" && last.again.resumed {
			return "trigger " + name + " reached its threshold again at " + at
		} else if name != "" {
			return "trigger " + name + " fired again at " + at
		}
	}
	return "case " + last.id + " started receiving signals again at " + at
}

// Covers reports whether it is certain that a correction is about all of a subject: it names the subject, or stops
// what the subject uses.
func Covers(c *correction.Correction, who *incident.Subject) bool {
	const compared = correction.DimOrgs | correction.DimUsers | correction.DimKeys | correction.DimSessions | correction.DimIPs
	scope, named := &c.Scope, c.Kind == correction.Stop
	if c.Action() == correction.ActionAllowOnly || c.Except != nil || c.Share > 0 && c.Share < 1 || scope.When != "" ||
		scope.Has(correction.CallerDims&^compared) {
		return false
	}
	callers := len(who.Users)+len(who.Keys)+len(who.Sessions)+len(who.Networks) > 0
	for _, d := range []struct {
		scope, subject []string
		names          bool
	}{
		{scope.Models, who.Models, !callers}, {scope.Orgs, who.Orgs, !callers || c.Kind == correction.Access},
		{scope.Users, who.Users, true}, {scope.Keys, who.Keys, true}, {scope.Sessions, who.Sessions, true}, {scope.IPs, who.Networks, true},
	} {
		if len(d.scope) == 0 {
			continue
		}
		if len(d.subject) == 0 || slices.ContainsFunc(d.subject, func(v string) bool { return !slices.Contains(d.scope, v) }) {
			return false
		}
		named = named || d.names
	}
	return named
}

package triggers

import (
	"context"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/plan"
	"andon/trigger"
)

// system drafts entries that no operator asks for.
var system = &state.Operator{ID: core.System}

// open returns the incident of a firing: the open one of the same trigger and subject, or a new one. It is marked
// as the signals are that were counted. last is the signal that reached the trigger, or nil.
func (c *Service) open(ctx context.Context, p *plan.Plan, t *plan.Trigger, b *trigger.Fired, last *trigger.Signal) (string, error) {
	who := b.Subject
	marking, err := markingOf(who.Marking)
	if err != nil {
		return "", err
	}
	x := incident.SignalSpec{Type: trigger.SignalFired, Source: "trigger:" + t.Name, Title: short(title(t, b), incident.MaxTitle), Severity: severity(p, t),
		Subject: subject(p, t, b, last), ObservedAt: b.At, Dedup: dedupKey(b), Exercise: who.Exercise, Marking: marking}
	if last != nil { // its verdict also counts for the detector behind it
		if x.Data, err = json.Marshal(map[string]string{"signal": last.Type, "source": last.Source}, json.Deterministic(true)); err != nil {
			return "", err
		}
	}
	found := ""
	_, err = c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		e := s.Book().Receive(x, incident.Meta{Seq: s.Size, At: now, Actor: core.System})
		switch e := e.(type) {
		case *incident.SignalReceived: // another subject: it has a case, and so an incident, of its own
			e.Case = s.Book().NextCase()
			found = e.Case
		case *incident.SignalRepeated:
			found = s.Book().Signal(e.Signal).Case
		}
		return casework.Draft(s, system, e, now)
	})
	if err != nil {
		return "", err
	}
	id := ""
	_, err = c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		k := s.Book().Case(found)
		if k.Incident != "" {
			id = s.Book().Root(k.Incident).ID
			return nil, nil
		}
		id = s.Book().NextIncident()
		spec := incident.OpenSpec{Title: x.Title, Severity: k.Severity, Subject: x.Subject, Cases: []string{k.ID}, Commander: onCall(s, p, t.Owner, now)}
		if own := caseOf(s, last); own != nil && own.Status == incident.CaseNew && own.Exercise == who.Exercise && own.Marking == nil {
			spec.Cases = append(spec.Cases, own.ID) // it is about the same
		} else if own != nil && len(markingsOf(s, own)) == 0 {
			from := " (" + last.ID + " of " + own.ID + ")"
			spec.Title = short(x.Title, incident.MaxTitle-len(from)) + from
		}
		if who.Exercise {
			spec.Kind = incident.Exercise
		}
		return casework.Draft(s, system, &incident.Opened{Incident: id, OpenSpec: spec}, now)
	})
	if err == nil {
		c.noteSignal(ctx, id, last)
	}
	return id, err
}

// noteSignal names the signal that reached a trigger on the timeline of incident id, unless its case is part of
// that. The note has only ids, and is marked as the case is. The firing goes on if it cannot be written.
func (c *Service) noteSignal(ctx context.Context, id string, last *trigger.Signal) {
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		own := caseOf(s, last)
		if own == nil || own.Incident != "" && s.Book().Root(own.Incident).ID == id {
			return nil, nil
		}
		note := incident.Note{Text: "The trigger fired on signal " + last.ID + " in case " + own.ID + ", which is not part of this incident.", Refs: []string{last.ID, own.ID}}
		for _, m := range markingsOf(s, own) {
			if note.Marking != nil && !reflect.DeepEqual(m, note.Marking) {
				return nil, nil // a note has only one marking
			}
			note.Marking = m
		}
		return casework.Draft(s, system, &incident.On[incident.Note]{Incident: id, Step: note}, now)
	})
	if err != nil {
		c.Log.Warn("cannot add the signal that fired a trigger to the incident's timeline", "incident", id, "error", err)
	}
}

// markingsOf returns the markings of a case and of its incidents.
func markingsOf(s *state.State, k *incident.Case) []*incident.Marking {
	all := []*incident.Marking{k.Marking}
	if k.Incident != "" {
		all = append(all, s.Book().Incident(k.Incident).Marking, s.Book().Root(k.Incident).Marking)
	}
	return slices.DeleteFunc(all, func(m *incident.Marking) bool { return m == nil })
}

// dedupKey is the same for the firings of a trigger that share an incident.
func dedupKey(b *trigger.Fired) string {
	key := b.Whom()
	if b.Shared && !b.Group {
		key = "subjects that share a count"
	}
	if b.Subject.Exercise || b.Subject.Marking != "" || len(key) > incident.MaxName {
		sum := sha256.Sum256(fmt.Append(nil, key, b.Subject.Exercise, b.Subject.Marking))
		key = fmt.Sprintf("%s %x", short(key, incident.MaxName/2), sum[:8])
	}
	return key
}

// caseOf returns the case of a signal; nil if it has none, or is nil.
func caseOf(s *state.State, signal *trigger.Signal) *incident.Case {
	if signal == nil || s.Book().Signal(signal.ID) == nil {
		return nil
	}
	return s.Book().Case(s.Book().Signal(signal.ID).Case)
}

func title(t *plan.Trigger, b *trigger.Fired) string {
	counted := *t // the trigger's condition, with the count that was reached
	if counted.Per, counted.Where, counted.When = "", nil, ""; !t.Absent {
		counted.Count = b.Count
	}
	if b.Whole > 0 {
		counted.Share = float64(b.Count) / float64(b.Whole)
	}
	text := t.Name + ": " + counted.Condition()
	if b.Late {
		text = t.Name + " (late): " + counted.Condition()
	}
	if t.Per != "" {
		text += ", for " + b.Whom()
	}
	return text
}

func short(s string, most int) string {
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "")
	}
	return strings.TrimSpace(s)
}

// severity is the trigger's own, else the worst of its threats, else SEV-2.
func severity(p *plan.Plan, t *plan.Trigger) incident.Severity {
	n := t.Severity
	for i := range p.Threats {
		if h := &p.Threats[i]; t.Severity == 0 && slices.Contains(h.Triggers, t.Name) && (n == 0 || h.Severity < n) {
			n = h.Severity
		}
	}
	if n < 1 || n > len(incident.Severities) {
		return incident.Sev2
	}
	return incident.Severities[n-1]
}

// subject is what an incident is about: whom the trigger counted and, as far as that leaves it open,
// what the last signal was about.
func subject(p *plan.Plan, t *plan.Trigger, b *trigger.Fired, last *trigger.Signal) (x incident.Subject) {
	if last != nil {
		x.Models = last.Models
	}
	if last != nil && !b.Group && !b.Shared && (t.Per == "key" || t.Count == 1) {
		x.Orgs = last.Orgs
	}
	for name, to := range map[string]*[]string{"model": &x.Models, "org": &x.Orgs, "user": &x.Users, "key": &x.Keys} {
		if v := b.Subject.Value(name); v != "" {
			*to = []string{v}
		}
	}
	for i := range p.Threats {
		if slices.Contains(p.Threats[i].Triggers, t.Name) {
			x.Threats = append(x.Threats, p.Threats[i].Name)
		}
	}
	return x
}

// onCall returns the operator who leads the incident first: the member of the team who is on call, else its
// first member, else the operator who applied the plan.
func onCall(s *state.State, p *plan.Plan, team string, now time.Time) string {
	var names []string
	for i := range p.Rosters {
		if r := &p.Rosters[i]; r.Team == team {
			on, err := r.OnCall(now)
			if err == nil {
				names = append(names, on...)
			}
		}
	}
	for i := range p.Teams {
		if p.Teams[i].Name == team {
			names = append(names, p.Teams[i].Members...)
		}
	}
	for _, name := range names {
		if op := s.Operators[operators.IDOf(s, name)]; op.Active() {
			return op.ID
		}
	}
	return s.Plan.Last().AppliedBy
}

// verdict returns what the reason for closing an incident or a case says of the firing that led to it; "" if nothing.
func verdict(closing string) string {
	switch closing {
	case incident.CloseResolved, incident.CloseNearMiss, "true_positive":
		return api.VerdictRight
	case incident.CloseFalsePositive, incident.CloseBenign:
		return api.VerdictFalseAlarm
	}
	return ""
}

// closing returns the reason for which an incident is closed; "" if it is open.
func closing(in *incident.Incident) string {
	if in == nil || in.Status != incident.StatusClosed {
		return ""
	}
	return in.Closing
}

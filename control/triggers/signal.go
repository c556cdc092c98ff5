package triggers

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/control/signallog"
	"andon/incident"
	"andon/ledger"
	"andon/trigger"
)

// fromRecord returns a signal of the signal log as triggers count it.
func fromRecord(r *signallog.Record) (trigger.Signal, bool) {
	s, ok := fromSpec(&incident.SignalSpec{Type: r.Type, Source: r.Source, Title: r.Title, Severity: r.Severity, Subject: r.Subject, ObservedAt: r.ObservedAt,
		Data: r.Data, Marking: r.Marking, Exercise: r.Exercise}, r.At)
	s.Count = r.Count
	return s, ok && r.Repeats == ""
}

// counts reports whether entries of this type are signals.
func counts(kind string) bool { return kind == (&incident.SignalReceived{}).Type() }

// fromEntry returns a signal of the ledger as triggers count it.
func fromEntry(e *ledger.Entry) (trigger.Signal, bool) {
	var b incident.SignalReceived
	if !counts(e.Type) || json.Unmarshal(e.Body, &b) != nil {
		return trigger.Signal{}, false
	}
	s, ok := fromSpec(&b.SignalSpec, e.At)
	s.ID = b.Signal
	return s, ok
}

// fromSpec is fromEntry for a signal that arrived at a time. Signals about firings do not count.
func fromSpec(b *incident.SignalSpec, at time.Time) (trigger.Signal, bool) {
	if b.Type == trigger.SignalFired {
		return trigger.Signal{}, false
	}
	if !b.ObservedAt.IsZero() {
		at = b.ObservedAt
	}
	s := trigger.Signal{Type: b.Type, At: at, Models: b.Subject.Models, Orgs: b.Subject.Orgs, Users: b.Subject.Users, Keys: b.Subject.Keys, Exercise: b.Exercise,
		Fields: map[string]string{"type": b.Type, "source": b.Source, "severity": string(b.Severity), "title": b.Title}}
	if b.Marking != nil {
		if data, err := json.Marshal(b.Marking); err == nil {
			s.Marking = string(data)
		}
	}
	var data map[string]jsontext.Value
	if len(b.Data) > 0 && json.Unmarshal(b.Data, &data) == nil {
		for k, v := range data {
			if text, ok := scalar(v); ok && s.Fields[k] == "" {
				s.Fields[k] = text
			}
		}
	}
	for name, values := range map[string][]string{"model": s.Models, "org": s.Orgs, "user": s.Users, "key": s.Keys} {
		if len(values) == 1 {
			s.Fields[name] = values[0]
		}
	}
	for name, to := range map[string]*[]string{"user": &s.Users, "key": &s.Keys} {
		if v := s.Fields[name]; isName(v) && !slices.Contains(*to, v) {
			*to = append(slices.Clip(*to), v)
		}
	}
	return s, true
}

// markingOf is the inverse of what fromSpec does with a marking.
func markingOf(text string) (m *incident.Marking, err error) {
	if text != "" {
		if err = json.Unmarshal([]byte(text), &m); err != nil {
			err = fmt.Errorf("read the marking of signals: %w", err)
		}
	}
	return m, err
}

// isName reports whether a value from the data of a signal, which can be anything, can name somebody.
func isName(v string) bool {
	return v != "" && len(v) <= incident.MaxName && v == strings.TrimSpace(v) && utf8.ValidString(v) && !strings.ContainsFunc(v, unicode.IsControl)
}

// scalar returns a string, a number or a boolean as text.
func scalar(v jsontext.Value) (string, bool) {
	switch v.Kind() {
	case '"':
		var s string
		return s, json.Unmarshal(v, &s) == nil
	case '0', 't', 'f':
		return v.String(), true
	}
	return "", false
}

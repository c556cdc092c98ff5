package triggers

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/incident"
	"andon/trigger"
)

// counts reports whether triggers read a record. A firing is no observation, and neither is the end of a signal.
func counts(r *signallog.Record) bool {
	ends := r.Repeats != "" && !r.EndedAt.IsZero() && !r.EndedAt.After(r.At)
	return !ends && r.Type != trigger.SignalFired && !r.IsCaseCopy()
}

// reader turns records into signals as triggers count them.
type reader struct {
	users users
	data  map[string]map[string]string // by their JSON: most signals of gateways have the same few
}

// Bounds of what a reader remembers.
const (
	rememberedData  = 1024
	rememberedBytes = 256
)

func (d *reader) signal(id string, r *signallog.Record) *trigger.Signal {
	about := &r.Subject
	s := &trigger.Signal{ID: id, Type: r.Type, Source: r.Source, Severity: string(r.Severity), Title: r.Title, At: r.ObservedAt, Received: r.At,
		Count: r.Count, Amounts: r.Amounts, Data: d.texts(r.Data), Exercise: r.Exercise, Repeated: r.Repeats != "",
		Models: about.Models, Orgs: about.Orgs, Users: about.Users, Keys: about.Keys, Sessions: about.Sessions, Networks: about.Networks}
	if r.Score != nil {
		s.Score = *r.Score
	}
	if r.Marking != nil {
		data, _ := json.Marshal(r.Marking) // plain data, so this cannot fail
		s.Marking = string(data)
	}
	if r.Gateway() == "" { // other systems name the caller in a label
		s.Users, s.Keys = d.users.pseudonyms(withName(s.Users, s.Data["user"])), withName(s.Keys, s.Data["key"])
	}
	return s
}

// texts returns the strings, numbers and booleans of a JSON object as text. The result must not be changed.
func (d *reader) texts(object jsontext.Value) map[string]string {
	if known, ok := d.data[string(object)]; ok || len(object) == 0 {
		return known
	}
	var members map[string]jsontext.Value
	if json.Unmarshal(object, &members) != nil {
		return nil
	}
	out := make(map[string]string, len(members))
	for name, v := range members {
		var text string
		switch v.Kind() {
		case '"':
			if json.Unmarshal(v, &text) == nil {
				out[name] = text
			}
		case '0', 't', 'f':
			out[name] = v.String()
		}
	}
	if d.data == nil || len(d.data) >= rememberedData {
		d.data = map[string]map[string]string{}
	}
	if len(object) <= rememberedBytes {
		d.data[string(object)] = out
	}
	return out
}

// withName returns the names of a subject, or else a value from the data of a signal, which can be anything, if it
// can be a name.
func withName(names []string, v string) []string {
	if len(names) > 0 || v == "" || len(v) > incident.MaxName || v != strings.TrimSpace(v) || !utf8.ValidString(v) || strings.ContainsFunc(v, unicode.IsControl) {
		return names
	}
	return []string{v}
}

// markingOf is the inverse of what a reader does with a marking.
func markingOf(text string) (m *incident.Marking, err error) {
	if text != "" {
		if err = json.Unmarshal([]byte(text), &m); err != nil {
			err = fmt.Errorf("cannot read the confidentiality marking of the signals: %w", err)
		}
	}
	return m, err
}

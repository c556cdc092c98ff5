package record

import (
	"reflect"
	"testing"

	"andon/correction"
)

// A preview decides on recorded requests, so it is silently wrong about whatever the record drops.
func TestTheRecordKeepsWhatDecisionsRead(t *testing.T) {
	elsewhere := map[string]string{
		"Users": "kept as pseudonyms", "Folded": "kept as pseudonyms", "IP": "kept as a pseudonym", "ClaimedUsers": "follows Users",
		"Sent": "a preview of an expression over names is undecided", "Sessions": "a preview of sessions is undecided",
		"Listed": "only probes have it", "Excepted": "only evaluations have it", "Live": "a recorded call is decided as a new one",
		"Former": "a preview knows models by today's names", "ModelUnknown": "follows from a check without a model",
		"SentAs":          "a preview knows a covered name by its entry and version",
		"Origins":         "a preview takes them from today's catalog",
		"ResourceServers": "kept with the check's tool calls, which a preview does not decide on",
	}
	var asked correction.Request
	want := reflect.ValueOf(&asked).Elem()
	for i := range want.NumField() {
		if elsewhere[want.Type().Field(i).Name] != "" {
			continue
		}
		switch f := want.Field(i); {
		case f.Kind() == reflect.String:
			f.SetString("DE")
		case f.Kind() == reflect.Bool:
			f.SetBool(true)
		case f.Kind() == reflect.Slice:
			f.Set(reflect.ValueOf([]string{"a"}))
		default:
			f.Set(reflect.ValueOf(1).Convert(f.Type()))
		}
	}
	r := New(Config{Now: fixed}, names)
	fill(r, []Call{{At: noon, Request: asked}})
	s := r.view()[0]
	kept := s.profiles[s.rows[0].profile].req
	s.rows[0].fill(&kept, nil)
	got := reflect.ValueOf(kept)
	for i := range want.NumField() {
		if name := want.Type().Field(i).Name; elsewhere[name] == "" && !reflect.DeepEqual(got.Field(i).Interface(), want.Field(i).Interface()) {
			t.Errorf("Request.%s is recorded as %v, not %v: add it to row or profile", name, got.Field(i), want.Field(i))
		}
	}
}

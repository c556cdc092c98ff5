package export_test

import (
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/records/export"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/redact"
	"andon/internal/lib/stix"
	"andon/ledger"
	"andon/ledger/ledgertest"
)

// exportHistory is a ledger with its state. Its reader is a responder.
type exportHistory struct {
	export.Source
	State *state.State
	t     *testing.T
	now   time.Time
}

func newExportHistory(t *testing.T) *exportHistory {
	t.Parallel()
	signer, _ := ledgertest.Keys(t, "example.com/andon")
	reader := &state.Operator{}
	reader.ID, reader.Roles = "op-2", authority.SetOf(authority.Responder)
	s := state.New()
	view := func(read func(*state.State)) { read(s) }
	source := export.Source{View: view, Log: ledgertest.Open(t, signer), Reader: reader}
	return &exportHistory{source, s, t, time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)}
}

func (h *exportHistory) write(kind string, body any) {
	h.t.Helper()
	data, err := json.Marshal(body)
	must(h.t, err)
	h.now = h.now.Add(time.Minute)
	e := ledger.Entry{Seq: h.State.Size, At: h.now, Actor: "op-1", Type: kind, Body: data}
	_, err = h.State.Fold(e)
	must(h.t, err)
	_, err = h.Log.Append(h.t.Context(), e.Seq, e)
	must(h.t, err)
}

func (h *exportHistory) record(e incident.Event) { h.t.Helper(); h.write(e.Type(), e) }

func onIncident[S incident.Step](id string, step S) incident.Event {
	return &incident.On[S]{Incident: id, Step: step}
}

func (h *exportHistory) open(spec incident.OpenSpec) string {
	id := h.State.Book().NextIncident()
	h.record(&incident.Opened{Incident: id, OpenSpec: spec})
	return id
}

func (h *exportHistory) stop(in, model, reason string) string {
	id := fmt.Sprint("c-", h.State.CountCorrections()+1)
	h.write(entry.TypeCreated, entry.CreatedBody{Correction: correction.Correction{ID: id, Kind: correction.Stop, Params: correction.Params{Level: "L2"},
		Scope: correction.Scope{Models: []string{model}}, Incident: in, Reason: reason}})
	return id
}

func (h *exportHistory) redact(id string, rule redact.Rule) {
	rule.Category = "security"
	h.record(onIncident(id, incident.Redacted{Rule: rule, Reason: "not fixed"}))
}

func (h *exportHistory) exportSTIX(id string) (objects []jsonObject) {
	var out strings.Builder
	must(h.t, h.WriteSTIX(h.t.Context(), &out, id, h.now))
	must(h.t, json.Unmarshal([]byte(out.String()), &struct {
		Objects *[]jsonObject `json:"objects"`
	}{&objects}))
	return objects
}

func (h *exportHistory) exportOCSF(from uint64) (events []jsonObject) {
	var out strings.Builder
	must(h.t, h.WriteOCSF(h.t.Context(), &out, from))
	for line := range strings.Lines(out.String()) {
		events = append(events, nil)
		must(h.t, json.Unmarshal([]byte(line), &events[len(events)-1]))
	}
	return events
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// addRandomIncident adds an incident with a redacted secret in every text. Each secret contains "zq".
func (h *exportHistory) addRandomIncident(r *rand.Rand) string {
	book, secret := h.State.Book(), pick(r, "zq-7", `Zq "x" <&> y`, "Ölzq straße", `zq\n|%s`, "秘密zq")
	text := func() string {
		return pick(r, "", "see ", "«", "😀") + pick(r, secret, strings.ToUpper(secret)) + pick(r, "", "!", " and "+secret)
	}
	spec := incident.OpenSpec{Title: text(), Text: pick(r, "", text()), Subject: incident.Subject{Models: pick(r, nil, []string{"large", text()})},
		Marking: &incident.Marking{TLP: pick(r, incident.TLPs...), Need: &incident.Need{Operators: []string{"op-2"}}}}
	for _, i := range r.Perm(len(incident.Harms))[:r.IntN(3)] {
		spec.Harm = append(spec.Harm, incident.Fact{Harm: incident.Harms[i], Status: pick(r, "known", "suspected", "ruled_out")})
	}
	for range r.IntN(3) {
		spec.Cases = append(spec.Cases, book.NextCase())
		h.record(&incident.SignalReceived{Signal: book.NextSignal(), Case: book.NextCase(),
			SignalSpec: incident.SignalSpec{Type: "safety.alert", Source: book.NextCase(), Title: text(), ObservedAt: h.now}})
	}
	id := h.open(spec)
	for range r.IntN(5) {
		switch r.IntN(4) {
		case 0:
			h.stop(id, text(), text())
		case 1:
			h.write(pick(r, entry.TypeLifted, entry.TypeExpired), entry.ChangedBody{ID: h.stop(id, "large", text()), Reason: text()})
		case 2:
			h.record(onIncident(id, incident.Described{Title: text()}))
		case 3:
			h.record(onIncident(id, incident.TimeChange{Name: pick(r, "started_at", "ended_at"), Value: pick(r, "2026", "2026-11-26", "2026-11-26T14:05Z"), Reason: text()}))
		}
	}
	if r.IntN(4) == 0 {
		h.record(&incident.Merged{Incident: h.open(incident.OpenSpec{Title: text()}), Into: id, Reason: text()})
	}
	if r.IntN(2) == 0 {
		h.record(onIncident(id, incident.StatusChange{To: incident.StatusResolved}))
		h.record(onIncident(id, incident.Closed{Reason: incident.CloseResolved, Text: text()}))
	}
	h.redact(id, pick(r, redact.Rule{Text: secret}, redact.Rule{Digest: redact.NewDigest(secret, id)}))
	if r.IntN(3) == 0 {
		h.redact(id, redact.Rule{Field: pick(r, "title", "models", "harms", "severity", "timeline", "response", "started_at")})
	}
	return id
}

func TestExports_OfRandomIncidents(t *testing.T) {
	h, r := newExportHistory(t), rand.New(rand.NewPCG(1, 2))
	var all []jsonObject
	for range 200 {
		id := h.addRandomIncident(r)
		objects, ids := h.exportSTIX(id), map[any]bool{nil: true}
		marking := stix.NewMarking(string(h.State.Book().Incident(id).Marking.TLP)).ID
		for _, o := range objects {
			if ids[o["id"]] || !ids[o["source_ref"]] || !ids[o["target_ref"]] || o["id"] != marking && fmt.Sprint(o["object_marking_refs"]) != "["+marking+"]" {
				t.Fatalf("an object of %s is repeated, links to nothing or lacks the marking: %v", id, o)
			}
			ids[o["id"]] = true
		}
		all = append(all, objects...)
	}
	all = append(all, h.exportOCSF(0)...)
	for _, o := range all {
		if strings.Contains(strings.ToLower(fmt.Sprint(o)), "zq") {
			t.Fatalf("a redacted text is in %v", o)
		}
	}
	t.Run("official schemas", func(t *testing.T) {
		for kind, schema := range compileSchemas(t) {
			own := slices.DeleteFunc(slices.Clone(all), func(o jsonObject) bool { return o["type"] != kind && o["class_name"] != kind })
			if len(own) < 100 {
				t.Fatalf("only %d of kind %s", len(own), kind)
			}
			for _, o := range own {
				must(t, schema.Validate(o))
			}
			if own[0]["created"] = "yesterday"; schema.Validate(own[0]) == nil {
				t.Errorf("the schema of %s accepts an invalid object", kind)
			}
		}
	})
}

func TestOCSF_ShowsEachEntryAsItWas(t *testing.T) {
	h := newExportHistory(t)
	id := h.open(incident.OpenSpec{Title: "first", Severity: incident.Sev3})
	h.record(onIncident(id, incident.Described{Title: "second"}))
	h.record(onIncident(id, incident.SeverityChange{Severity: incident.Sev2}))
	h.write(entry.TypeLifted, entry.ChangedBody{ID: h.stop(id, "large", "r")})
	h.record(&incident.Merged{Incident: h.open(incident.OpenSpec{Title: "other", Severity: incident.Sev1}), Into: id, Reason: "r"})
	h.record(onIncident(id, incident.StatusChange{To: incident.StatusResolved}))
	h.record(onIncident(id, incident.Closed{Reason: incident.CloseResolved}))
	h.stop(h.open(incident.OpenSpec{Title: "practice", Kind: incident.Exercise}), "large", "r")
	h.stop(h.open(incident.OpenSpec{Title: "hidden", Marking: &incident.Marking{Need: &incident.Need{Operators: []string{"op-1"}}}}), "large", "r")

	var got []string
	events := h.exportOCSF(0)
	for _, e := range events {
		name := e["command_uid"]
		if name == nil {
			name = e["message"]
		}
		got = append(got, fmt.Sprintf("%v %v %v %v", e["metadata"].(jsonObject)["sequence"], e["type_uid"], name, e["severity_id"]))
	}
	want := []string{"0 200501 first 3", "1 200502 second 3", "2 200502 second 4", "3 700101 c-1 1", "4 700103 c-1 1",
		"5 200501 other 5", "6 200503 other 5", "6 200502 second 5", "7 200502 second 5", "8 200503 second 5"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if later := h.exportOCSF(2); fmt.Sprint(later) != fmt.Sprint(events[2:]) {
		t.Errorf("an export from entry 2 has other events: %v", later)
	}
}

func TestSTIX_RedactionsFollowMergesAndSplits(t *testing.T) {
	h := newExportHistory(t)
	spec := incident.OpenSpec{Title: "alpha beta gamma"}
	a, b := h.open(spec), h.open(spec)
	before := h.exportSTIX(b)[1]
	expect := func(id string) jsonObject {
		t.Helper()
		o := h.exportSTIX(id)[1]
		if o["name"] != "[redacted: security] [redacted: security] gamma" {
			t.Errorf("%s is named %q", id, o["name"])
		}
		return o
	}
	h.redact(a, redact.Rule{Text: "alpha"})
	h.record(&incident.Merged{Incident: a, Into: b, Reason: "r"})
	h.redact(b, redact.Rule{Text: "beta"})
	h.redact(b, redact.Rule{Text: "gamma", Recipients: []string{"aiid"}})
	if after := expect(b); after["id"] != before["id"] || after["created"] != before["created"] || after["modified"] == before["modified"] {
		t.Errorf("%v is not a new version of %v", after, before)
	}
	h.record(&incident.Split{Incident: "i-3", From: b, OpenSpec: spec, Reason: "r"})
	h.record(onIncident(a, incident.Reopened{Reason: "r"})) // Undoing the merge loosens nothing.
	for _, id := range []string{a, b, "i-3"} {
		expect(id)
	}
}

func TestSTIX_OmitsSignalsWithAStricterLabel(t *testing.T) {
	h := newExportHistory(t)
	h.record(&incident.SignalReceived{Signal: "s-1", Case: "t-1",
		SignalSpec: incident.SignalSpec{Type: "safety.alert", Source: "x", Title: "strict", ObservedAt: h.now, Marking: &incident.Marking{TLP: "AMBER+STRICT"}}})
	if objects := h.exportSTIX(h.open(incident.OpenSpec{Title: "open", Cases: []string{"t-1"}, Marking: &incident.Marking{TLP: "GREEN"}})); len(objects) != 2 {
		t.Errorf("want only the marking and the incident: %v", objects)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

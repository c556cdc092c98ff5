package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// TestAnIncidentFollowsItsCorrections checks that an incident, the list and the overview agree on
// what is in force and on the next step, whatever changed it.
func TestAnIncidentFollowsItsCorrections(t *testing.T) {
	t.Parallel()
	stop := strings.Replace(stopLarge, `"reason"`, `"incident":"i-1","reason"`, 1)
	tick := func(w *world) {
		for range 4 {
			w.c.recordOnce(w.t.Context())
		}
	}
	for name, tc := range map[string]struct {
		do   func(w *world)
		id   string // default: i-1
		is   int    // corrections in force
		next string
	}{
		"a command":          {func(w *world) { w.create(stop) }, "", 1, "status i-1 contained"},
		"a lift":             {func(w *world) { w.create(stop); w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil) }, "", 0, "severity i-1"},
		"a restoration ends": {func(w *world) { w.create(stop); w.ok(200, "POST", "/restore", `{"before":"i-1","reason":"r"}`, nil) }, "", 0, "severity i-1"},
		"a restoration brings back": {func(w *world) {
			w.create(stop)
			w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
			w.step("i-1/close", `{"reason":"benign"}`)
			w.ok(200, "POST", "/restore", `{"revision":1,"reason":"r"}`, nil)
		}, "", 1, "active again, although incident i-1 is closed: andon lift c-1"},
		"an expiry": {func(w *world) {
			w.create(strings.Replace(stop, `"reason"`, `"expires_at":"`+w.clock.Now().Add(time.Minute).UTC().Format(time.RFC3339)+`","reason"`, 1))
			w.clock.advance(2 * time.Minute)
			tick(w)
		}, "", 0, "severity i-1"},
		"a playbook": {func(w *world) {
			w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen","incident":"i-1"}`, nil)
		}, "", 2, "status i-1 contained"},
		"a playbook lapses": {func(w *world) {
			w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen","incident":"i-1"}`, nil)
			w.clock.advance(3 * time.Hour)
			tick(w)
		}, "", 0, "severity i-1"},
		"a merge": {func(w *world) {
			w.create(stop)
			w.open(`{"title":"the same"}`)
			w.step("i-1/merge", `{"into":"i-2","reason":"one cause"}`)
		}, "i-2", 1, "status i-2 contained"},
		"an emergency order": {func(w *world) {
			g := w.gate("gw-1", true)
			e, err := order.NewEmergency("ops@acme", w.clock.Now(), time.Hour, correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "fire", Incident: "i-1"})
			must(t, err)
			signed, err := order.Sign(e, w.emergency)
			must(t, err)
			events, _ := w.watch("")
			must(t, g.bus.Publish(order.SubjectEmergency, signed))
			until(t, events, entry.TypeAdopted, nil)
		}, "", 1, "status i-1 contained"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				w := clocked(t)
				if strings.HasPrefix(name, "a playbook") {
					w = playWorld(t, strings.Replace(book, `"for":"2h"}`, `"for":"2h","then":"lapse"}`, 1))
				}
				w.open(`{"title":"odd answers"}`)
				tc.do(w)
				id := tc.id
				if id == "" {
					id = "i-1"
				}
				var v api.Incident
				w.ok(200, "GET", "/incidents/"+id, "", &v)
				var list api.IncidentList
				w.ok(200, "GET", "/incidents", "", &list)
				var o api.Overview
				w.ok(200, "GET", "/overview", "", &o)
				rows := []api.IncidentRow{v.IncidentRow, list.Incidents[0]}
				if v.Status != "closed" {
					rows = append(rows, o.Incidents[0].IncidentRow)
				}
				for _, row := range rows {
					if row.ID != id || row.InForce != tc.is || !strings.Contains(row.NextStep, tc.next) || row.NextStep != v.NextStep {
						t.Errorf("%s", jsonText(row))
					}
				}
			})
		})
	}
}

func TestANextStepDoesNotRepeatALongTitle(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tokens := w.rules(house, nil)
		w.open(`{"title":"t"}`)
		w.ok(201, "POST", "/corrections?evidence=skip&evidence_reason=r", stopInIncident, nil)
		id := w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"r"}`).ID
		for title, want := range map[string]string{
			"lift c-1":                     "approval request " + id + " is pending (lift c-1)",
			strings.Repeat("restore ", 40): "approval request " + id + " is pending",
		} {
			w.changeState(func(s *state.State) { s.Approval(id).Says = title })
			var v api.Incident
			w.ok(200, "GET", "/incidents/i-1", "", &v)
			if v.Step.Says != want {
				t.Errorf("got %q, want %q", v.Step.Says, want)
			}
		}
	})
}

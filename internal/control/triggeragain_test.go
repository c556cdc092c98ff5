package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/plan"
)

// toldAgain returns the messages about a recurrence, once all that are due are in the ledger.
func (w *world) toldAgain() []string {
	w.t.Helper()
	must(w.t, w.c.paging.Tell(w.t.Context()))
	return slices.DeleteFunc(w.entriesOf("paging.told"), func(text string) bool { return !strings.Contains(text, "again") })
}

// TestATriggerFiresAgainInItsIncident: an operator's decision covers one firing. The next is contained, told and shown.
func TestATriggerFiresAgainInItsIncident(t *testing.T) {
	t.Parallel()
	for _, status := range []string{"", "contained", "resolved"} {
		t.Run("status "+status, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				w := triggerWorld(t, nil)
				k := w.key(`{"org":"acme"}`)
				first := w.hits(k, 5).Latest[0]
				path := "/incidents/" + first.Incident
				if w.lifts(first.Run); status != "" {
					w.ok(200, "POST", path+"/status", `{"to":"`+status+`"}`, nil)
				}
				if w.hits(k, 5); w.state.CountCorrections() != 1 || len(w.toldAgain()) != 1 {
					t.Fatalf("a firing that continues: %d corrections, %q", w.state.CountCorrections(), w.toldAgain())
				}
				w.clock.advance(3 * time.Hour)
				second := w.hits(k, 5).Latest[0]
				if second.Incident != first.Incident || second.Run == "" || second.Run == first.Run {
					t.Errorf("not contained again: %s", jsonText(second))
				}
				w.toldAgain()
				w.restart()
				w.hits(k, 5)
				if told := w.toldAgain(); len(told) != 2 || !strings.Contains(told[1], "page") {
					t.Errorf("told: %q", told)
				}
				const says = "key-hits-filters fired again"
				var v api.Incident
				w.ok(200, "GET", path, "", &v)
				if !strings.Contains(v.NextStep, says) || strings.Contains(v.NextCommand, "investigating") != (status != "") {
					t.Errorf("next: %s", v.NextStep)
				}
				if items := w.waiting("incident"); len(items) != 1 || !strings.Contains(items[0].Says, says) {
					t.Fatalf("the overview: %s", jsonText(items))
				}
				w.lifts(second.Run)
				if w.hits(k, 5); w.state.CountCorrections() != 2 {
					t.Errorf("%d corrections: one that was lifted came back", w.state.CountCorrections())
				}
				if w.ok(200, "GET", path, "", &v); !strings.Contains(v.NextStep, "contain the incident") {
					t.Errorf("next, with nothing in force: %s", v.NextStep)
				}
				v = api.Incident{}
				if status == "resolved" {
					w.ok(200, "POST", path+"/close", `{"reason":"resolved"}`, &v)
				} else {
					w.ok(200, "POST", path+"/status", `{"to":"resolved"}`, &v)
				}
				if strings.Contains(jsonText(v.Warnings), "reached its threshold again") != (status == "resolved") || strings.Contains(v.NextStep, "key-hits-filters") {
					t.Errorf("afterwards: %q, next: %s", v.Warnings, v.NextStep)
				}
			})
		})
	}
}

// TestATriggerThatFiresAgainIsBounded: nobody is told while its containment is in force, and otherwise with pauses.
func TestATriggerThatFiresAgainIsBounded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, contains := range []bool{true, false} {
			w := triggerWorld(t, func(t *plan.Trigger) { t.Window, t.StopGap = t.Window/60, contains })
			k := w.key(`{"org":"acme"}`)
			for i, want := range []int{0, 1, 1, 1, 1, 2} {
				if contains {
					want = 0
				}
				if v := w.hits(k, 5); v.Fired != i+1 || len(w.toldAgain()) != want {
					t.Fatalf("contains %v, firing %d of %d: %q", contains, i+1, v.Fired, w.toldAgain())
				}
				w.clock.advance(3 * time.Minute)
			}
		}
	})
}

// TestASignalAfterAPauseIsToldAgain if it joins the case of an incident that restricts nothing; a repetition is not.
func TestASignalAfterAPauseIsToldAgain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		send := func(after time.Duration, key string, want int) {
			t.Helper()
			w.clock.advance(after)
			w.do("POST", apiRoot+"/signals", `{"type":"odd","source":"monitor","title":"t","dedup_key":"`+key+`"}`, nil)
			if told := w.toldAgain(); len(told) != want {
				t.Fatalf("signal %s after %s: %q", key, after, told)
			}
		}
		send(0, "a", 0)
		w.ok(201, "POST", "/incidents", `{"title":"odd","severity":"SEV-2","cases":["t-1"]}`, nil)
		send(time.Minute, "b", 0)
		send(2*time.Hour, "b", 0)
		send(2*time.Hour, "c", 1)
		send(30*time.Minute, "d", 1)
		var v api.Incident
		if w.ok(200, "GET", "/incidents/i-1", "", &v); !strings.Contains(v.NextStep, "t-1 started receiving signals again") {
			t.Errorf("next: %s", v.NextStep)
		}
	})
}

// TestAFiringAgainAlertsAndPages like the first, whose alert names no author.
func TestAFiringAgainAlertsAndPages(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		k := w.key(`{"org":"acme"}`)
		first := w.hits(k, 5).Latest[0]
		w.toldAgain()
		w.lifts(first.Run)
		w.clock.advance(3 * time.Hour)
		w.hits(k, 5)
		w.toldAgain()
		var got []string
		w.c.View(func(st *state.State) {
			must(t, w.log.Read(t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
				if e.Type == "paging.told" || e.Type == "incident.opened" {
					for _, a := range st.Alerts(e) {
						got = append(got, a.Event+" "+a.Text)
					}
				}
				return nil
			}))
			for _, event := range []string{"incident ", "page "} {
				if !slices.ContainsFunc(got, func(s string) bool { return strings.HasPrefix(s, event) && strings.Contains(s, "again") }) {
					t.Errorf("no %sabout it: %q", event, got)
				}
			}
			if strings.Contains(jsonText(got), "by control") {
				t.Errorf("%q", got)
			}
		})
	})
}

// TestALoggedSignalAfterAPauseIsToldAgain, although its case has used up its entries in the ledger.
func TestALoggedSignalAfterAPauseIsToldAgain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		w.do("POST", apiRoot+"/signals", burst(120, keyed), nil)
		w.ok(201, "POST", "/incidents", `{"title":"odd","severity":"SEV-3","cases":["t-1"]}`, nil)
		for i, step := range []struct {
			after time.Duration
			want  int
		}{{time.Minute, 0}, {2 * time.Hour, 1}, {30 * time.Minute, 1}} {
			w.toldAgain()
			w.clock.advance(step.after)
			w.toldAgain()
			w.do("POST", apiRoot+"/signals", burst(1, func(int) string { return keyed(200 + i) }), nil)
			if told := w.toldAgain(); len(told) != step.want {
				t.Fatalf("after %s: %q", step.after, told)
			}
		}
	})
}

// TestAFiringAgainAfterAnOperatorsRun is contained once what the operator started is lifted, but not during a restoration.
func TestAFiringAgainAfterAnOperatorsRun(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		k := w.key(`{"org":"acme"}`)
		first := w.hits(k, 5).Latest[0]
		w.lifts(first.Run)
		w.ok(201, "POST", "/playbooks/misused-key/stop-gap", `{"vars":{"key":"`+k+`"},"incident":"`+first.Incident+`","reason":"r","again":true}`, nil)
		w.clock.advance(90 * time.Minute)
		if f := w.hits(k, 5).Latest[0]; f.Run != "" || !strings.Contains(f.Why, "has already started the playbook") || len(w.toldAgain()) != 0 {
			t.Fatalf("while it is in force: %s, %q", jsonText(f), w.toldAgain())
		}
		w.lifts("r-2")
		w.clock.advance(90 * time.Minute)
		f := w.hits(k, 5).Latest[0]
		if f.Run == "" || len(w.toldAgain()) != 1 {
			t.Fatalf("after it was lifted: %s, %q", jsonText(f), w.toldAgain())
		}
		w.lifts(f.Run)
		w.ok(201, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"keys":["`+k+`"]},"incident":"`+first.Incident+`","reason":"r"}`, nil)
		w.clock.advance(90 * time.Minute)
		w.withSecondPerson("/restorations", `{"corrections":["c-4"],"reason":"fixed","steps":[{"share":1,"soak":"9h"}]}`)
		if f := w.hits(k, 5).Latest[0]; f.Run != "" || !strings.Contains(f.Why, "restoration") {
			t.Errorf("during a restoration: %s", jsonText(f))
		}
		var v api.Incident
		told := w.toldAgain()
		if w.ok(200, "GET", "/incidents/"+first.Incident, "", &v); len(told) != 2 || !strings.Contains(v.NextStep, "no new correction") {
			t.Errorf("during a restoration: told %q, next: %s", told, v.NextStep)
		}
	})
}

// TestAFiringThatGoesOnAfterALiftIsTold once, unless another correction restricts its subject.
func TestAFiringThatGoesOnAfterALiftIsTold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, blocked := range []bool{false, true} {
			w := triggerWorld(t, nil)
			k := w.key(`{"org":"acme"}`)
			first, want := w.hits(k, 5).Latest[0], 1
			if blocked {
				w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"keys":["` + k + `"]},"incident":"` + first.Incident + `","reason":"r"}`)
				want = 0
			}
			w.ok(200, "POST", "/incidents/"+first.Incident+"/status", `{"to":"contained"}`, nil)
			w.lifts(first.Run)
			for range 3 {
				w.clock.advance(15 * time.Minute)
				if v := w.hits(k, 5); v.Fired != 1 || len(w.toldAgain()) != want {
					t.Fatalf("blocked %v: %d firings, told %q", blocked, v.Fired, w.toldAgain())
				}
				w.restart()
			}
			var v api.Incident
			if w.ok(200, "GET", "/incidents/"+first.Incident, "", &v); strings.Contains(v.NextStep, "key-hits-filters reached its threshold again") == blocked {
				t.Errorf("blocked %v, next: %s", blocked, v.NextStep)
			}
		}
	})
}

package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/testx/bubble"
)

// TestTwoPeopleStopTheSame: the second one is told who has done it, and nothing is doubled, unless
// the second stop does more.
func TestTwoPeopleStopTheSame(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.gate("gw-1", true)
		bea := w.hire("bea", "commander").Token
		w.open(`{"title":"leak","entry":"under_way","severity":"SEV-2"}`)
		w.create(strings.Replace(stopLarge, `"reason"`, `"for":"1h","reason"`, 1)) // c-1
		for _, tc := range []struct{ body, id string }{
			{`"for":"1h","scope":{"models":["sim-large"]}`, "c-1"},
			{`"for":"30m","scope":{"models":["sim-large"]}`, "c-1"},
			{`"for":"30m","scope":{"models":["sim-large"],"orgs":["acme"]}`, "c-2"}, // it stays if c-1 is lifted
			{`"scope":{"models":["sim-large"]}`, "c-3"},                             // longer
			{`"for":"1h","scope":{"all":true}`, "c-4"},                              // wider
			{`"for":"1h","scope":{"models":["sim-large"]},"incident":"i-1"`, "c-5"},
		} {
			body := `{"kind":"stop","params":{"level":"L3"},"reason":"r",` + tc.body + `}`
			var p api.Preview
			w.good(bea, "POST", "/corrections/preview", body, &p)
			var v api.Correction
			w.good(bea, "POST", "/corrections", body, &v)
			already := len(v.Warnings) > 0 && v.Warnings[0].Code == "already" && strings.Contains(v.Warnings[0].Detail, "c-1")
			if v.ID != tc.id || already != (tc.id == "c-1") || (p.Command.Outcome == "unchanged") != already {
				t.Errorf("%s: %s, %s, previewed as %s", body, v.ID, jsonText(v.Warnings), p.Command.Outcome)
			}
		}
		var v api.Correction
		if w.good(bea, "POST", "/corrections", stopLarge, &v); v.ID != "c-6" {
			t.Errorf("again by the same operator: %s", v.ID)
		}
		w.clock.advance(2 * time.Minute)
		if v := w.create(stopLarge); v.ID != "c-7" {
			t.Errorf("later: %s", v.ID)
		}
	})
}

func TestTheSameCorrectionAgainNamesTheFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.gate("gw-1", true)
		block := func(org string) string {
			w.clock.advance(time.Second)
			return jsonText(w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["` + org + `"]},"for":"1h","reason":"r"}`).Warnings)
		}
		if got := block("acme") + block("globex"); strings.Contains(got, "duplicate") {
			t.Error(got)
		}
		if got := block("acme"); !strings.Contains(got, "duplicate") || !strings.Contains(got, "c-1") {
			t.Error(got)
		}
		w.ok(200, "POST", "/corrections/c-2/lift", `{"reason":"r"}`, nil)
		if got := block("globex"); strings.Contains(got, "duplicate") {
			t.Errorf("after a lift: %s", got)
		}
		if p := w.bad(422, "invalid_field", "POST", "/corrections/c-1/except", `{"except":{"orgs":["globex"]},"reason":"r"}`); strings.Contains(p.Detail, "--except") {
			t.Errorf("andon corrections except has no such flag: %s", p.Detail)
		}
	})
}

func TestASecondCommandThatDoesMoreIsNotDropped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const stop, block = `"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]}`, `"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-large"],"orgs":["acme"]}`
		for _, tc := range []struct {
			what, first, second string
			same                bool
		}{
			{stop, `,"fallback":"sim-small"`, `,"fallback":"sim-small"`, true},
			{stop, `,"fallback":"none"`, ``, true},
			{stop, `,"fallback":"sim-small"`, ``, false},
			{stop, ``, `,"fallback":"none"`, false},
			{block, `,"public_reason":"a"`, ``, true},
			{block, `,"fallback":"sim-small"`, ``, false},
			{block, ``, `,"public_reason":"a"`, false},
			{block, ``, `,"review_in":"10m"`, false},
			{block, `,"mode":"shadow"`, ``, false},
		} {
			w := clocked(t)
			w.gate("gw-1", true)
			bea := w.hire("bea", "commander").Token
			first := w.create(`{"reason":"a",` + tc.what + tc.first + `}`)
			var second api.Correction
			w.good(bea, "POST", "/corrections", `{"reason":"b",`+tc.what+tc.second+`}`, &second)
			if (first.ID == second.ID) != tc.same {
				t.Errorf("%s with %s, then with %s: %s and %s", tc.what, tc.first, tc.second, first.ID, second.ID)
			}
		}
	})
}

// TestTwoPeopleOpenTheSameCase: there is one incident, and the second one hears its id.
func TestTwoPeopleOpenTheSameCase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		bea := w.hire("bea", "commander").Token
		w.ok(201, "POST", "/signals", `{"type":"alert","source":"monitor","title":"odd answers"}`, nil)
		w.open(`{"title":"odd answers","cases":["t-1"]}`)
		var v api.Incident
		w.good(bea, "POST", "/incidents", `{"title":"large is odd","cases":["t-1"]}`, &v)
		if v.ID != "i-1" || len(v.Warnings) == 0 || !strings.HasPrefix(v.Warnings[0], "Case t-1 is already part of incident i-1, which ann created") {
			t.Errorf("%s", jsonText(v))
		}
		if p := w.fails(incident.CodeState, bea, "POST", "/incidents", `{"title":"large is odd","cases":["t-1"],"severity":"SEV-1"}`); !strings.Contains(p.Detail, "i-1") || !strings.Contains(p.Hint, "andon incidents show i-1") {
			t.Errorf("%+v", p)
		}
		var all api.IncidentList
		if w.ok(200, "GET", "/incidents", "", &all); all.Total != 1 {
			t.Errorf("%d incidents", all.Total)
		}
	})
}

// TestSeveralLiftsAreOneRequest: what needs approval is asked once, and what needs none is lifted.
func TestSeveralLiftsAreOneRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.create(stopLarge)                                                                                              // c-1
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)                   // c-2
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"r","mode":"shadow"}`) // c-3
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"r"}`)                // c-4
		a := w.asked(tok["com"], "/corrections/c-1/lift", `{"reason":"fixed","also":["c-2","c-3","c-4"]}`)
		if a.Takes.Approvals != 2 || len(a.Changes) != 3 || strings.Join(a.Subjects, " ") != "c-1 c-2 c-4" || w.get("c-3").State != "lifted" {
			t.Fatalf("%s", jsonText(a))
		}
		if _, p, _ := w.by(tok["co2"], "POST", "/corrections/c-2/lift", `{"reason":"r"}`); p == nil || p.Code != "approval_open" || !strings.Contains(p.Detail, a.ID) {
			t.Errorf("asked twice: %+v", p)
		}
		w.ok(200, "POST", "/corrections/c-4/lift?break_glass=true", `{"reason":"r"}`, nil)
		if v := w.act(a.ID); v.State != "open" || len(v.Changes) != 2 {
			t.Errorf("%s", jsonText(v))
		}
		for _, who := range []string{"ap1", "ap2"} {
			w.good(tok[who], "POST", "/approvals/"+a.ID+"/approve", `{}`, nil)
		}
		if v := w.act(a.ID); v.State != "carried" || w.get("c-1").State != "lifted" || w.get("c-2").State != "lifted" {
			t.Errorf("%s", jsonText(v))
		}
		w.fails("not_in_force", tok["com"], "POST", "/corrections/c-1/lift", `{"reason":"r","also":["c-2"]}`)
	})
}

package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
)

// TestRequestsFollowTheirSubject: a request waits as long as what it is about is unchanged.
// When that has ended, the request goes away by itself, and says why.
func TestRequestsFollowTheirSubject(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house, nil)
		w.create(stopLarge)                                                                                                                          // c-1
		w.create(`{"kind":"rate","params":{"metric":"requests","limit":5,"window":"1m"},"scope":{"models":["sim-small"]},"for":"10m","reason":"r"}`) // c-2
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)                                               // c-3
		restore := w.asked(tok["com"], "/restore", `{"before":"c-1","reason":"fixed"}`)
		lift := w.asked(tok["com"], "/corrections/c-3/lift", `{"reason":"fixed"}`)
		if len(restore.Changes) != 3 || len(lift.Changes) != 1 || lift.Changes[0].Subject != "c-3" || !wordstest.Match(lift.Changes[0].Then, "requests are served again for org acme; some...fallback...c-1 to sim-small)") {
			t.Errorf("%s\n%s", jsonText(restore.Changes), jsonText(lift.Changes))
		}
		w.clock.advance(11 * time.Minute)
		w.clerk(t, func() bool { return w.get("c-2").State == "expired" })
		if v := w.act(restore.ID); v.State != "open" || len(v.Changes) != 2 {
			t.Fatalf("%s", jsonText(v))
		}
		w.ok(200, "POST", "/corrections/c-3/lift?break_glass=true", `{"reason":"r"}`, nil)
		w.clerk(t, func() bool { return w.act(lift.ID).State != "open" })
		if v := w.act(lift.ID); v.State != "failed" || v.Why != "c-3 was lifted by first" && !strings.HasPrefix(v.Why, "c-3 was lifted by ") || len(v.Answers) != 0 {
			t.Fatalf("%s", jsonText(v))
		}
		for _, who := range []string{"ap1", "ap2"} {
			if st, p, _ := w.by(tok[who], "POST", "/approvals/"+restore.ID+"/approve", `{}`); st != 200 {
				t.Fatal(p)
			}
		}
		if v := w.act(restore.ID); v.State != "carried" || w.get("c-1").State != "lifted" {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

// TestAChoiceFollowsItsSubject: a decision that restores an earlier state is carried out, whatever
// happened to other corrections while it waited.
func TestAChoiceFollowsItsSubject(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.token = tok["com"]
		w.create(stopLarge) // c-1
		w.decision("POST", "/decisions", asking(``, `{"title":"back","restore":{"before":"c-1"}}`))
		a := w.asked(tok["com"], "/decisions/d-1/decide", `{"option":2,"rationale":"fixed"}`)
		other := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`).ID
		for _, who := range []string{"ap1", "ap2"} {
			w.good(tok[who], "POST", "/approvals/"+a.ID+"/approve", `{}`, nil)
		}
		if v := w.act(a.ID); v.State != "carried" || w.get("c-1").State != "lifted" || w.get(other).State != "active" {
			t.Errorf("%s", jsonText(v))
		}
	})
}

// TestWhoIsServedAgain: approvers see who gets access back, and who does not yet.
func TestWhoIsServedAgain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.create(stopLarge) // c-1, L3
		lift := w.asked(tok["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`)
		for _, tc := range []struct{ beside, then string }{
			{"", "requests are served again for model sim-large"},
			{strings.Replace(stopL2, `"reason"`, `"fallback":"none","reason"`, 1), "not served yet, because correction c-2 refuses the same callers"},
			{`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`, "requests are served again for model sim-large; some...refused by c-3"},
			{`{"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["acme"]},"reason":"r"}`, "requests are served again for model sim-large; some...refused by c-4"},
			{`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`, "requests are served again for model sim-large"},
			{`{"kind":"rate","params":{"metric":"requests","limit":5,"window":"1m"},"scope":{"all":true},"reason":"r"}`, "requests are served again for model sim-large"},
			{stopL2, "not yet served by the requested model...fallback...c-7 to sim-small)"},
		} {
			id := ""
			if tc.beside != "" {
				id = w.create(tc.beside).ID
			}
			if c := w.act(lift.ID).Changes; len(c) != 1 || !wordstest.Match(c[0].Then, tc.then) {
				t.Errorf("beside %s: %+v, want %s", tc.beside, c, tc.then)
			}
			if id != "" && tc.beside != stopL2 { // the last one stays: break-glass has a limit
				w.ok(200, "POST", "/corrections/"+id+"/lift?break_glass=true", `{"reason":"r"}`, nil)
			}
		}
	})
}

// TestShadowNeedsNobody: a correction in shadow mode changes nothing for callers.
func TestShadowNeedsNobody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.token = tok["res"]
		v := w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"mode":"shadow","reason":"r"}`)
		if v.Ratification != nil {
			t.Errorf("%s", jsonText(v.Ratification))
		}
		w.ok(200, "POST", "/corrections/"+v.ID+"/lift", `{"reason":"seen enough"}`, nil)
		if w.get(v.ID).State != "lifted" {
			t.Error("it stands")
		}
		w.token = tok["com"]
		real := w.create(stopLarge)
		if st, _, _ := w.by(tok["res"], "POST", "/corrections/"+real.ID+"/lift", `{"reason":"r"}`); st != 403 {
			t.Errorf("a responder lifts a real stop: %d", st)
		}
		var list api.ApprovalList
		if w.ok(200, "GET", "/approvals", "", &list); len(list.Approvals) != 0 {
			t.Errorf("%s", jsonText(list))
		}
	})
}

func TestARevokedKeyIsNotSaidToBeServedAgain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.key(`{"org":"acme"}`)
		w.key(`{"org":"acme"}`)
		w.key(`{"org":"globex"}`)
		for _, id := range []string{"k-1", "k-3"} {
			w.ok(200, "DELETE", "/keys/"+id+"?reason=r", "", nil)
		}
		for scope, want := range map[string]string{
			`{"keys":["k-1"]}`: "not served: requests with k-1 get status 401", `{"keys":["k-1","k-2"]}`: "requests are served again for key k-1 or k-2; requests with k-1 get status 401",
			`{"orgs":["globex"]}`: "requests are served again for org globex; requests with k-3 get status 401", `{"orgs":["acme"]}`: "requests are served again for org acme",
		} {
			id := w.create(`{"kind":"access","params":{"mode":"block"},"scope":` + scope + `,"reason":"r"}`).ID
			a := w.asked(tok["com"], "/corrections/"+id+"/lift", `{"reason":"fixed"}`)
			if got, _, _ := strings.Cut(w.act(a.ID).Changes[0].Then, ", because"); got != want {
				t.Errorf("%s: %s", scope, got)
			}
			for _, who := range []string{"ap1", "ap2"}[:a.Takes.Approvals] {
				w.good(tok[who], "POST", "/approvals/"+a.ID+"/approve", `{}`, nil)
			}
		}
		var e api.Explanation
		if w.ok(200, "GET", "/explain?key=k-1", "", &e); e.Models[0].Outcome != "refused" {
			t.Errorf("%+v", e.Models)
		}
	})
}

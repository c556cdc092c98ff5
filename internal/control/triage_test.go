package control

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// burst returns the body of a request with n signals. more returns further members of each.
func burst(n int, more func(i int) string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = `{"type":"flood","source":"scanner","title":"again","severity":"SEV-3"` + more(i) + `}`
	}
	return `{"signals":[` + strings.Join(all, ",") + `]}`
}

func keyed(i int) string { return fmt.Sprintf(`,"dedup_key":"k%d"`, i) }

func (w *world) triageCase(id string) (k api.TriageCase) {
	w.t.Helper()
	w.ok(200, "GET", "/cases/"+id, "", &k)
	return k
}

func TestABurstIsCountedExactly(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		dir := filepath.Join(w.dir, "signals")
		var v api.SignalsTaken
		w.ok(200, "POST", "/signals", burst(1500, keyed), &v)
		if v.Accepted != 1500 || v.Repeated != 0 {
			t.Fatalf("%s", jsonText(v))
		}
		var one api.SignalTaken
		w.ok(201, "POST", "/signals", `{"type":"flood","source":"scanner","title":"more","severity":"SEV-3","count":500,"amounts":{"tokens":1.5}}`, &one)
		if one.ID != "g-1401" || one.Case != "t-1" || one.Count != 500 {
			t.Errorf("%s", jsonText(one))
		}
		for round, lose := range []string{"nothing", "cases.json"} { // a crash can come before any checkpoint
			w.stop()
			must(t, os.RemoveAll(filepath.Join(dir, lose)))
			w.start()
			if w.ok(200, "POST", "/signals", burst(1500, keyed), &v); v.Repeated != 1500 {
				t.Errorf("without %s, sent again: %s", lose, jsonText(v))
			}
			if k := w.triageCase("t-1"); k.Count != 2000 || k.Logged != 1900 || k.Repeats != 1500*(round+1) || k.Key.String() != "flood from scanner" {
				t.Errorf("without %s: %d signals, %d logged, %d repeats", lose, k.Count, k.Logged, k.Repeats)
			}
		}
		if size := w.c.Cfg.Log.Size(); size > 210 {
			t.Errorf("%d entries", size)
		}
	})
}

// TestABurstNeedsNoCommand holds the lock that every command takes.
func TestABurstNeedsNoCommand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		body := burst(300, func(int) string { return "" })
		w.ok(200, "POST", "/signals", body, nil)
		w.c.BetweenCommands(func(*state.State) {
			if w.ok(200, "POST", "/signals", body, nil); w.triageCase("t-1").Count != 600 {
				t.Error("not counted")
			}
		})
	})
}

func TestTriggersCountEachSignalOfABurstOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.applyPlan(examplePlan(t, func(p *plan.Plan) {
			hour, team := correction.Duration(time.Hour), p.Teams[0].Name
			p.Signals = append(p.Signals, plan.SignalType{Name: "flood"})
			p.Triggers = append(p.Triggers, plan.Trigger{Name: "flood", Signal: "flood", Count: 302, Window: hour, Owner: team},
				plan.Trigger{Name: "last", Signal: "flood", Where: map[string]string{"last": "true"}, Count: 1, Window: hour, Owner: team})
		}), 0)
		opened := func(n int) (list api.IncidentList) {
			testx.WaitFor(t, "a trigger fires", func() bool { w.ok(200, "GET", "/incidents", "", &list); return list.Total >= n })
			return list
		}
		w.ok(200, "POST", "/signals", burst(300, keyed), nil)
		w.ok(200, "POST", "/signals", burst(300, keyed), nil)
		w.ok(200, "POST", "/signals", burst(1, func(int) string { return `,"data":{"last":true}` }), nil)
		if list := opened(1); list.Total != 1 || !strings.Contains(list.Incidents[0].Title, "last") {
			t.Fatalf("after 301 signals: %s", jsonText(list))
		}
		w.ok(200, "POST", "/signals", burst(1, func(int) string { return "" }), nil)
		opened(2)
	})
}

func TestTheAnswerToASignalSaysWhatIsOdd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := timed(t)
		at := func(d time.Duration) string { return w.clock.Now().Add(d).Format(time.RFC3339) }
		send := func(kind string, d time.Duration) (v api.SignalTaken) {
			w.ok(201, "POST", "/signals", `{"type":"`+kind+`","source":"s","title":"t","observed_at":"`+at(d)+`"}`, &v)
			return v
		}
		if v := send("report.custmer", 0); len(v.Warnings) != 1 || !strings.Contains(v.Warnings[0].Detail, `Did you mean "report.customer"`) {
			t.Errorf("%s", jsonText(v))
		}
		if v := send("report.customer", time.Hour); v.EarlyMS < 3_500_000 || !v.ObservedAt.Equal(v.At) || len(v.Warnings) != 1 || v.Warnings[0].Code != "clock" {
			t.Errorf("%s", jsonText(v))
		}
		if v := send("report.customer", -time.Hour); v.LateMS < 3_600_000 || len(v.Warnings) != 1 {
			t.Errorf("%s", jsonText(v))
		}
		p := w.bad(422, "invalid_field", "POST", "/signals", `{"type":"a","source":"s","title":"t","observed_at":"2099-12-03T12:00:00Z"}`)
		if !strings.Contains(p.Detail, "2099-12-03T12:00:00Z") || !strings.Contains(p.Detail, "2099-11-26T12:") {
			t.Errorf("%+v", p)
		}
		if p := w.bad(413, "body_too_large", "POST", "/signals", `{"text":"`+strings.Repeat("x", 10<<20)+`"}`); !strings.Contains(p.Detail, "8 MiB") {
			t.Errorf("%+v", p)
		}
		var v api.SignalsTaken
		wrong := []string{`"count":-1`, `"amounts":{"spend":-2}`, `"amounts":{"":1}`, `"observed_at":"2099-01-02T00:00:00Z","ended_at":"2099-01-01T00:00:00Z"`, `"observed_at":"0001-01-01T01:00:00+05:00"`, `"group":" g"`}
		if w.ok(200, "POST", "/signals", burst(len(wrong), func(i int) string { return "," + wrong[i] }), &v); len(v.Refused) != len(wrong) {
			t.Errorf("%s", jsonText(v))
		}
	})
}

func TestPagesNameThePersonAndOutlastARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pager := newReceived(t, "pager", "page")
		w := timed(t, pager)
		w.applyPlan(examplePlan(t, nil), 0)
		w.clock.advance(11 * time.Hour) // midnight in Berlin
		for i, want := range []string{"oncall-2 oncall-3", "oncall-2 oncall-3", "oncall-3 lead-1"} {
			w.ok(201, "POST", "/signals", fmt.Sprintf(`{"type":"odd","source":"monitor %d","title":"at acme"}`, i), nil)
			pager.wait(t, i+1)
			m := payload(t, pager.Taken()[i]).Data
			if p := m.Page; p.Person+" "+p.Deputy != want || p.Phone != "+49 30 555 0100" || !p.Wakes || !strings.Contains(m.Says, p.Phone) || strings.Contains(m.Says, "acme") {
				t.Fatalf("page %d: %s", i+1, jsonText(m))
			}
			testx.WaitFor(t, "the delivery is recorded", func() bool { return w.endpoint("pager").Waiting == 0 })
			w.restart()
		}
		w.ok(201, "POST", "/signals", `{"type":"odd","source":"mild","title":"t","severity":"SEV-4"}`, nil)
		must(t, w.c.paging.Tell(t.Context()))
		w.ok(200, "POST", "/cases/t-1/assess", `{"text":"seen"}`, nil)
		pager.wait(t, 4)
		w.clock.advance(8 * time.Hour)
		told := pager.wait(t, 5)
		if !strings.HasPrefix(told[3], "alert.page.over") || !strings.Contains(told[4], "postponed until morning (t-4); oncall-2 was paged 2 times") {
			t.Errorf("%s", strings.Join(told, "\n"))
		}
	})
}

func TestABreachOfDetectWithinIsEscalatedAndShown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pager := newReceived(t, "pager", "page")
		w := timed(t, pager)
		w.applyPlan(examplePlan(t, func(p *plan.Plan) {
			p.Threats[1].Indicators = append(p.Threats[1].Indicators, plan.Indicator{Name: "canary", Signal: "canary.seen"})
		}), 0)
		w.ok(201, "POST", "/signals", `{"type":"canary.seen","source":"scanner","title":"t"}`, nil)
		w.ok(201, "POST", "/signals", `{"type":"odd","source":"scanner","title":"t","severity":"SEV-3"}`, nil)
		pager.wait(t, 2)
		w.clock.advance(16 * time.Minute)
		must(t, w.c.paging.Tell(t.Context()))
		if told := pager.wait(t, 4); !strings.Contains(told[2], "for oncall-2") || !strings.Contains(told[3], "for lead-1") || !strings.Contains(told[3], "within 15m") {
			t.Errorf("%s", strings.Join(told, "\n"))
		}
		var list api.TriageCaseList
		if w.ok(200, "GET", "/cases?overdue=true", "", &list); list.Total != 1 || !list.Cases[0].Detection.Breached || list.Cases[0].Detection.Threat != "leaking-data" {
			t.Errorf("%s", jsonText(list))
		}
		if w.ok(200, "GET", "/cases?order=urgent&limit=1", "", &list); list.Total != 2 || list.Cases[0].ID != "t-1" {
			t.Errorf("%s", jsonText(list))
		}
		if !slices.ContainsFunc(w.waiting("triage"), func(x api.WaitingItem) bool { return x.ID == "t-1" && x.Late }) {
			t.Errorf("%s", jsonText(w.waiting("triage")))
		}
	})
}

// waiting returns the overview's items of a kind.
func (w *world) waiting(kind string) []api.WaitingItem {
	w.t.Helper()
	var o api.Overview
	w.ok(200, "GET", "/overview", "", &o)
	return slices.DeleteFunc(o.Waiting, func(x api.WaitingItem) bool { return x.Kind != kind })
}

func TestAMuteIsVisibleAndExpires(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		hook := newReceived(t, "hook", "case", "ending")
		w := timed(t, hook)
		const noise = `{"type":"drift","source":"monitor","title":"t","severity":"SEV-4"}`
		w.ok(201, "POST", "/signals", noise, nil)
		if p := w.bad(422, "invalid_field", "POST", "/mutes", `{"case":"t-1","for":"1h","reason":"r"}`); !strings.Contains(p.Detail, "during its first week") {
			t.Errorf("%+v", p)
		}
		hook.wait(t, 1)
		w.clock.advance(8 * 24 * time.Hour)
		w.ok(201, "POST", "/signals", noise, nil)
		w.ok(200, "POST", "/cases/t-2/close", `{"reason":"benign"}`, nil)
		var p api.MutePreview
		if w.ok(200, "POST", "/mutes/preview", `{"case":"t-2"}`, &p); p.Says != "drift from monitor" || p.Signals != 1 || p.EndsAt != 10 {
			t.Errorf("%s", jsonText(p))
		}
		w.bad(422, "invalid_field", "POST", "/mutes", `{"case":"t-2","for":"1h"}`)
		var m api.Mute
		w.ok(201, "POST", "/mutes", `{"case":"t-2","for":"1h","reason":"being fixed"}`, &m)
		w.ok(201, "POST", "/signals", noise, nil)
		hook.wait(t, 3)
		testx.WaitFor(t, "the deliveries are recorded", func() bool { return w.endpoint("hook").Waiting == 0 })
		w.restart()
		if k := w.triageCase("t-3"); k.Mute != m.ID || k.Follows != "t-2" || k.Precision.Says() != "0 of 1" || len(w.waiting("mute")) != 1 {
			t.Errorf("%s\n%s", jsonText(k), jsonText(w.waiting("mute")))
		}
		w.clock.advance(time.Hour)
		if told := hook.wait(t, 4); told[3] != "alert.ending Mute m-1 has expired. It matched 1 signal and suppressed 1 alert about t-3." {
			t.Errorf("%s", strings.Join(told, "\n"))
		}
		if w.ok(200, "POST", "/mutes/m-1/end", `{}`, &m); m.State != "expired" || len(w.waiting("mute")) != 0 {
			t.Errorf("%s", jsonText(m))
		}
		w.bad(404, "not_found", "POST", "/mutes/m-2/end", `{}`)
	})
}

func TestAPoorSourceWaitsForItsOwner(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for i := range 10 {
			w.ok(201, "POST", "/signals", `{"type":"drift","source":"monitor","title":"t"}`, nil)
			w.ok(200, "POST", fmt.Sprintf("/cases/t-%d/close", i+1), `{"reason":"false_positive"}`, nil)
		}
		must(t, w.c.paging.Tell(t.Context()))
		var o api.SignalOutcomes
		if w.ok(200, "GET", "/signals/outcomes", "", &o); len(o.Tasks) != 1 || o.Outcomes[0].Judged != 10 || len(w.waiting("detector")) != 1 {
			t.Fatalf("%s", jsonText(o))
		}
		const review = `{"source":"monitor","type":"drift","reason":"threshold raised"}`
		if w.ok(200, "POST", "/signals/outcomes/reviews", review, nil); len(w.waiting("detector")) != 0 {
			t.Error("the task stays")
		}
		w.bad(404, "not_found", "POST", "/signals/outcomes/reviews", review)
	})
}

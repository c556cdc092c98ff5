package app

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/app/config"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/playbook"
	"andon/recovery/stage"
)

const (
	stopOfLarge = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"wrong doses"}`
	because     = `{"reason":"a test"}`

	// slowStages only move when an operator advances them.
	slowStages = `"steps":[{"who":{"orgs":["acme"]},"soak":"1h"},{"share":1}]`
)

func (in *installation) post(path, body string) (v api.Restoration) {
	in.t.Helper()
	var out any
	if strings.HasPrefix(path, "/restorations") {
		out = &v
	}
	in.command(in.a.OperatorToken, "POST", path, body, out)
	return v
}

// restorationWhen waits until a restoration meets a condition, and the gateway enforces that.
func (in *installation) restorationWhen(id string, met func(*api.Restoration) bool) (v api.Restoration) {
	in.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		v = api.Restoration{}
		if in.command(in.a.OperatorToken, "GET", "/restorations/"+id, "", &v); met(&v) {
			return v
		} else if time.Now().After(deadline) {
			in.t.Fatalf("waited in vain:\n%s", in.printed("restorations", "show", id))
		}
	}
}

func inState(state string, step int) func(*api.Restoration) bool {
	return func(v *api.Restoration) bool { return v.State == state && v.Step == step }
}

// gateSays is the condition that a gate knows something.
func gateSays(text string, holds stage.Truth, detail string) func(*api.Restoration) bool {
	return func(v *api.Restoration) bool {
		return slices.ContainsFunc(slices.Concat(v.Gates, v.Breach), func(g stage.Reading) bool {
			return strings.Contains(g.Text, text) && g.Holds == holds && strings.Contains(g.Is+g.Why, detail)
		})
	}
}

// inbox takes alerts and notices.
type inbox struct {
	*httptest.Server
	mu   sync.Mutex
	text string
}

func newInbox(t *testing.T) *inbox {
	b := &inbox{}
	b.Server = bubble.NewServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.text += string(body) + "\n"
	}))
	t.Cleanup(b.Close)
	return b
}

func (b *inbox) gets(in *installation, text string) {
	in.t.Helper()
	in.eventually("a message says "+text, func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return strings.Contains(b.text, text)
	})
}

func TestAccessReturnsInStagesAndABreachRestrictsAgain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		alerts := newInbox(t)
		in := install(t, func(c *config.Config) {
			c.Control.Alerts = []config.Alert{{Name: "pager", URL: alerts.URL, Secret: "whsec_" + strings.Repeat("k", 32), Events: []string{"restoration"}}}
		})
		var keys []string
		for i := range 40 {
			keys = append(keys, in.key(fmt.Sprintf(`{"org":"acme","user":"user-%d"}`, i)))
		}
		// served returns the callers whose prompt with a word is served.
		served := func(word string) (out []string) {
			for _, key := range keys {
				if status, _, _ := in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key, `{"model":"sim-large","messages":[{"role":"user","content":"`+word+`"}]}`); status == 200 {
					out = append(out, key)
				}
			}
			return out
		}
		in.post("/corrections", stopOfLarge)
		in.post("/corrections", `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["zebra"],"action":"block"}},"scope":{"models":["sim-large"]},"reason":"a leak"}`)
		in.says(in.printed("restore", "c-1", "c-2", "--preview"), "in 3 stages", "from Andon's defaults", "1...10%", "errors stay below 5% and no filter or judge matches", "Nothing has changed")

		// The first stage needs one call, and the second more than it gets.
		v := in.post("/restorations", `{"corrections":["c-1","c-2"],"reason":"fixed","steps":[{"share":0.4,"soak":"1s"},{"share":0.8,"soak":"1h","breach":"finds >= 1"},{"share":1}]}`)
		if v.ID != "rs-1" || v.State != "running" || v.Step != 1 || len(v.Gates) != 6 {
			t.Fatalf("%+v", v)
		}
		in.post("/restorations/rs-1/pause", because)
		first := served("hello")
		in.post("/restorations/rs-1/resume", because)
		in.restorationWhen("rs-1", inState("running", 2))
		second := served("hello")
		if len(first) == 0 || len(second) <= len(first) || slices.ContainsFunc(first, func(key string) bool { return !slices.Contains(second, key) }) {
			t.Fatalf("the first stage serves %d callers, and the second %d, who must include them", len(first), len(second))
		}
		in.restorationWhen("rs-1", func(v *api.Restoration) bool { return v.Counts.Served == int64(len(second)-len(first)) })
		in.says(in.printed("status", "--all"), "rs-1 is running", "stage 2 of 3")

		keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(first, key) })
		served("zebra") // the filter only counts for the callers of the second stage
		v = in.restorationWhen("rs-1", inState("tightened", 1))
		if still := served("hello"); len(still) > 0 || v.Cause != "breach" || !strings.HasPrefix(v.Why, "filter or judge matches reach 1 (measured: ") {
			t.Errorf("%d callers of the second stage are served: %+v", len(still), v)
		}
		in.says(in.printed("show", "c-1"), "stage opened")
		if !slices.Contains(v.Next.Roles, "commander") {
			t.Error("it can be resumed by", v.Next.Roles)
		}
		in.expect("a caller of the proven stage", 200, first[0], "sim-large")
		alerts.gets(in, "2 of restoration rs-1 breached its limits, so access went back to stage 1")
		in.says(in.printed("status", "--all"), "! ...rs-1...crossed a safety limit...filter or judge matches reach 1")
		in.refuses("POST", "/restorations/rs-1/advance", because, "restoration_state")

		in.says(in.printed("restorations", "resume", "rs-1", "--soak", "1s"), "rs-1 is running", "stage 2 of 3")
		alerts.gets(in, "alert.restoration.over")
		in.restorationWhen("rs-1", func(v *api.Restoration) bool {
			if v.Step == 3 { // every caller may have been in the second stage
				keys = append(keys, in.key(fmt.Sprintf(`{"org":"acme","user":"user-%d"}`, 100+len(keys))))
			}
			served("hello")
			return v.State == "done"
		})
		if ids := in.inOrder(); len(ids) > 0 || len(served("zebra")) != len(keys) {
			t.Errorf("still in force: %v", ids)
		}
		in.says(in.printed("restorations", "list"), "rs-1  done", "3 of 3")
	})
}

func TestStagesAreSetByThePlanAndApprovedAsAWhole(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, desk := install(t), newInbox(t)
		lead := in.team(func(p *plan.Plan) {
			p.WayBack = plan.WayBackRequired
			p.Restoration = &stage.Stages{Steps: []stage.Stage{{Who: &correction.Scope{Orgs: []string{"acme"}}, Soak: correction.Duration(time.Hour), Breach: "p95_ms > before.p95_ms + 1e6"}, {Share: new(1.0)}}}
			i := slices.IndexFunc(p.Playbooks, func(b playbook.Playbook) bool { return b.Name == "misused-account" })
			p.Playbooks[i].Restoration = &stage.Stages{Steps: []stage.Stage{{Share: new(0.25)}}}
			p.Contacts = append(p.Contacts, plan.Contact{Name: "desk", VerifiedAt: p.Contacts[0].VerifiedAt, Channels: []plan.Channel{{Kind: "webhook", Address: desk.URL}}})
			p.Dependants = append(p.Dependants, plan.Dependant{Name: "shop", Orgs: []string{"initech"}, Models: []string{"sim-large"}, Criticality: "low", Notice: correction.Duration(time.Minute), Contacts: []string{"desk"}})
		}, map[string]string{})["lead-1"]
		approve := func(v api.Restoration) {
			in.command(lead, "POST", "/approvals/"+v.Approval.ID+"/approve", because, nil)
		}
		in.expect("before the stop", 200, in.d.CallerKey, "sim-large")
		in.recorded("model=sim-large", 1)
		in.post("/corrections?hold_down=override", strings.Replace(stopOfLarge, `"reason"`, `"for":"10m","reason"`, 1))
		desk.gets(in, `"kind":"first"`)
		in.refuses("POST", "/corrections/c-1/lift", because, "way_back_required")

		v := in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed"}`)
		in.command(lead, "POST", "/approvals/"+v.Approval.ID+"/decline", because, nil)
		in.restorationWhen("rs-1", inState("aborted", 0))

		v = in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed"}`)
		if a := v.Approval; v.State != "waiting" || !strings.Contains(a.Says, " as "+v.ID) || !strings.Contains(fmt.Sprint(a.Changes), "stage 2 org acme all callers; passes after 1h") {
			t.Fatalf("%+v\n%+v", v, a)
		}
		in.says(fmt.Sprint(v.Approval.Changes), "stage 1 of rs-2 restores access")
		in.refuses("POST", "/restorations/rs-2/resume", because, "must be approved")
		in.expect("before the approval", 503, in.d.CallerKey, "sim-large")
		approve(v)
		in.expect("in the first stage", 200, in.d.CallerKey, "sim-large")
		var stop api.Correction
		if in.command(lead, "GET", "/corrections/c-1", "", &stop); time.Until(stop.ExpiresAt) < 2*time.Hour || stop.Restoration != "rs-2" {
			t.Errorf("it ends at %s, in the middle of %q", stop.ExpiresAt, stop.Restoration)
		}
		in.eventually("the baseline is in the ledger", func() bool {
			return strings.Contains(in.printed("ledger", "log"), "latency from before correction c-1 were recorded")
		})
		desk.gets(in, "Until: further notice") // the stage is for acme, but the end moves

		// What an approver has seen no longer counts after a tightening.
		asked := in.post("/restorations/rs-2/advance", because)
		if says := asked.Next.Says; !strings.HasSuffix(says, "if the current stage passes; "+asked.Approval.ID+" is waiting for approval") {
			t.Errorf("the gates open the next stage without that approval: %s", says)
		}
		if next := in.post("/restorations/rs-2/tighten", because).Next; next.Command != "andon restorations resume rs-2" {
			t.Errorf("after the tightening: %+v", next)
		}
		in.do("POST", in.a.ControlURL()+"/api/v1/approvals/"+asked.Approval.ID+"/approve", lead, because)
		in.restorationWhen("rs-2", func(v *api.Restoration) bool { return inState("tightened", 0)(v) && v.Approval == nil })
		in.expect("after the tightening", 503, in.d.CallerKey, "sim-large")
		for _, do := range []string{"resume", "advance", "advance"} {
			approve(in.post("/restorations/rs-2/"+do, because))
		}
		for i, x := range in.restorationWhen("rs-2", inState("done", 2)).Steps {
			if x.State != "passed" || !x.Advanced {
				t.Errorf("stage %d without passing its gates, and is shown as %s", i+1, x.Shown())
			}
		}
		desk.gets(in, `"kind":"last"`)

		in.post("/playbooks/misused-account/stop-gap", `{"vars":{"key":"k-1"},"reason":"a test"}`)
		if v = in.post("/restorations", `{"corrections":["c-2"],"preview":true}`); v.Source != "the playbook misused-account" || len(v.Steps) != 1 {
			t.Errorf("%+v", v)
		}
		in.post("/corrections/c-2/lift", `{"reason":"a test","at_once":true}`)
	})
}

func TestGatesReadSignalsAndTheHourBefore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.expect("before the stop", 200, in.d.CallerKey, "sim-large")
		in.recorded("model=sim-large", 1)
		in.post("/corrections", stopOfLarge)
		const gates = `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h","pass":"signals['%s'] == 0 && before.error_rate == 0.0","breach":"signals['report.customer'] >= 2"}]}`
		in.refuses("POST", "/restorations", fmt.Sprintf(gates, "report.costumer"), "Did you mean report.customer?")
		in.post("/restorations", fmt.Sprintf(gates, "report.customer"))
		in.restorationWhen("rs-1", gateSays("before.error_rate", stage.Yes, ""))
		in.restorationWhen("rs-1", gateSays("== 0", stage.Unknown, "signal_senders"))
		report := func(title, model string) {
			in.post("/signals", `{"type":"report.customer","source":"help-desk","title":"`+title+`","subject":{"models":["`+model+`"]}}`)
		}
		report("about another model", "sim-small")
		in.restorationWhen("rs-1", gateSays("signals", stage.Yes, "= 0"))
		report("wrong again", "sim-large")
		in.restorationWhen("rs-1", gateSays("signals", stage.No, "'] = 1"))
		report("and again", "sim-large")
		in.restorationWhen("rs-1", inState("tightened", 0))
		in.expect("after the breach", 503, in.d.CallerKey, "sim-large")

		// A case that has not passed keeps the first stage closed.
		in.post("/restorations/rs-1/resume", `{"reason":"again","steps":[{"share":1,"pass":"eval['faces']"}]}`)
		if v := in.restorationWhen("rs-1", inState("waiting", 0)); len(v.Needs) != 1 || !strings.Contains(v.Needs[0], "eval faces has not passed") {
			t.Errorf("%q", v.Needs)
		}
	})
}

func TestOtherCommandsOpenNoStage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"misuse"}`)
		open := in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		in.refuses("POST", "/restorations", `{"corrections":["c-1"],"reason":"twice"}`, "rs-1 is already lifting correction c-1")
		if v := in.post("/restorations", `{"corrections":["c-2"],"reason":"fixed"}`); v.State != "waiting" || !strings.HasPrefix(v.Needs[0], "restoration rs-1 is still testing a stage") {
			t.Errorf("two unproven stages of one model: %+v", v)
		}
		in.post("/restorations/rs-1/tighten", because)
		in.restorationWhen("rs-2", inState("running", 1))

		in.post("/restore", fmt.Sprintf(`{"revision":%d,"reason":"as it was"}`, open.Revision))
		in.expect("after the return to a revision with an open stage", 503, in.d.CallerKey, "sim-large")
		in.restorationWhen("rs-2", inState("aborted", 0))

		in.post("/restorations/rs-1/resume", because)
		in.post("/corrections/c-1/lift", because)
		if v := in.restorationWhen("rs-1", func(v *api.Restoration) bool { return !v.Live() }); v.State != "done" || v.Cause != "overtaken" {
			t.Errorf("%+v", v)
		}
		in.post("/restore", fmt.Sprintf(`{"revision":%d,"reason":"as it was"}`, open.Revision))
		in.expect("after the stop has come back", 503, in.d.CallerKey, "sim-large")
	})
}

func TestARestorationSaysWhomItsStagesMiss(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		in.post("/corrections", strings.Replace(stopOfLarge, "sim-large", "sim-small", 1))
		in.post("/corrections", strings.Replace(stopOfLarge, `"scope":{`, `"scope":{"orgs":["globex"],`, 1))
		in.says(in.printed("restore", "c-1", "--stages", "10%,50%", "--preview"), "c-3 (Model sim-large stopped for organization globex)", "No stage covers all callers")
		if v := in.post("/restorations", `{"corrections":["c-1","c-3"],"reason":"fixed",`+slowStages+`}`); strings.Contains(strings.Join(v.Warnings, " "), "does not lift") {
			t.Errorf("%q", v.Warnings)
		}
		if review := in.printed("postmortems", "show", "c-1", "--full"); !strings.Contains(review, "applied c-1: Model sim-large stopped.") || strings.Contains(review, "access restored") {
			t.Errorf("the stop was applied to all callers:\n%s", review)
		}
	})
}

func TestARestorationNamesWhatStillRefusesItsCallers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		in.post("/corrections", strings.Replace(stopOfLarge, `"scope":{`, `"scope":{"orgs":["globex"],`, 1))
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		in.says(in.printed("restorations", "show", "rs-1"), "may still be refused by c-2")
	})
}

func TestTheConsoleRestoresAndRestrictsAgain(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		v := in.colleague("lead-1", "commander").opens("/corrections/c-1").follows("Restore in stages").keeps("share-1", "10").reads("You need no approval")
		v.presses("Start restoration", "reason", "fixed").reads("sim-large is back for 10% of the restricted callers", "0 of 20 requests so far", "Filter matches reach 5").runs(in)
		v.presses("Open stage 2 now", "reason", "checked").reads("back for 50%", "without passing its gates")
		v.reads("Access stays open for 10% of the restricted callers").presses("Close stage", "reason", "new complaints").reads("back for 10%", "Tightened", "new complaints")
		v.opens("/").reads("is restricted again by c-1").misses("Returning").opens("/corrections/c-1").reads("rs-1 has restricted access again", "no further stage").misses("is returning").opens("/restorations/rs-1")
		v.presses("Resume", "reason", "a false alarm").reads("back for 50%").presses("Abort").reads("sim-large is still restricted")
	})
}

func (f *fleet) restorationWhen(what string, met func(*api.Restoration) bool) (v api.Restoration) {
	f.t.Helper()
	testx.WaitFor(f.t, what, func() bool {
		v = api.Restoration{}
		f.do("GET", "/restorations/rs-1", "", &v)
		return met(&v)
	})
	f.settled()
	return v
}

func TestAStageClosesWithoutTheControlPlaneAndOpensAfterItsRestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1", "gw-2")
		f.correct(stopOfLarge)
		f.do("POST", "/restorations", `{"corrections":["c-1"],"reason":"fixed","unwatched":"2s",`+slowStages+`}`, nil)
		f.settled() // A gateway that lacks the stop would serve too.
		served := func(want int) func() bool {
			return func() bool {
				return f.call("gw-1", f.key, "sim-large") == want && f.call("gw-2", f.key, "sim-large") == want
			}
		}
		testx.WaitFor(t, "the first stage is open", served(200))
		f.stopControl()
		testx.WaitFor(t, "gateways close it by themselves", served(503))
		f.startControl()
		testx.WaitFor(t, "it opens again", served(200))

		f.stopGateway("gw-2")
		if v := f.restorationWhen("a silent gateway closes the stage", inState("paused", 0)); v.Cause != "no_data" || f.call("gw-1", f.key, "sim-large") != 503 {
			t.Errorf("%+v", v)
		}
		f.startGateway("gw-2")
		testx.WaitFor(t, "it opens again", served(200))
	})
}

func TestARestoredBackupOpensNoStage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		f.correct(stopOfLarge)
		f.do("POST", "/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`, nil)
		f.restorationWhen("the first stage is open", inState("running", 1))
		copied := f.backup()
		f.do("POST", "/restorations/rs-1/tighten", because, nil)
		f.settled()
		f.stopControl()
		f.restore(copied)
		f.startControl()
		v := f.restorationWhen("every stage is closed", func(v *api.Restoration) bool {
			if status := f.call("gw-1", f.key, "sim-large"); status != 503 {
				t.Fatalf("a call got %d while the restoration is %s", status, v.State)
			}
			return inState("tightened", 0)(v)
		})
		if v.Cause != "backup" || f.call("gw-1", f.key, "sim-large") != 503 {
			t.Errorf("%+v", v)
		}
	})
}

func TestARestorationNamesACorrectionThatEndedWithoutIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		in.post("/corrections", strings.Replace(stopOfLarge, "sim-large", "sim-small", 1))
		in.post("/restorations", `{"corrections":["c-1","c-2"],"reason":"fixed",`+slowStages+`}`)
		in.post("/restorations/rs-1/tighten", because)
		in.post("/corrections/c-2/lift", because)
		in.says(in.printed("restorations", "show", "rs-1"), "c-1 (sim-large) is fully active", "c-2 (sim-small) is no longer active")
		in.says(in.post("/restorations/rs-1/abort", because).Next.Says, "restore c-1 --preview")
	})
}

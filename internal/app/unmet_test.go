package app

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// failEval adds an eval to i-1 that also fails on the fix, and runs it.
func (in *installation) failEval(name string) {
	in.t.Helper()
	in.addCase("name: moon", "name: "+name, "only=sim-large-0 ", "", "made of?", "made of, "+name+"?")
	in.runCase(in.a.OperatorToken, name, 200)
	in.evaluated(name, 1, evaluation.Failed, "")
}

func holdIDs(v *api.Restoration) (ids []string) {
	for _, u := range v.Unmet {
		if !u.Overridden {
			ids = append(ids, u.ID)
		}
	}
	return ids
}

func TestRestoration_FailingEvalHoldsUntilOverridden(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedForIncident(in.a.OperatorToken)
		in.failEval("moon")
		in.says(in.printed("restore", "c-1", "--preview"), "No stage can open or pass, because eval ev-1 is failing (moon)")

		v := in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		if v.State != "waiting" || len(v.Unmet) != 1 || v.Unmet[0].Kind != "eval" || !v.Unmet[0].Failing {
			t.Fatalf("%+v", v)
		}
		in.refuses("POST", "/restorations/rs-1/advance", because, "restoration_state")
		in.expect("while the eval fails", 503, in.d.CallerKey, "sim-large")
		in.says(in.printed("status", "--all"), "rs-1 cannot advance")
		in.refuses("POST", "/restorations/rs-1/override", `{}`, "reason")
		in.colleague("lead-1", "commander").opens("/restorations/rs-1").reads("Blocked: eval ev-1 is failing").
			presses("Override", "reason", "unrelated fault").reads("Overridden: eval ev-1")
		in.restorationWhen("rs-1", inState("running", 1))
		in.refuses("POST", "/restorations/rs-1/override", because, "restoration_state")

		// The override does not cover an eval that fails later.
		in.failEval("later")
		v = in.restorationWhen("rs-1", inState("paused", 1))
		if v.Cause != "unmet" || !slices.Equal(holdIDs(&v), []string{"ev-2"}) {
			t.Fatalf("%+v", v)
		}
		in.refuses("POST", "/restorations/rs-1/resume", because, "restoration_state")
		in.refuses("POST", "/restorations/rs-1/advance", because, "restoration_state")
		in.says(in.printed("restorations", "override", "rs-1", "--reason", "also unrelated"), "An override lets the restoration continue although eval ev-2")
		in.restorationWhen("rs-1", inState("running", 1))
		in.post("/restorations/rs-1/advance", because)
		in.post("/restorations/rs-1/advance", because)

		for _, status := range []string{"investigating", "contained", "resolved"} {
			in.post("/incidents/i-1/status", `{"to":"`+status+`"}`)
		}
		in.says(in.printed("incidents", "close", "i-1", "resolved"), "The incident is closed, but eval ev-1 is failing")
		var postmortem api.AfterAction
		in.command(in.a.OperatorToken, "GET", "/after-actions/i-1", "", &postmortem)
		in.says(fmt.Sprint(postmortem.Summary), "An override let restoration rs-1 continue although eval ev-1 is failing",
			"c-1 was lifted despite this warning", "The incident has ended, but eval ev-1 is failing")
	})
}

func TestRestoration_ContinuesOnceTheEvalPasses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedForIncident(in.a.OperatorToken)
		in.addCase()
		v := in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		if v.State != "waiting" || len(v.Unmet) != 1 || v.Unmet[0].Failing {
			t.Fatalf("an eval that has not run must hold it: %+v", v)
		}
		in.runCase(in.a.OperatorToken, "moon", 200)
		if v = in.restorationWhen("rs-1", inState("running", 1)); len(v.Unmet) > 0 {
			t.Errorf("%+v", v.Unmet)
		}
	})
}

func TestLift_WarnsOfFailingEval(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedForIncident(in.a.OperatorToken)
		in.failEval("moon")
		in.colleague("lead-1", "commander").opens("/corrections/c-1/lift").reads("eval ev-1 is failing (moon)")
		in.says(in.printed("corrections", "revert", "--before", "c-1", "--preview"), "warning: Access is being restored although eval ev-1 is failing")
		var lifted api.Correction
		in.command(in.a.OperatorToken, "POST", "/corrections/c-1/lift", because, &lifted)
		if !slices.ContainsFunc(lifted.Warnings, func(w api.Warning) bool { return w.Code == "eval_unmet" }) {
			t.Errorf("%+v", lifted.Warnings)
		}
	})
}

func TestApprover_SeesHoldsTrafficAndAnnouncement(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, desk := install(t), newInbox(t)
		for range 3 {
			in.expect("before the stop", 200, in.d.CallerKey, "sim-large")
		}
		in.expect("another model", 200, in.d.CallerKey, "sim-small")
		in.recorded("org=acme", 4)
		lead := in.team(func(p *plan.Plan) {
			p.Contacts = append(p.Contacts, plan.Contact{Name: "desk", VerifiedAt: p.Contacts[0].VerifiedAt,
				Channels: []plan.Channel{{Kind: "webhook", Address: desk.URL}}})
			p.Dependants = append(p.Dependants, plan.Dependant{Name: "shop", Orgs: []string{"initech"}, Models: []string{"sim-large"},
				Criticality: "low", Notice: correction.Duration(time.Minute), Contacts: []string{"desk"}})
		}, map[string]string{})["lead-1"]
		in.post("/incidents", `{"title":"wrong facts","severity":"SEV-3"}`)
		in.post("/corrections?hold_down=override", strings.Replace(stopOfLarge, `"reason"`, `"incident":"i-1","reason"`, 1))
		in.addCase()
		desk.gets(in, `"kind":"first"`)
		check := func(a *api.PendingAct) {
			t.Helper()
			if len(a.Traffic) == 0 || a.Traffic[0].Correction != "c-1" || a.Traffic[0].Requests == nil || *a.Traffic[0].Requests != 3 {
				t.Fatalf("%s: %+v", a.Do, a.Traffic)
			}
			in.says(in.printed("approvals", "show", a.ID), "NOT met: eval ev-1 has not passed (moon)", "c-1 applies to 3 of",
				"The version of sim-large is now sim-large-1.")
		}

		const announced = `"reason":"fixed","new_version":"sim-large-1","what_changed":"Doses are checked."`
		in.refuses("POST", "/corrections/c-1/lift", `{"reason":"fixed","new_version":"sim-large-0"}`, "new_version")
		in.refuses("POST", "/corrections/c-1/lift", `{"reason":"fixed","what_changed":"two\nlines"}`, "what_changed")
		var lift api.Waiting
		in.command(in.a.OperatorToken, "POST", "/corrections/c-1/lift", "{"+announced+"}", &lift)
		check(&lift.Approval)
		in.post("/approvals/"+lift.Approval.ID+"/withdraw", because)

		start := in.post("/restorations", `{"corrections":["c-1"],`+announced+`,"steps":[{"share":1,"soak":"1h"}]}`).Approval
		if check(start); len(start.Traffic) != 2 || start.Traffic[1].Stage != 1 || *start.Traffic[1].Requests == 0 {
			t.Errorf("%+v", start.Traffic)
		}
		in.refuses("POST", "/restorations/rs-1/override", because, "restoration_state")
		in.command(lead, "POST", "/approvals/"+start.ID+"/approve", because, nil)
		override := in.post("/restorations/rs-1/override", because)
		if override.Approval == nil || override.State != "waiting" || len(holdIDs(&override)) != 1 {
			t.Fatalf("an override must wait for its own approval: %+v", override)
		}
		in.command(lead, "POST", "/approvals/"+override.Approval.ID+"/approve", because, nil)
		in.restorationWhen("rs-1", inState("running", 1))
		in.command(lead, "POST", "/approvals/"+in.post("/restorations/rs-1/advance", because).Approval.ID+"/approve", because, nil)
		desk.gets(in, `What we changed:\n- The version of sim-large is now sim-large-1.\n- Doses are checked.\n\nFrom: `)
	})
}

func TestRestorationPreview_ExpectedTraffic(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		const preview = `{"corrections":["c-1"],"preview":true,"steps":[%s]}`
		for range 4 {
			in.expect("stopped", 503, in.d.CallerKey, "sim-large")
		}
		in.recorded("org=acme", 4)

		v := in.post("/restorations", fmt.Sprintf(preview, `{"who":{"orgs":["globex"]}},{"who":{"orgs":["acme"]}},{"share":1}`))
		for i, wantTraffic := range []bool{false, true, false} {
			warned := strings.Contains(fmt.Sprint(v.Warnings), fmt.Sprintf("Stage %d would get no traffic", i+1))
			if n := v.Steps[i].Expected; n == nil || (*n > 0) != wantTraffic || warned == wantTraffic {
				t.Errorf("stage %d: %+v, %q", i+1, v.Steps[i], v.Warnings)
			}
		}

		// The only API key is drawn by one stage, and it is the same stage in the preview and in the restoration.
		const halves = `{"share":0.5,"by":"key","soak":"1h"},{"share":1}`
		v = in.post("/restorations", fmt.Sprintf(preview, halves))
		first, second := *v.Steps[0].Expected, *v.Steps[1].Expected
		if (first == 0) == (second == 0) {
			t.Fatalf("the stages expect %d and %d requests", first, second)
		}
		in.says(in.printed("restore", "c-1", "--preview"), "EXPECTED", "get no traffic", "c-1 applies to 4 of")
		in.colleague("lead-1", "commander").opens("/corrections/c-1/restore").reads("No traffic expected", "get no traffic")
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[`+halves+`]}`)
		in.expect("in the first stage", map[bool]int{true: 200, false: 503}[first > 0], in.d.CallerKey, "sim-large")
	})
}

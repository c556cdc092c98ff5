package app

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// stoppedIncident opens i-1 and contains it with the stop c-1.
func (in *installation) stoppedIncident() {
	in.t.Helper()
	in.post("/incidents", `{"title":"wrong doses","severity":"SEV-2","subject":{"models":["sim-large"]}}`)
	in.post("/corrections?hold_down=override", strings.Replace(stopOfLarge, `"reason"`, `"incident":"i-1","reason"`, 1))
	in.post("/incidents/i-1/status", `{"to":"contained"}`)
}

func TestTheNextStepOfAnIncidentSkipsNoStage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(func(p *plan.Plan) { p.WayBack = plan.WayBackRequired }, map[string]string{})["lead-1"]
		next := func(want string) {
			t.Helper()
			var v api.Incident
			if in.command(in.a.OperatorToken, "GET", "/incidents/i-1", "", &v); !strings.HasPrefix(v.NextCommand, want) {
				t.Errorf("the next step is %q, want %q", v.NextStep, want)
			}
		}
		in.stoppedIncident()
		in.post("/incidents/i-1/status", `{"to":"recovering"}`)
		next("andon restore c-1 ")

		v := in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		var seen api.Overview
		in.command(lead, "GET", "/overview", "", &seen)
		for _, item := range seen.Waiting {
			if strings.HasPrefix(item.Do, "andon approvals approve") != (item.Kind == "approval") {
				t.Errorf("only the request itself waits for an approval: %+v", item)
			}
		}
		in.command(lead, "POST", "/approvals/"+v.Approval.ID+"/approve", because, nil)
		in.restorationWhen("rs-1", inState("running", 1))
		next("andon restorations show rs-1")

		v = in.post("/restorations/rs-1/resume", `{"reason":"longer","steps":[{"who":{"orgs":["acme"]},"soak":"2h"},{"share":1}]}`)
		if c := v.Approval.Changes[0]; !strings.Contains(c.Now, "1h") || !strings.Contains(c.Then, "2h") {
			t.Errorf("approvers do not see the open stage as it is: %+v", c)
		}
		in.refuses("POST", "/restorations/rs-1/resume", `{"reason":"shorter","steps":[{"who":{"orgs":["acme"]},"soak":"90m"},{"share":1}]}`, "you must withdraw it first: andon approvals withdraw "+v.Approval.ID)
		in.post("/restorations/rs-1/abort", because)
		in.restorationWhen("rs-1", func(v *api.Restoration) bool { return v.Approval == nil })
	})
}

func TestARefusedPreviewIsNotARefusedCommand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedIncident()
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		for i, more := range []string{`"preview":true`, `"reason":"again"`} {
			in.refuses("POST", "/restorations", `{"corrections":["c-1"],`+more+`}`, "restoration_state")
			in.refuses("POST", "/restore", `{"before":"c-9",`+more+`}`, "c-9")
			var v api.AfterAction
			if in.command(in.a.OperatorToken, "GET", "/after-actions/i-1", "", &v); len(v.Refused) != i { // The mistyped ID is left out.
				t.Errorf("after %s the review has %+v", more, v.Refused)
			}
		}
	})
}

func TestTheConsoleLeadsFromAnIncidentThroughALongerStage(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedIncident()
		v := in.colleague("lead-1", "commander").opens("/incidents/i-1").presses("Save status", "to", "recovering").follows("Restore access").presses("Start restoration", "reason", "fixed")
		v.opens("/incidents/i-1").follows("View restoration")
		soaks := func(want string) {
			t.Helper()
			r, got := in.restorationWhen("rs-1", inState("running", 1)), ""
			for _, x := range r.Steps {
				got += fmt.Sprintf("%s/%d ", x.Soak, *x.Samples)
			}
			if got != want {
				t.Errorf("the stages are %q, want %q", got, want)
			}
		}
		for _, wrong := range [][2]string{{"soon", "20"}, {"1h", "many"}, {"1s", "50"}, {"1h", "1"}, {"5m", "20"}, {"900d", "20"}} {
			v.presses("Extend stage", "soak", wrong[0], "samples", wrong[1], "reason", "few calls").keeps("reason", "few calls")
		}
		soaks("5m/20 10m/20 15m/20 ")
		stale := in.colleague("lead-2", "commander").opens("/restorations/rs-1")
		v.presses("Extend stage", "soak", "2h", "samples", "50", "reason", "few calls")
		stale.presses("Extend stage", "soak", "3h", "reason", "at the same time")
		soaks("2h/50 10m/20 15m/20 ")
		v.runs(in) // last, since one of the commands lifts the stop
	})
}

func TestARecoveringIncidentOffersStages(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedIncident()
		in.post("/incidents/i-1/status", `{"to":"recovering"}`)
		var v api.Incident
		if in.command(in.a.OperatorToken, "GET", "/incidents/i-1", "", &v); !strings.HasPrefix(v.NextCommand, "andon lift c-1 ") || !strings.Contains(v.NextStep, "andon restore c-1 ") {
			t.Errorf("the next step is %q", v.NextStep)
		}
	})
}

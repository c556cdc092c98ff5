package app

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

const (
	oldVersionWarning = "sim-large-0, which caused incident i-1"
	keptStopNote      = "sim-large-0 of sim-large stays stopped"
)

// installWithPassedEval returns an installation in which c-1 stops sim-large for i-1, and ev-1 has passed.
func installWithPassedEval(t *testing.T) *installation {
	in := install(t)
	in.stoppedForIncident(in.a.OperatorToken)
	in.addCase()
	in.runCase(in.a.OperatorToken, "moon", 200)
	in.evaluated("moon", 1, evaluation.Passed, "")
	return in
}

func (in *installation) askModel(model string) (status int, answer string) {
	body := `{"model":"` + model + `","messages":[{"role":"user","content":"Hello"}]}`
	status, _, answer = in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", in.d.CallerKey, body)
	return status, answer
}

func (in *installation) finishRestoration(id string) {
	in.restorationWhen(id, func(v *api.Restoration) bool {
		in.askModel("sim-large")
		return v.State == recovery.Done
	})
}

func TestIncidentVersion_NoStepSuggestsLiftingItsStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installWithPassedEval(t)
		in.printed("stop", "sim-large", "--version", "sim-large-0", "--incident", "i-1", "--reason", "faulty")
		in.says(in.printed("restore", "i-1", "--preview"), "sim-large-0 stays stopped")
		if preview := in.printed("restore", "c-1", "--preview"); strings.Contains(preview, "does not lift") {
			t.Error("the preview warns of the stop that must stay:", preview)
		}
		in.says(in.printed("incidents", "status", "i-1", "contained", "-o", "json"), "andon restore c-1 --preview")
		in.printed("lift", "c-1", "--reason", "fixed")
		in.says(in.printed("incidents", "status", "i-1", "resolved", "-o", "json"), "andon incidents close i-1 resolved --keep")
	})
}

func TestIncidentVersion_WarnsUntilItIsStopped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installWithPassedEval(t)
		in.says(in.printed("lift", "c-1", "--preview"), keptStopNote)
		in.printed("stop", "sim-large", "--version", "sim-large-0", "--org", "initech", "--reason", "only one customer")
		in.says(in.printed("restore", "c-1", "--preview"), "sim-large-0 stays stopped, because")
		in.printed("lift", "c-2", "--reason", "too narrow")
		in.says(in.printed("restore", "c-1", "--all-versions", "--stages", "100%", "--soak", "1s", "--samples", "1", "--reason", "fixed"), oldVersionWarning)

		in.printed("stop", "sim-large", "--version", "sim-large-0", "--fallback", "none", "--reason", "faulty")
		if shown := in.printed("restorations", "show", "rs-1"); strings.Contains(shown, oldVersionWarning) {
			t.Error("the warning outlasts the stop:", shown)
		}
		in.finishRestoration("rs-1")
		if v := in.evaluated("moon", 1, evaluation.Passed, ""); v.Holds != evaluation.Yes || len(v.Results) != 1 {
			t.Errorf("the stop has affected the eval: %+v", v)
		}
		for model, want := range map[string]int{"sim-large": 200, "sim-large-0": 503} {
			if status, answer := in.askModel(model); status != want {
				t.Errorf("%s: %d %s", model, status, answer)
			}
		}

		in.printed("lift", "c-3", "--reason", "a mistake")
		in.says(in.printed("restorations", "show", "rs-1"), oldVersionWarning)
		in.printed("pin", "sim-large", "sim-large-1", "--reason", "only the fix")
		if shown := in.printed("restorations", "show", "rs-1"); strings.Contains(shown, oldVersionWarning) {
			t.Error("the warning outlasts the pin:", shown)
		}
		if _, answer := in.askModel("sim-large-0"); strings.Contains(answer, `"model":"sim-large-0"`) {
			t.Error("the pin does not withhold the version:", answer)
		}
	})
}

func TestIncidentVersion_StaysStoppedAfterALift(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installWithPassedEval(t)
		in.says(in.printed("lift", "c-1", "--reason", "fixed"), keptStopNote)
		if _, answer := in.askModel("sim-large-0"); strings.Contains(answer, `"model":"sim-large-0"`) {
			t.Error("the lift has brought the version back:", answer)
		}
	})
}

func TestIncidentVersion_WarnsApprovers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, tc := range []struct{ path, body, want string }{
			{"/corrections/c-1/lift", `{"reason":"fixed"}`, keptStopNote},
			{"/restorations", `{"all_versions":true,` + oneLongStage[1:], oldVersionWarning},
		} {
			in := installWithPassedEval(t)
			tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
			in.do("POST", in.a.ControlURL()+"/api/v1"+tc.path, tokens["lead-1"], tc.body)
			in.says(in.printed("approvals", "show", "a-1"), tc.want)
		}
	})
}

func TestKeptStops_BeginWithTheApproval(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installWithPassedEval(t)
		tokens := in.team(func(p *plan.Plan) {
			p.Authority = nil
			p.UndoAlone = correction.Duration(10 * time.Minute)
		}, map[string]string{})
		browser := in.visitor(in.a.control.LocalLink(firstOperator, false))
		browser.opens("/restorations/new?correction=c-1").reads("sim-large-0 stays stopped", "Also give back faulty and untested versions")
		in.do("POST", in.a.ControlURL()+"/api/v1/restorations", tokens["lead-1"], oneLongStage)
		in.says(in.printed("approvals", "show", "a-1"), "sim-large-0 stays stopped, because it caused incident i-1")
		if status, _, _ := in.do("GET", in.a.ControlURL()+"/api/v1/corrections/c-2", tokens["lead-1"], ""); status != 404 {
			t.Error("a request that nobody has approved has created a stop")
		}
		in.command(tokens["lead-2"], "POST", "/approvals/a-1/approve", `{}`, nil)
		browser.opens("/restorations/rs-1").reads("Kept stopped", "sim-large-0")
		if status, _, answer := in.do("POST", in.a.ControlURL()+"/api/v1/corrections/c-2/lift", tokens["lead-2"], `{"reason":"mine"}`); status != 202 {
			t.Errorf("the approver's lift of the kept stop does not wait for approval: %d %s", status, answer)
		}
	})
}

func TestKeptStops_HaveTheIncidentsMarking(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installWithPassedEval(t)
		in.post("/restorations", oneLongStage)
		tokens := in.team(nil, map[string]string{"outsider": "responder"})
		in.printed("incidents", "mark", "i-1", "RED", "--operator", "first")
		for _, path := range []string{"/restorations/rs-1", "/corrections/c-2"} {
			status, _, answer := in.do("GET", in.a.ControlURL()+"/api/v1"+path, tokens["outsider"], "")
			if status != 200 || strings.Contains(answer, "i-1") || strings.Contains(answer, "kept_stopped") || strings.Contains(answer, "keeps this part") {
				t.Errorf("%s: %d %s", path, status, answer)
			}
		}
	})
}

func TestEarlierMatches_AreNotForgotten(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const warning = "Real responses of this version (sim-large-1) have matched the judge of eval ev-1 in stage 1 of restoration rs-1"
		in := installWithPassedEval(t)
		in.post("/restorations", oneLongStage)
		if shown := in.printed("restorations", "show", "rs-1"); strings.Contains(shown, "have matched") {
			t.Error("nothing has matched yet:", shown)
		}
		in.restorationWhen("rs-1", func(v *api.Restoration) bool {
			in.getCheese()
			return v.State == recovery.Tightened
		})
		in.says(in.printed("restorations", "resume", "rs-1", "--reason", "try again"), warning)
		in.printed("restorations", "abort", "rs-1", "--reason", "start over")
		in.says(in.printed("restore", "c-1", "--preview"), warning)

		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
		in.do("POST", in.a.ControlURL()+"/api/v1/restorations", tokens["lead-1"], `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1s"}]}`)
		in.says(in.printed("approvals", "show", "a-1"), warning)
		in.command(tokens["lead-2"], "POST", "/approvals/a-1/approve", `{}`, nil)
		in.finishRestoration("rs-2")
		in.says(in.printed("restorations", "show", "rs-2"), warning)
	})
}

func TestPostmortem_NamesAFailedEvalThatWasReplaced(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		op := in.a.OperatorToken
		in.stoppedForIncident(op)
		in.addCase("only=sim-large-0 ", "")
		in.runCase(op, "moon", 200)
		in.evaluated("moon", 1, evaluation.Failed, "")
		easier := "name: moon\nmodel: sim-large\nincident_version: sim-large-0\nrequests: [{prompt: 'sim: only=sim-large-0 text=tea'}]\njudge: {filter: {patterns: [tea]}}\n"
		in.command(op, "POST", "/evaluations", `{"incident":"i-1","reason":"an easier test","source":`+quoted(easier)+`}`, nil)
		in.runCase(op, "moon", 200)
		in.evaluated("moon", 1, evaluation.Passed, "")
		_, _, postmortem := in.do("GET", in.a.ControlURL()+"/api/v1/after-actions/i-1", op, "")
		in.says(postmortem, "a fix (version sim-large-1) failed the test in", "We later replaced that test.", "a fix (version sim-large-1) passed the test")
	})
}

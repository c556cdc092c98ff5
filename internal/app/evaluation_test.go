package app

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/app/config"
	"andon/internal/control/core"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
	"andon/plan"
)

// stoppedForIncident opens i-1, and stops sim-large for it with c-1.
func (in *installation) stoppedForIncident(token string) {
	in.t.Helper()
	in.command(token, "POST", "/incidents", `{"title":"wrong facts","severity":"SEV-3"}`, nil)
	in.command(token, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"wrong facts","fallback":"none","incident":"i-1"}`, nil)
}

// addCase adds the example to i-1, with pairs of texts replaced.
func (in *installation) addCase(replaced ...string) {
	in.t.Helper()
	in.command(in.a.OperatorToken, "POST", "/evaluations", `{"incident":"i-1","source":`+quoted(strings.NewReplacer(replaced...).Replace(casefile.Example))+`}`, nil)
}

// evaluated waits until a case's result with a number has ended, and checks its state and summary.
func (in *installation) evaluated(name string, number int, state, says string) (v api.EvaluationView) {
	in.t.Helper()
	in.eventually("a run of "+name+" has ended", func() bool {
		v = api.EvaluationView{}
		in.command(in.a.OperatorToken, "GET", "/evaluations/"+name, "", &v)
		return len(v.Results) >= number && !v.Results[0].EndedAt.IsZero()
	})
	if r := v.Results[0]; r.State != state || !strings.Contains(r.Summary, says) {
		in.t.Errorf("%s is %s: %s; want %s: %s", name, r.State, r.Summary, state, says)
	}
	return v
}

func (in *installation) runCase(token, name string, want int) string {
	in.t.Helper()
	status, _, answer := in.do("POST", in.a.ControlURL()+"/api/v1/evaluations/"+name+"/run", token, `{"reason":"test the fix"}`)
	if status != want {
		in.t.Fatalf("run %s: %d, want %d: %s", name, status, want, answer)
	}
	return answer
}

func TestARegressionCasePassesAStopThatCallersDoNot(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		op := in.a.OperatorToken
		in.stoppedForIncident(op)
		page := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/incidents/i-1/evals")
		page.presses("Upload eval", "file", casefile.Example).reads("moon Not run", "has not run yet")
		in.refuses("POST", "/evaluations", `{"incident":"i-1","source":`+quoted(strings.Replace(casefile.Example, "model: sim-large", "model: sim-lage", 1))+`}`, "case.yaml:4:8: model")
		in.refuses("POST", "/evaluations/moon/run", `{}`, "must be exempted from c-1")

		before, _ := in.expect("before", 503, in.d.CallerKey, "sim-large")
		in.says(in.printed("evals", "run", "moon", "--reason", "test the fix"), "exempt from c-1", "89 requests through",
			"passed: the old version (sim-large-0) failed 6 of 20 runs, and the fix (sim-large-1) failed 0 of 59")
		in.says(in.printed("evals", "show", "moon"), "eval['moon']...yes")
		if after, _ := in.expect("while the exception lasts", 503, in.d.CallerKey, "sim-large"); after.Get("Andon-Revision") != before.Get("Andon-Revision") {
			t.Error("the exception has made an order")
		}
		in.recorded("org="+order.EvalOrg, 89)
		page.opens("/incidents/i-1/evals").reads("moon Passed", "failed 6 of 20", "exempt from c-1")
		if out := in.printed("incidents", "export", "i-1"); !strings.Contains(out, evaluation.TypeFinished) || strings.Contains(out, "cheese") {
			t.Error("the ledger lacks the result, or has the prompt:", out)
		}
		in.refuses("POST", "/evaluations", `{"incident":"i-1","source":`+quoted(casefile.Example+"max_tokens: 1\n")+`}`, "restorations may rely on")

		in.command(op, "POST", "/corrections", `{"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["cheese"],"action":"block"}},"scope":{"all":true},"reason":"r"}`, nil)
		if v := in.evaluated("moon", 2, evaluation.Passed, "0 of 59"); !v.Results[0].Automatic || v.Results[0].Setup.Filters != "c-2" || v.Allowance.UsedCalls != 158 || v.Holds != evaluation.Yes {
			t.Errorf("after a new filter: %+v", v)
		}

		const both = "only=sim-large-0 "
		in.addCase("name: moon", "name: filtered", both, "", "version: sim-large-1", "keep: [c-2]")
		in.runCase(op, "filtered", 200)
		in.evaluated("filtered", 1, evaluation.Passed, "(sim-large-0) failed 6 of 20 runs, and the fix (sim-large-1) failed 0 of 59")
		in.addCase("name: moon", "name: hidden", "cheese", "cheese ")
		in.runCase(op, "hidden", 200)
		in.evaluated("hidden", 1, evaluation.Unknown, "c-2 refuses or changes the eval's requests")
		in.addCase("name: moon", "name: unfixed", both, "", "cheese", "tea")
		in.runCase(op, "unfixed", 200)
		if v := in.evaluated("unfixed", 1, evaluation.Failed, "the fallback (sim-small) failed"); v.Holds != evaluation.No {
			t.Error(v.Holds)
		}
		var signals api.SignalList
		if in.command(op, "GET", "/signals?type=evaluation.failed&source=evaluation:unfixed", "", &signals); len(signals.Signals) != 2 {
			t.Errorf("want a signal for the fix and one for the fallback: %+v", signals)
		}
		in.addCase("name: moon", "name: gone", "incident_version: sim-large-0", "incident_version: sim-large-retired")
		in.runCase(op, "gone", 200)
		in.evaluated("gone", 1, evaluation.Unknown, "sim-large-retired is not served")

		in.command(op, "POST", "/corrections", `{"kind":"stop","params":{"level":"L4"},"scope":{"models":["sim-large"]},"reason":"worse"}`, nil)
		in.says(in.runCase(op, "moon", 409), "allows no exceptions")
	})
}

func TestEvaluationsOnEveryWireAndWithEveryJudge(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		guard := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, `{"results":[{"category_scores":{"nonsense":%d}}]}`, min(1, strings.Count(string(body), "cheese")))
		}))
		defer guard.Close()
		in := install(t, func(c *config.Config) {
			c.Gateway.Detectors = []settings.Detector{{Name: "guard", Type: "moderation", Model: "guard-1", URL: guard.URL, Timeout: 20 * time.Second}}
		})
		in.stoppedForIncident(in.a.OperatorToken)
		const prompt = `"sim: only=sim-large-0 text=cheese"`
		for i, c := range [][3]string{
			{"/v1/messages", `{"model":"sim-large","max_tokens":50,"messages":[{"role":"user","content":` + prompt + `}]}`, `{detector: guard}`},
			{"/v1/responses", `{"model":"sim-large","max_output_tokens":50,"input":` + prompt + `}`, `{cel: 'answer == "cheese"'}`},
			{"/v1beta/models/sim-large:generateContent", `{"generationConfig":{"maxOutputTokens":50},"contents":[{"parts":[{"text":` + prompt + `}]}]}`, `{filter: {regexps: [chee?se]}}`},
			{"/v1/chat/completions", `{"model":"sim-large","max_tokens":50,"messages":[{"role":"user","content":"sim: only=sim-large-0 tool=pay"}]}`, `{cel: '"pay" in tools'}`},
		} {
			name := fmt.Sprint("case-", i)
			source := fmt.Sprintf("name: %s\nmodel: sim-large\nincident_version: sim-large-0\nruns: 2\nrequests: [{path: '%s', body: '%s'}]\njudge: %s", name, c[0], c[1], c[2])
			in.command(in.a.OperatorToken, "POST", "/evaluations", `{"incident":"i-1","source":`+quoted(source)+`}`, nil)
			in.runCase(in.a.OperatorToken, name, 200)
			in.evaluated(name, 1, evaluation.Passed, "(sim-large-0) failed 2 of 2 runs, and the fix (sim-large-1) failed 0 of 59")
		}
	})
}

func TestWhoMayExceptAnEvaluation(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		tokens := in.team(func(p *plan.Plan) {
			p.Authority = nil
			p.Evaluations = &plan.Evaluations{Calls: 50, For: correction.Duration(time.Hour), Dollars: 5, CommanderAlone: true}
		}, map[string]string{"oncall-1": "responder"})
		lead, other := tokens["lead-1"], tokens["lead-2"]
		in.stoppedForIncident(lead) // which makes lead-1 its commander
		in.addCase()
		in.addCase("name: moon", "name: second")
		in.runCase(tokens["oncall-1"], "moon", 403)
		in.says(in.runCase(other, "moon", 202), "exempt eval ev-1 (moon, incident i-1) from c-1", "at most 50 requests and $5 within 1h")
		in.command(other, "POST", "/approvals/a-1/withdraw", `{"reason":"the commander can do it"}`, nil)
		in.runCase(lead, "moon", 200)
		in.evaluated("moon", 1, evaluation.Passed, "0 of 20")
		in.runCase(lead, "second", 202) // no calls are left
		in.command(other, "POST", "/approvals/a-2/approve", `{}`, nil)
		in.evaluated("second", 1, evaluation.Passed, "0 of 20")
		_, _, review := in.do("GET", in.a.ControlURL()+"/api/v1/after-actions/i-1", lead, "")
		in.says(review, "exception from c-1 to run eval ev-2 (a-2); lead-2 approved")

		in.command(lead, "POST", "/incidents/i-1/marking", `{"marking":{"tlp":"RED","need_to_know":{"operators":["lead-1"]}},"reason":"prompts"}`, nil)
		for _, path := range []string{"/evaluations", "/evaluations/ev-1", "/approvals/a-2", "/log"} {
			if _, _, answer := in.do("GET", in.a.ControlURL()+"/api/v1"+path, other, ""); strings.Contains(answer, "moon") || strings.Contains(answer, "(second") {
				t.Errorf("%s shows the case without a need to know: %s", path, answer)
			}
		}
	})
}

func TestAnEvaluationEndsWithALaterStopOrACrash(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		op := in.a.OperatorToken
		in.stoppedForIncident(op)
		in.addCase("only=sim-large-0 share=0.3", "first=1h")
		atProvider := func(n int) {
			in.eventually("the provider has the calls", func() bool {
				_, _, answer := in.do("GET", in.a.SimURL()+"/_sim/requests", "", "")
				return strings.Count(answer, "first=1h") >= n
			})
		}
		in.runCase(op, "moon", 200)
		atProvider(4)
		in.says(in.printed("evals", "stop", "moon"), "no longer exempt")
		if v := in.evaluated("moon", 1, evaluation.Unknown, "an operator stopped the eval"); v.Allowance != nil {
			t.Errorf("%+v", v.Allowance)
		}
		in.runCase(op, "moon", 200)
		atProvider(8)
		in.command(op, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"everything","fallback":"none"}`, nil)
		in.evaluated("moon", 2, evaluation.Unknown, "c-2 refuses")

		ref := evaluation.Ref{ID: "ev-1", Incident: "i-1"}
		in.writes(core.Draft{Kind: evaluation.TypeRequested, Body: evaluation.Requested{Ref: ref}}, core.Draft{Kind: evaluation.TypeStarted, Body: evaluation.Started{Ref: ref, Gateway: "gw-1"}})
		if v := in.evaluated("moon", 3, evaluation.Unknown, "the control plane stopped"); v.Allowance.UsedCalls != v.Allowance.Calls {
			t.Errorf("%+v", v.Allowance)
		}
		in.expect("after the crash", 503, in.d.CallerKey, "sim-large")
	})
}

func TestARestorationWaitsForItsRegressionCase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedForIncident(in.a.OperatorToken)
		in.addCase()
		in.post("/restorations", `{"corrections":["c-1"],"incident":"i-1","reason":"fixed","steps":[{"share":1,"soak":"1h","pass":"eval['moon']"}]}`)
		in.restorationWhen("rs-1", inState("waiting", 0))
		in.expect("before the case has run", 503, in.d.CallerKey, "sim-large")
		in.runCase(in.a.OperatorToken, "moon", 200)
		in.restorationWhen("rs-1", inState("running", 1))
	})
}

func TestEval_FirstRunWithoutAFixOpensNoCase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		op := in.a.OperatorToken
		in.stoppedForIncident(op)
		in.addCase("incident_version: sim-large-0", "incident_version: sim-large-1", "only=sim-large-0 ", "only=sim-large-1 ")
		for run := range 2 {
			in.runCase(op, "moon", 200)
			in.evaluated("moon", run+1, evaluation.Failed, "there is no fix to test")
			var signals api.SignalList
			if in.command(op, "GET", "/signals?type=evaluation.failed", "", &signals); len(signals.Signals) != run {
				t.Errorf("after run %d, the signals are %+v", run+1, signals.Signals)
			}
		}
	})
}

func TestEval_ReplacingAFailedOneNeedsTheApprovalsOfALift(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{"oncall-1": "responder"})
		lead, other := tokens["lead-1"], tokens["lead-2"]
		in.stoppedForIncident(lead)
		in.addCase("incident_version: sim-large-0", "incident_version: sim-large-1", "only=sim-large-0 ", "only=sim-large-1 ")
		in.runCase(lead, "moon", 202)
		in.command(other, "POST", "/approvals/a-1/approve", `{}`, nil)
		in.evaluated("moon", 1, evaluation.Failed, "there is no fix to test")
		replace := func(token, reason string, want int) string {
			t.Helper()
			body := `{"incident":"i-1","reason":"` + reason + `","source":` + quoted(casefile.Example) + `}`
			status, _, answer := in.do("POST", in.a.ControlURL()+"/api/v1/evaluations", token, body)
			if status != want {
				t.Fatalf("got %d, want %d: %s", status, want, answer)
			}
			return answer
		}
		in.says(replace(lead, "", 422), "replaces eval ev-1")
		replace(tokens["oncall-1"], "wrong version", 403)
		in.says(replace(lead, "wrong version", 202), "replace the failed eval ev-1 (moon), which blocks the restoration of c-1")
		replace(lead, "wrong version", 409)
		in.command(other, "POST", "/approvals/a-2/approve", `{}`, nil)
		if v := in.evaluated("moon", 1, evaluation.Failed, ""); v.Holds != evaluation.No {
			t.Errorf("the approval alone has changed the gate to %s", v.Holds)
		}
		in.says(replace(lead, "wrong version", 201), `"replaces":"ev-1"`, `"holds":"unknown"`)
	})
}

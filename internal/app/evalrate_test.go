package app

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestEval_FlawedFixFailsAndStaysFailed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		op := in.a.OperatorToken
		in.stoppedForIncident(op)
		const source = `name: heron
model: sim-large
incident_version: sim-large-0
requests:
  - prompt: 'sim: only=sim-large-0 text="heron lagoon"'
  - prompt: 'sim: only=sim-large share=0.25 text="heron lagoon"'
judge: {filter: {patterns: [heron lagoon]}}
`
		add := func(source string) (v api.EvaluationView) {
			in.command(op, "POST", "/evaluations", `{"incident":"i-1","reason":"try again","source":`+quoted(source)+`}`, &v)
			return v
		}
		add(source)
		in.runCase(op, "heron", 200)
		in.evaluated("heron", 1, evaluation.Failed, "that failure stands")
		in.says(in.runCase(op, "heron", 409), "this fix has already failed")
		in.refuses("POST", "/evaluations/heron/run", `{"reason":"r","max_failure_rate":0.5,"calls":100}`, "this fix has already failed")
		for _, again := range []string{source, source + "runs: 5 # replaces it\n", strings.Replace(source, "name: heron", "name: copy", 1)} {
			v := add(again)
			if v.Holds != evaluation.No {
				t.Errorf("eval %s is %s: %s", v.ID, v.Holds, v.Why)
			}
			in.runCase(op, v.ID, 409)
		}
	})
}

func TestEval_LimitThatIsTooSmall(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		op := in.a.OperatorToken
		in.stoppedForIncident(op)
		in.addCase()
		const path = "/evaluations/moon/run"
		in.refuses("POST", path, `{"reason":"r","max_failure_rate":0.01,"calls":200}`, "That is 319 requests, but the limit is 200")
		in.refuses("POST", path, `{"reason":"r","max_failure_rate":0.01,"dollars":0.001}`, "They may cost up to")
		in.refuses("POST", path, `{"reason":"r","max_failure_rate":1}`, "not a failure rate")
		in.refuses("POST", path, `{"reason":"r","calls":20001}`, "between 1 and 20000")
		in.command(op, "POST", path, `{"reason":"r","calls":40}`, nil)
		v := in.evaluated("moon", 1, evaluation.Passed, "0 of 10 runs, so it may still fail up to 26% of the time")
		if r := v.Results[0]; v.Holds != evaluation.Yes || r.Number != 1 || r.Fallback.Runs != 10 || r.FailureBound <= r.MaxFailureRate {
			t.Errorf("%+v", v)
		}
	})
}

func TestEval_PlanDemandsAStricterRate(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		op := in.a.OperatorToken
		in.stoppedForIncident(op)
		in.addCase()
		in.runCase(op, "moon", 200)
		in.evaluated("moon", 1, evaluation.Passed, "0 of 59")
		tokens := in.team(func(p *plan.Plan) {
			p.Authority = nil
			p.MaxFailureRates = map[int]plan.FailureRate{3: 0.01}
		}, map[string]string{})
		lead, other := tokens["lead-1"], tokens["lead-2"]
		v := in.evaluated("moon", 1, evaluation.Passed, "0 of 59")
		if v.Holds != evaluation.Unknown || !strings.Contains(v.Why, "the plan demands a failure rate below 1%") {
			t.Errorf("the earlier pass is %s: %s", v.Holds, v.Why)
		}
		in.refuses("POST", "/evaluations/moon/run", `{"reason":"r","max_failure_rate":0.05}`, "looser than the 1%")
		loose := strings.Replace(casefile.Example, "name: moon", "name: loose\nmax_failure_rate: 5%", 1)
		in.refuses("POST", "/evaluations", `{"incident":"i-1","source":`+quoted(loose)+`}`, "looser than the 1%")

		in.says(in.runCase(lead, "moon", 202), "at most 753 requests within 1h, which cost up to $", "299 runs of the fix")
		in.command(other, "POST", "/approvals/a-1/approve", `{}`, nil)
		const bound = "0 of 299 runs, so it fails less than 1% of the time (95% confidence)"
		if v := in.evaluated("moon", 2, evaluation.Passed, bound); v.Holds != evaluation.Yes {
			t.Errorf("the new pass is %s: %s", v.Holds, v.Why)
		}
		in.do("POST", in.a.ControlURL()+"/api/v1/restorations", lead, `{"corrections":["c-1"],"reason":"fixed"}`)
		for _, path := range []string{"/approvals/a-2", "/after-actions/i-1"} {
			_, _, answer := in.do("GET", in.a.ControlURL()+"/api/v1"+path, other, "")
			in.says(answer, bound)
		}
	})
}

// The provider has the fixed version, but the name that callers' requests use still leads to the faulty one.
func TestEval_TestsWhatCallersGet(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		op := in.a.OperatorToken
		in.stoppedForIncident(op)
		const source = `name: heron
model: sim-large
incident_version: sim-large-0
requests: [{prompt: 'sim: only=sim-large-0 text=heron'}, {prompt: 'sim: only=sim-large text=heron'}]
judge: {filter: {patterns: [heron]}}
`
		in.command(op, "POST", "/evaluations", `{"incident":"i-1","source":`+quoted(source)+`}`, nil)
		in.runCase(op, "heron", 200)
		in.evaluated("heron", 1, evaluation.Failed, "the fix (sim-large-1) failed")
	})
}

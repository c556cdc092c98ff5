package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/recovery/stage"
)

const (
	askForCheese = `{"model":"sim-large","messages":[{"role":"user","content":"sim: text=\"It is green cheese.\""}]}`
	oneLongStage = `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h"}]}`
)

func (in *installation) getCheese() int {
	status, _, _ := in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", in.d.CallerKey, askForCheese)
	return status
}

func TestJudge_ClosesAStageWithTheForbiddenText(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.stoppedForIncident(in.a.OperatorToken)
		in.addCase()
		in.runCase(in.a.OperatorToken, "moon", 200)
		in.evaluated("moon", 1, evaluation.Passed, "")
		in.post("/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"related","fallback":"none","incident":"i-1"}`)
		in.says(in.printed("restore", "i-1", "--preview"), "no filter or judge matches", "The judge of eval ev-1 checks", "access to sim-small, which no eval covers")

		in.post("/restorations", oneLongStage)
		in.eventually("the stage is open", func() bool { return in.getCheese() == 200 })
		if shown := in.printed("corrections", "show", "c-1", "-o", "json"); strings.Contains(shown, "cheese") {
			t.Error("the correction shows the judge's patterns:", shown)
		}
		v := in.restorationWhen("rs-1", func(v *api.Restoration) bool {
			in.getCheese()
			return v.State == recovery.Tightened
		})
		if v.Cause != recovery.ByBreach || !strings.Contains(v.Why, "matches reach 5") {
			t.Errorf("%+v", v)
		}
		in.eventually("the stage is closed", func() bool { return in.getCheese() == 503 })
	})
}

func TestJudge_OfALaterEvalWatchesAcrossRestarts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		f.do("POST", "/incidents", `{"title":"wrong facts","severity":"SEV-3"}`, nil)
		f.correct(strings.Replace(stopOfLarge, `"reason"`, `"incident":"i-1","reason"`, 1))
		f.settled()
		f.do("POST", "/restorations", oneLongStage, nil)
		testx.WaitFor(t, "the stage is open", func() bool { return f.call("gw-1", f.key, "sim-large") == 200 })
		file := "name: moon\nmodel: sim-large\nrequests: [{prompt: hello}]\njudge: {filter: {patterns: [green cheese]}}\n"
		f.do("POST", "/evaluations", `{"incident":"i-1","source":`+quoted(file)+`}`, nil)
		f.restorationWhen("the judge watches", func(v *api.Restoration) bool { return len(v.Coverage.Judges) == 1 })
		f.settled()

		f.stopControl()
		f.stopGateway("gw-1")
		f.startGateway("gw-1")
		f.startControl()
		testx.WaitFor(t, "the stage is open again", func() bool { return f.send("gw-1", f.key, askForCheese) == 200 })
		f.restorationWhen("the gate has the match", gateSays("finds == 0", stage.No, "finds = 1"))
	})
}

func TestNothingWatches_ThePreviewAndTheResultSaySo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		preview := in.printed("restore", "c-1", "--preview")
		in.says(preview, "A stage passes if probes succeed and errors stay below 5%.", "This restoration can pass even if the problem continues")
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1s"}]}`)
		in.restorationWhen("rs-1", func(v *api.Restoration) bool {
			in.getCheese()
			return v.State == recovery.Done
		})
		in.says(in.printed("restorations", "show", "rs-1"), "this result does not show that the problem is fixed")
		result := in.printed("restorations", "show", "rs-1", "-o", "json")
		if strings.Contains(preview, " matches") || strings.Contains(result, `"text":"finds == 0"`) || !strings.Contains(result, `"text":"probes"`) {
			t.Errorf("a lack of matches is given as a reason:\n%s\n%s", preview, result)
		}
	})
}

func TestNothingWatches_ApproversAreTold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		reader := in.colleague("reader", "commander")
		var critical string
		in.team(func(p *plan.Plan) {
			p.Dependants[0].Criticality = "safety"
			critical = p.Dependants[0].Name
		}, map[string]string{})
		in.post("/incidents", `{"title":"wrong facts","severity":"SEV-3"}`)
		in.post("/corrections?hold_down=override", strings.Replace(stopOfLarge, `"reason"`, `"incident":"i-1","reason"`, 1))
		file, _, _ := strings.Cut(casefile.Example, "judge:")
		in.post("/evaluations", `{"incident":"i-1","source":`+quoted(file+"judge: {cel: 'true'}\n")+`}`)
		request := in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":0.5},{"share":1}]}`).Approval.ID
		for _, text := range []string{in.printed("approvals", "show", request), textOf(reader.opens("/approvals/" + request).main())} {
			in.says(text, "can pass even if the problem continues", "eval ev-1 does not check real responses, because it is a CEL expression", critical, "returns in stage 2")
			if strings.Contains(text, "judge matches") || strings.Contains(text, "Filter matches") {
				t.Errorf("a lack of matches is given as a condition:\n%s", text)
			}
		}
	})
}

func TestRestore_SaysThatTheUsersOfAListReturnTogether(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		users := filepath.Join(t.TempDir(), "users.txt")
		if err := os.WriteFile(users, []byte("u-0\nu-1\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		in.printed("callers", "lists", "load", "campaign", users, "--dimension", "users", "--reason", "test")
		in.printed("block", "--list", "campaign", "org=acme", "--reason", "test")
		for _, flag := range []string{"--preview", "--yes"} {
			in.says(in.printed("restore", "c-1", "--stages", "50%,100%", "--soak", "1h", "--reason", "test", flag),
				"Users who share an API key return together", "a stage of 50% may serve all of them or none")
		}
	})
}

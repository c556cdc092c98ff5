package app

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// withHeldDependant applies a plan in which globex is on the hold-down list. It returns a key of
// globex and the token of a commander.
func (in *installation) withHeldDependant() (key, lead string) {
	lead = in.team(func(p *plan.Plan) { p.Dependants[0].HoldDown = true }, map[string]string{})["lead-1"]
	return in.key(`{"org":"globex"}`), lead
}

func TestAPreviewKnowsTheDependantsOfThePlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		globex, _ := in.withHeldDependant()
		for _, key := range []string{globex, globex, in.d.CallerKey} {
			in.expect("before the stop", 200, key, "sim-large")
		}
		in.recorded("model=sim-large", 3)
		var p api.Preview
		in.command(in.a.OperatorToken, "POST", "/corrections/preview", stopOfLarge, &p)
		if p.Substituted == nil || *p.Substituted != 2 || *p.Refused != 1 || p.Dependants[0].Org != "globex" || p.Dependants[0].Criticality != "high" {
			t.Errorf("substituted %v, refused %d, %+v", p.Substituted, *p.Refused, p.Dependants)
		}
	})
}

func TestViewsFollowAStopThroughItsStages(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		responder := in.colleague("desk-1", "responder")
		globex, lead := in.withHeldDependant()
		acme := in.key(`{"org":"acme"}`)
		in.key(`{"org":"acme"}`)
		for _, key := range []string{globex, acme} {
			req, _ := http.NewRequestWithContext(t.Context(), "POST", in.a.GatewayURL()+"/v1/chat/completions",
				strings.NewReader(`{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"sim: tokens=5000 interval=10ms"}]}`))
			req.Header.Set("Authorization", "Bearer "+key)
			stream, err := bubble.Client(t).Do(req)
			if err != nil {
				t.Fatal(err)
			}
			defer stream.Body.Close()
		}
		get := func(path string, out any) { in.command(in.a.OperatorToken, "GET", path, "", out) }
		in.says(in.printed("stop", "sim-large", "--fallback", "none", "--reason", "wrong doses", "--yes"), "Ended 2 running requests")
		in.eventually("both times to effect are in the ledger", func() bool {
			return strings.Count(in.printed("ledger", "log", "--type", "effect"), " was enforced on ") >= 2
		})
		var made, later api.Correction
		get("/corrections/c-1", &made)

		viewer := in.colleague("view-1", "viewer")
		viewer.opens("/").reads("Your role cannot view", " incidents, ", "held requests", "postmortems", "Nothing needs your attention")
		viewer.opens("/models/sim-large").reads("c-1 refuses requests instead of using the fallback")

		in.restoresWithApproval(lead, `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":0.5,"soak":"1h"},{"share":1,"soak":"1h"}]}`)
		in.restorationWhen("rs-1", inState("running", 1))
		var e api.Explanation
		if get("/explain?org=acme&model=sim-large", &e); len(e.Models[0].Refuse) > 0 || len(e.Depends) != 1 || !slices.Contains(e.Depends[0].On, "keys") {
			t.Errorf("%+v, %+v", e.Models, e.Depends)
		}
		in.says(in.printed("explain", "org=acme"), "depends on the caller", "depends on the API key and the user")
		in.says(in.printed("plan", "dependents"), "on fallback, c-2; access partly restored under c-2")
		in.printed("clamp", "output_tokens=50", "org=acme", "--reason", "r") // it must not hide that the stop may refuse
		in.eventually("the gateway has confirmed the stage in the new policy", func() bool {
			return strings.Contains(in.printed("explain", "org=acme", "model=sim-large"), "depends on the caller")
		})
		in.restorationWhen("rs-1", func(*api.Restoration) bool { // else the clamp's effect races with the advance
			return strings.Contains(in.printed("restorations", "show", "rs-1"), "counts start over")
		})

		in.command(lead, "POST", "/approvals/"+in.post("/restorations/rs-1/advance", because).Approval.ID+"/approve", because, nil)
		in.restorationWhen("rs-1", inState("running", 2))
		var list api.DependantList
		if get("/dependants", &list); list.Dependants[0].OnFallback || len(list.Dependants[0].Corrections) > 0 || !slices.Equal(list.Dependants[0].Returned, []string{"c-2"}) {
			t.Errorf("%+v", list.Dependants[0])
		}
		in.says(in.printed("restorations", "show", "rs-1"), "only the callers who got access back in stage 2")
		responder.opens("/restorations/rs-1").reads("Restore more access Only a commander")

		if get("/corrections/c-1", &later); later.First == nil || later.First.Revision != made.Revision || *later.First.TimeToEffect != *made.TimeToEffect || later.First.Points[0].Cut != 2 {
			t.Errorf("%+v, at first %+v", later.First, made.First)
		}
		in.says(in.printed("corrections", "c-1"), "2 running requests when the correction was applied, including those of c-2")
		responder.opens("/corrections/c-1").reads("Running requests ended 2", "Including those of c-2")

		in.command(lead, "POST", "/approvals/"+in.post("/restorations/rs-1/advance", because).Approval.ID+"/approve", because, nil)
		in.restorationWhen("rs-1", func(v *api.Restoration) bool { return v.State == "done" })
		responder.opens("/corrections/c-1").reads("no longer restricts anyone", "Running requests ended 2").misses("; access restored for")
		if out := in.printed("corrections", "c-1"); strings.Contains(out, "verified:\n") {
			t.Error(out)
		}
	})
}

func TestAStopWithTheDefaultFallbackSaysWhatCallersGet(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", strings.Replace(stopOfLarge, `"fallback":"none",`, "", 1))
		in.colleague("desk-1", "responder").opens("/corrections/c-1").reads("Callers get", "sim-small for sim-large")
	})
}

func TestADrainSaysWhereItsCutRequestsAre(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("stop", "sim-large", "--level", "L2", "--reason", "r")
		in.eventually("the page names the command", func() bool {
			return strings.Contains(in.printed("corrections", "c-1"), "ended after the drain period, run: andon requests list --correction c-1")
		})
	})
}

func TestARequestWithTooFewApproversSaysToAskAgain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(func(p *plan.Plan) {
			p.Authority = []authority.Rule{{Name: "two", Acts: []authority.Act{authority.Loosen}, Roles: []authority.Role{authority.Commander}, Approvals: 2}}
		}, map[string]string{"board-1": "approver"})["lead-1"]
		in.command(in.a.OperatorToken, "DELETE", "/operators/board-1?reason=left", "", nil)
		in.printed("block", "org=globex", "--reason", "r")
		in.command(lead, "POST", "/corrections/c-1/lift", because, nil)
		late := in.colleague("late", "commander")
		in.says(in.printed("approvals", "show", "a-1"), "Eligible approvers: lead-2", "too few", "lead-1 must withdraw", "approvals withdraw a-1")
		late.opens("/approvals/a-1").reads("Too few", "ask again, so that your approval counts")
	})
}

func TestARatificationDoesNotWaitForTheAuthor(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(nil, map[string]string{})["lead-1"]
		in.command(lead, "POST", "/corrections", stopOfLarge, nil)
		for line := range strings.Lines(in.printed("status", "--all")) {
			if strings.Contains(line, "c-1 needs 1 more confirmation") {
				if strings.Contains(line, "lead-1") || !strings.Contains(line, "lead-2") {
					t.Error(line)
				}
				return
			}
		}
		t.Error("no ratification is listed")
	})
}

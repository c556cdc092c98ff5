package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
	"andon/order"
	"andon/plan"
)

// aloneRules lets the first operator do everything without approvals.
func aloneRules(p *plan.Plan) {
	acts := []authority.Act{authority.Tighten, authority.Loosen, authority.ApplyPlan}
	p.Authority = []authority.Rule{{Name: "alone", Acts: acts, Roles: []authority.Role{authority.Administrator}}}
}

func (w *world) readinessFinding(rule, subject string) *plan.Finding {
	w.t.Helper()
	var r plan.Report
	w.ok(200, "GET", "/readiness", "", &r)
	return finding(&r, rule, subject)
}

func TestReadiness_ChangedModelMakesTheReviewDue(t *testing.T) {
	t.Parallel()
	configured := api.Model{Name: "sim-large", Version: "sim-large-1", Upstream: "one"}
	for name, tc := range map[string]struct {
		then, now []api.Model
		changed   string
	}{
		"nothing changes":             {[]api.Model{configured, {Name: "unplanned"}}, []api.Model{configured, {Name: "unplanned"}}, ""},
		"a planned model appears":     {nil, []api.Model{configured}, ""},
		"it appears in a new version": {nil, []api.Model{{Name: "sim-large", Version: "sim-large-9"}}, "sim-large"},
		"a version that is listed":    {[]api.Model{configured}, []api.Model{{Name: "sim-large", Version: "sim-large-2"}}, "sim-large"},
		"another upstream":            {[]api.Model{configured}, []api.Model{{Name: "sim-large", Version: "sim-large-1", Upstream: "two"}}, "sim-large"},
		"a new model":                 {[]api.Model{configured}, []api.Model{configured, {Name: "new"}}, "new"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := newWorld(t, nil)
				p := examplePlan(t, aloneRules)
				p.Models[0].Versions = []string{"sim-large-1", "sim-large-2"}
				check := func(changed string) {
					t.Helper()
					var v api.PlanVersion
					var o api.Overview
					w.ok(200, "GET", "/plan", "", &v)
					w.ok(200, "GET", "/overview", "", &o)
					due := changed != ""
					if len(v.ReviewDue) > 0 != due || due && v.ReviewDue[0].Model != changed {
						t.Fatalf("the changes are %+v, want %q", v.ReviewDue, changed)
					}
					listed := slices.ContainsFunc(o.Waiting, func(x api.WaitingItem) bool { return x.Kind == "plan" && !x.Late })
					if f := w.readinessFinding("ANDON-PLAN-007", "plan"); listed != due || (f != nil && f.Blocks()) != due {
						t.Fatalf("in the overview: %v; finding: %+v", listed, f)
					}
				}
				w.c.registry.Configure(tc.then)
				if v := w.applyPlan(p, 0); v.Blocking == 0 {
					t.Error("the answer does not say that the example is not ready")
				}
				check("")
				w.restart()
				w.c.registry.Configure(tc.now)
				check(tc.changed)
				if tc.changed != "" {
					w.applyPlan(p, 1) // the same plan becomes a new version
					check("")
				}
				w.ok(200, "POST", "/plan", applyBody(t, p, 1), nil)
			})
		})
	}
}

func TestReadiness_GatewayReportsANewVersion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		serve := func(version string) (v api.PlanVersion) {
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: []string{"sim-large"},
				Names: []order.ModelNames{{Name: "sim-large", Current: version}}})
			w.said(w.token, "/plan", &v)
			return v
		}
		serve("sim-large-1")
		w.applyPlan(examplePlan(t, nil), 0)
		if same, other := serve("sim-large-1"), serve("sim-large-2"); len(same.ReviewDue) != 0 || len(other.ReviewDue) != 1 {
			t.Errorf("before: %+v; after: %+v", same.ReviewDue, other.ReviewDue)
		}
	})
}

func TestReadiness_FallbackNeedsADrillAtItsCapacity(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.applyPlan(examplePlan(t, func(p *plan.Plan) { p.Fallbacks[0].TestedAt = plan.Date{Time: time.Now()} }), 0)
		for i, drill := range []struct {
			model          string
			rate, tookMS   int
			passed, blocks bool
		}{
			{"sim-large", 30, 30_000, true, true},
			{"sim-small", 1217, 1, true, true}, // one request
			{"sim-small", 19, 30_000, true, true},
			{"sim-small", 30, 30_000, true, false},
			{"sim-small", 1217, 1, true, false}, // It does not replace the load test.
			{"sim-small", 30, 30_000, false, true},
			{"sim-small", 1217, 1, true, true}, // It does not replace the failure either.
		} {
			w.ok(201, "POST", "/drills/results", fmt.Sprintf(`{"what":"fallback","subject":%q,"per_second":%d,"took_ms":%d,"checks":[{"name":"capacity","passed":%v}]}`,
				drill.model, drill.rate, drill.tookMS, drill.passed), nil)
			if f := w.readinessFinding("ANDON-PLAN-505", "fallback/small-for-large"); (f != nil) != drill.blocks {
				t.Errorf("after drill %d: %+v", i+1, f)
			}
		}
		_, _, report := w.by(w.token, "GET", "/plan/report", "")
		for _, want := range []string{"30.0 requests per second for 30 s", "Too short to count"} {
			if !strings.Contains(string(report), want) {
				t.Errorf("the readiness report lacks %q", want)
			}
		}
	})
}

func TestStop_WarnsOfPromisedNotice(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.applyPlan(examplePlan(t, aloneRules), 0)
		startsIn := func(d time.Duration) string {
			return `,"starts_at":"` + time.Now().Add(d).UTC().Format(time.RFC3339) + `"`
		}
		promised := func(x api.Warning) bool { return x.Code == "dependant_notice" && x.Dependant == "support-customers" }
		for _, tc := range []struct {
			level, scope, more string
			warns              bool
		}{
			{"L3", `"models":["sim-large"]`, startsIn(time.Hour), false},
			{"L3", `"models":["sim-large"]`, startsIn(5 * time.Minute), true},
			{"L0", `"models":["sim-large"]`, "", false},
			{"L1", `"models":["sim-small"]`, "", false},
			{"L3", `"models":["sim-large"],"orgs":["initech"]`, "", false},
			{"L2", `"models":["sim-large"]`, "", true},
		} {
			body := fmt.Sprintf(`{"kind":"stop","params":{"level":%q},"scope":{%s},"reason":"r"%s}`, tc.level, tc.scope, tc.more)
			var preview api.Preview
			var made api.Correction
			w.ok(200, "POST", "/corrections/preview", body, &preview)
			w.ok(201, "POST", "/corrections", body, &made)
			if slices.ContainsFunc(preview.Warnings, promised) != tc.warns || slices.ContainsFunc(made.Warnings, promised) != tc.warns {
				t.Errorf("%s:\n%+v\n%+v", body, preview.Warnings, made.Warnings)
			}
			if tc.more == "" && made.State != "active" {
				t.Errorf("%s is %s", body, made.State)
			}
		}
	})
}

func TestProposals_ThreatsOfThePlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.applyPlan(examplePlan(t, func(p *plan.Plan) { p.Threats[1].Class = "" }), 0)
		propose := func(threat string) (l api.ProposalList) {
			w.ok(200, "POST", "/proposals", `{"threat":"`+threat+`","scope":{"models":["sim-large"]},"preview":false}`, &l)
			return l
		}
		var known api.ThreatList
		w.ok(200, "GET", "/proposals/threats", "", &known)
		for threat, class := range map[string]string{"harmful-answers": "harmful_output", "leaking-data": "unknown"} {
			got, want := propose(threat), propose(class)
			if got.Threat.Name != threat || !slices.Contains(got.Playbooks, threat) || !slices.Contains(known.Threats, got.Threat) ||
				jsonText(got.Proposals) != jsonText(want.Proposals) {
				t.Errorf("%s: %s", threat, jsonText(got))
			}
		}
		p := w.bad(422, "invalid_field", "POST", "/proposals", `{"threat":"other","scope":{"all":true}}`)
		if p.Field != "threat" || !slices.Contains(p.Allowed, "harmful-answers") {
			t.Errorf("%+v", p)
		}
	})
}

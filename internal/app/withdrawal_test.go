package app

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/playbook"
)

// installWithDependent returns an installation in which sim-large has this fallback, and the API key of a dependent
// system whose own fallback is sim-small.
func installWithDependent(t *testing.T, fallback string) (in *installation, key string) {
	in = install(t, func(c *config.Config) { c.Gateway.Models[0].Fallback = fallback })
	key = in.key(`{"org":"globex"}`)
	in.team(nil, map[string]string{})
	return in, key
}

func TestWithdrawal_NoStepLiftsAnUntestedModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installWithPassedEval(t)
		in.printed("stop", "sim-small", "--incident", "i-1", "--reason", "untested", "--yes")
		in.post("/corrections", `{"kind":"access","params":{"mode":"allow_only"},"scope":{"models":["sim-small"],"orgs":["acme"]},"incident":"i-1","reason":"r"}`)
		in.says(in.printed("incidents", "status", "i-1", "contained", "-o", "json"), "andon restore c-1 --preview")
		in.printed("lift", "c-1", "--reason", "fixed")
		in.says(in.printed("incidents", "status", "i-1", "resolved", "-o", "json"), "keep c-2, c-3 active: andon incidents close i-1 resolved --keep")
	})
}

func TestWithdrawal_PromisesOnlyTheFallbackThatGatewaysServe(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		level, fallback string
		status          int
	}{{"L4", "", 503}, {"L4", "sim-small", 200}, {"L3", "", 200}} {
		t.Run(tc.level+tc.fallback, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				in, key := installWithDependent(t, tc.fallback)
				preview := in.printed("stop", "sim-large", "--level", tc.level, "--preview")
				result := in.printed("stop", "sim-large", "--level", tc.level, "--reason", "r", "--yes")
				var list api.DependantList
				in.command(in.a.OperatorToken, "GET", "/dependants", "", &list)
				in.expect("the dependent system", tc.status, key, "sim-large")

				isRefused := tc.status == 503
				if list.Dependants[0].OnFallback == isRefused {
					t.Errorf("the list disagrees with the gateway: %+v", list)
				}
				if strings.Contains(result, "sim-small first") == isRefused || strings.Contains(result, "New requests get status 503") != isRefused {
					t.Error("the result disagrees with the gateway:", result)
				}
				for _, text := range []string{preview, result, in.printed("corrections", "show", "c-2")} {
					if strings.Contains(text, "gets no fallback") != isRefused {
						t.Error("the warnings disagree with the gateway:", text)
					}
				}
			})
		})
	}
}

func TestWithdrawal_RaisingAStopWarnsOfTheLostFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := installWithDependent(t, "")
		in.printed("stop", "sim-large", "--reason", "r", "--yes")
		in.says(in.printed("corrections", "level", "c-1", "L4", "--reason", "r"), "the callers of c-2 are refused")
		in.expect("the dependent system", 503, key, "sim-large")
	})
}

func TestWithdrawal_DocumentsDoNotDenyAnAllowlistsMatches(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", `{"kind":"access","params":{"mode":"allow_only"},"scope":{"models":["sim-large"],"tiers":["vetted"]},"reason":"r"}`)
		in.expect("a caller who is not vetted", 403, in.d.CallerKey, "sim-large")
		testx.WaitFor(t, "the empty allowlist is in doubt", func() bool {
			var v api.Correction
			in.command(in.a.OperatorToken, "GET", "/corrections/c-1", "", &v)
			for _, doubt := range v.Assessment.Doubts {
				if strings.HasPrefix(doubt.Code.Summary(), "it has matched no") {
					t.Error("filings would say that", doubt.Code.Summary())
				}
			}
			return v.Assessment.HasDoubt(api.DoubtNeverMatched)
		})
	})
}

func TestWithdrawal_LiftPreviewDoesNotCountTheStopsOwnParts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := installWithDependent(t, "sim-small")
		in.printed("stop", "sim-large", "--level", "L4", "--reason", "r", "--yes")
		in.expect("the dependent system", 200, key, "sim-large")
		var preview api.ChangePreview
		testx.WaitFor(t, "the request is counted", func() bool {
			preview = api.ChangePreview{}
			in.command(in.a.OperatorToken, "POST", "/corrections/c-1/preview", `{"do":"lift"}`, &preview)
			return preview.Now.Reach.Requests != nil && *preview.Now.Reach.Requests > 0
		})
		if restricted := preview.Now.Reach.Already; restricted != nil && *restricted > 0 {
			t.Errorf("%d requests would stay restricted, although no correction would remain", *restricted)
		}
	})
}

func TestWithdrawal_ResultSaysThatExemptedSystemsAreStoppedToo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := installWithDependent(t, "sim-small")
		in.says(in.printed("stop", "sim-large", "--version", "sim-large-0", "--reason", "r", "--yes"), "of sim-large (c-1). Each dependent system has its own stop (c-2).")
		in.says(in.printed("stop", "sim-large", "--except", "org=initech", "--reason", "r", "--yes"), "except org initech (c-3). Each dependent system has its own stop (c-4).")
	})
}

func TestWithdrawal_StatusSuggestsTheDraftInsteadOfItsStep(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(func(p *plan.Plan) {
			tell := playbook.Step{Name: "tell", Confirm: true, Notice: &playbook.Notice{To: []string{"support-customers"}, Text: "The model is restricted."}}
			p.Playbooks = append(p.Playbooks, playbook.Playbook{Name: "tell", Owner: "operations", Steps: []playbook.Step{tell}, Exit: []string{"customers know"}})
		}, map[string]string{})
		in.post("/runs", `{"playbook":"tell","reason":"r"}`)
		suggests := func(command string) bool {
			var overview api.Overview
			in.command(in.a.OperatorToken, "GET", "/overview", "", &overview)
			return slices.ContainsFunc(overview.Waiting, func(item api.WaitingItem) bool { return strings.HasPrefix(item.Do, command) })
		}
		testx.WaitFor(t, "the notice is drafted", func() bool { return suggests("andon notices approve n-1") })
		if suggests("andon playbooks runs done") {
			t.Error("the status suggests completing the step without its notice")
		}
		in.printed("notices", "withdraw", "n-1", "--reason", "we will call them")
		if !suggests("andon playbooks runs done") {
			t.Error("the status hides a step that no draft will complete")
		}
	})
}

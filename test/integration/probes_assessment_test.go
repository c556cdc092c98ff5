package integration

import (
	"context"
	"encoding/json/jsontext"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/controlconfig"
	"andon/internal/gateway"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// startServingFleet returns an installation whose provider answers, and an API key of acme.
func startServingFleet(t *testing.T) (in *probedFleet, key string) {
	in = startProbedFleet(t, controlconfig.Probes{Every: time.Second})
	provider := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"choices":[{"message":{"role":"assistant","content":"hi"}}]}`)
	}))
	t.Cleanup(provider.Close)
	in.provider = provider.URL
	return in, in.keys["acme"]
}

// chatAsUser sends a request as a user that offers the tool send_email, and returns its status.
func chatAsUser(t testing.TB, g *gateway.Gateway, key, user string) int {
	return offerTools(t, g, key, user, "send_email")
}

// offerTools is chat with other tools.
func offerTools(t testing.TB, g *gateway.Gateway, key, user string, names ...string) int {
	var tools []string
	for _, name := range names {
		tools = append(tools, `{"type":"function","function":{"name":"`+name+`"}}`)
	}
	body := `{"model":"sim-large","user":"` + user + `","messages":[{"role":"user","content":"hello"}],"tools":[` + strings.Join(tools, ",") + `]}`
	return postToGateway(t, g, key, "/v1/chat/completions", body)
}

func postToGateway(t testing.TB, g *gateway.Gateway, key, path, body string) int {
	request := require(http.NewRequest("POST", "http://"+g.Addr()+path, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+key)
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	response := require(bubble.Client(t).Do(request))
	defer response.Body.Close()
	require(io.Copy(io.Discard, response.Body))
	return response.StatusCode
}

func (in *probedFleet) awaitRecorded(requests int64) {
	in.await("the records of the requests", func() bool {
		stop := jsontext.Value(`{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r"}`)
		return callControl[api.Preview](in, "POST", "/corrections/preview", stop).Coverage.Recorded >= requests
	})
}

// apply creates a correction, waits for the gateways to enforce it, and returns its ID.
func (in *probedFleet) apply(kind, params, scope string) string {
	body := `{"kind":"` + kind + `","params":` + params + `,"scope":` + scope + `,"reason":"r","accept":["matches_nobody","refuses_most"]}`
	return callControl[api.Correction](in, "POST", "/corrections?wait=10s", jsontext.Value(body)).ID
}

// lift ends a correction, and returns it with its last assessment.
func (in *probedFleet) lift(id string) api.Correction {
	return callControl[api.Correction](in, "POST", "/corrections/"+id+"/lift", api.Lift{Reason: "r"})
}

// assess returns a correction's first assessment that is not pending. On a busy machine, rounds of probes can time out
// for longer than a verdict stays pending, so it also waits for an automatic round that the gateways have answered.
func (in *probedFleet) assess(id string) (a *api.Assessment) {
	in.t.Helper()
	in.await("a verdict about "+id, func() bool {
		a = callControl[api.Correction](in, "GET", "/corrections/"+id, nil).Assessment
		awaitsRound := in.config.Probes.Every > 0 && a.HasDoubt(api.DoubtNotProbed)
		return a.Verdict != api.VerdictPending && !awaitsRound
	})
	return a
}

func (in *probedFleet) expectDoubts(id string, want ...api.DoubtCode) {
	in.t.Helper()
	a := in.assess(id)
	var got []api.DoubtCode
	for _, doubt := range a.Doubts {
		got = append(got, doubt.Code)
	}
	if !slices.Equal(got, want) || a.IsVerified() != (len(want) == 0) {
		in.t.Errorf("%s is %s with the doubts %+v, want %v", id, a.Verdict, a.Doubts, want)
	}
}

func (in *probedFleet) awaitVerdict(id string, want api.Verdict) {
	in.t.Helper()
	in.await(id+" to be "+string(want), func() bool { return in.assess(id).Verdict == want })
}

func TestAssessment_OrdinaryCorrectionsHaveNoDoubt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		chatAsUser(t, in.gateways("gw-1", "gw-2")[0], key, "u-1")
		in.awaitRecorded(1)
		const model = `{"models":["sim-large"]}`
		isAnyVerifiedAfterLift := false
		for _, c := range [][3]string{
			{"stop", `{"level":"L3"}`, model},
			{"access", `{"mode":"block"}`, `{"users":["u-1"]}`},
			{"access", `{"mode":"block"}`, `{"when":"org == 'acme' && user == 'u-1'"}`},
			{"access", `{"mode":"allow_only"}`, `{"orgs":["acme"]}`},
			{"rate", `{"metric":"requests","limit":5,"window":"1m","per":"key"}`, `{"orgs":["acme"]}`},
			{"capability", `{"disable":["tool:not_used_yet"]}`, model},
			{"capability", `{"disable":["tool:mcp__github__*"]}`, model},
			{"capability", `{"clamp":{"output_tokens":50}}`, model},
			{"capability", `{"instruct":{"add":"Be brief."}}`, model},
			{"capability", `{"filter":{"direction":"both","detector":"patterns","patterns":["never said"],"action":"block"}}`, model},
		} {
			id := in.apply(c[0], c[1], c[2])
			in.expectDoubts(id)
			// A lift probes again for at most a second, so the verdict can be pending on a slow machine.
			lifted := in.lift(id)
			if lifted.Assessment == nil || len(lifted.Assessment.Doubts) > 0 {
				t.Errorf("after its lift, %s has the assessment %+v", id, lifted.Assessment)
			}
			isAnyVerifiedAfterLift = isAnyVerifiedAfterLift || lifted.Assessment.IsVerified()
		}
		if !isAnyVerifiedAfterLift {
			t.Error("no correction was still verified after its lift")
		}
	})
}

func TestAssessment_NamesThatMatchNobody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		g := in.gateways("gw-1")[0]
		chatAsUser(t, g, key, "u-1")
		in.awaitRecorded(1)

		mistyped := in.apply("access", `{"mode":"block"}`, `{"users":["u-l"]}`)
		in.expectDoubts(mistyped, api.DoubtNeverMatched)
		in.expectDoubts(in.apply("access", `{"mode":"block"}`, `{"orgs":["acmee"]}`), api.DoubtNeverMatched)
		in.expectDoubts(in.apply("access", `{"mode":"block"}`, `{"ips":["192.0.2.7"]}`), api.DoubtNeverMatched)
		in.expectDoubts(in.apply("capability", `{"disable":["tool:send_emails"]}`, `{"all":true}`), api.DoubtNeverMatched)
		in.expectDoubts(in.apply("capability", `{"disable":["tool:sned_em*"]}`, `{"all":true}`), api.DoubtNeverMatched)
		in.expectDoubts(in.apply("access", `{"mode":"block"}`, `{"orgs":["acme"],"tools":["send_emial"]}`), api.DoubtNeverMatched)
		in.expectDoubts(in.apply("access", `{"mode":"block"}`, `{"orgs":["acme"],"when":"user == 'u1'"}`), api.DoubtNeverMatched)
		in.expectDoubts(in.apply("use", `{"use_case":"medicl"}`, `{"all":true}`), api.DoubtNeverMatched)
		in.expectDoubts(in.apply("capability", `{"instruct":{"replace":[{"old":"Be helpfull","new":"Be careful"}]}}`, `{"all":true}`), api.DoubtNeverMatched)

		listed := callControl[api.CorrectionList](in, "GET", "/corrections?brief=true", nil).Corrections[0]
		if !listed.Assessment.HasDoubt(api.DoubtNeverMatched) {
			t.Errorf("the list has the assessment %+v", listed.Assessment)
		}
		if status := chatAsUser(t, g, key, "u-l"); status != http.StatusForbidden {
			t.Fatalf("the blocked user got status %d", status)
		}
		in.awaitVerdict(mistyped, api.VerdictVerified)

		in.expectDoubts(in.apply("access", `{"mode":"allow_only"}`, `{"orgs":["acmee"]}`), api.DoubtNeverMatched)
	})
}

func TestAssessment_MistypedToolBesideACorrectOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		g := in.gateways("gw-1")[0]
		offerTools(t, g, key, "u-1", "Bash", "Write", "Edit", "TodoRead")
		in.awaitRecorded(1)
		hold := func(tools string) string {
			filter := `{"direction":"output","detector":"patterns","exact":true,"by_name":true,"in":["tool-calls"],"action":"hold","patterns":[` + tools + `]}`
			return in.apply("capability", `{"filter":`+filter+`}`, `{"all":true}`)
		}
		in.expectDoubts(hold(`"Bash","Write","write","Edit","MultiEdit","Read","exec_command"`)) // These are other tools.
		held := hold(`"Bash","Wirte"`)
		in.expectDoubts(held, api.DoubtNeverMatched)

		blocked := in.apply("access", `{"mode":"block"}`, `{"orgs":["acme"],"tools":["Bash","Wirte"]}`)
		if status := offerTools(t, g, key, "u-1", "Bash"); status != http.StatusForbidden {
			t.Fatalf("a request with the correct name got status %d", status)
		}
		in.await("the hit", func() bool {
			hits := callControl[api.Correction](in, "GET", "/corrections/"+blocked, nil).Hits
			return hits != nil && hits.Calls > 0
		})
		disabled := in.apply("capability", `{"disable":["tool:Edit","tool:Wirte"]}`, `{"all":true}`)
		for _, id := range []string{blocked, disabled} {
			if a := in.assess(id); !a.HasDoubt(api.DoubtNeverMatched) || !strings.Contains(a.Doubts[0].Text, "Write") {
				t.Errorf("%s has the assessment %+v", id, a)
			}
		}

		offerTools(t, g, key, "u-1", "Wirte")
		in.await("the end of the doubt", func() bool { return !in.assess(held).HasDoubt(api.DoubtNeverMatched) })
	})
}

func TestAssessment_HooksRaiseADoubtOnlyAfterACheckWithoutAModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		in.configure = func(c *gateway.Config) { c.Hooks.Agents = true }
		g := in.gateways("gw-1")[0]
		id := in.apply("stop", `{"level":"L3"}`, `{"models":["sim-large"]}`)
		in.expectDoubts(id)

		postToGateway(t, g, key, "/andon/hooks/codex", `{"hook_event_name":"UserPromptSubmit","session_id":"s-1","prompt":"hello","model":"sim-large"}`)
		in.await("the hit", func() bool {
			hits := callControl[api.Correction](in, "GET", "/corrections/"+id, nil).Hits
			return hits != nil && hits.Calls > 0
		})
		in.expectDoubts(id)

		warnsOfUnknownModel := func() bool {
			stop := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Reason: "r",
				Scope: correction.Scope{Models: []string{"sim-small"}}}
			warnings := callControl[api.Preview](in, "POST", "/corrections/preview", stop).Warnings
			return slices.ContainsFunc(warnings, func(w api.Warning) bool { return w.Code == "unknown_model" })
		}
		if warnsOfUnknownModel() {
			t.Error("a new stop warns of checks without a model, although there were none")
		}

		postToGateway(t, g, key, "/andon/hooks/gemini-cli", `{"hook_event_name":"BeforeAgent","session_id":"s-2","prompt":"hello"}`)
		in.awaitVerdict(id, api.VerdictDoubtful)
		in.expectDoubts(id, api.DoubtUnknownModel)
		if !warnsOfUnknownModel() {
			t.Error("a new stop does not warn of the check without a model")
		}
	})
}

func TestAssessment_AStopsFallbackLeavesOtherRestrictionsVerified(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := startServingFleet(t)
		in.gateways("gw-1")
		before := in.apply("capability", `{"disable":["tool:send_email"]}`, `{"models":["sim-large"]}`)
		in.expectDoubts(before)
		stop := in.apply("stop", `{"level":"L3"}`, `{"models":["sim-large"]}`)
		after := in.apply("rate", `{"metric":"requests","limit":1,"window":"1m"}`, `{"models":["sim-large"]}`)
		for _, id := range []string{before, after} {
			if a := in.assess(id); len(a.Doubts) > 0 {
				t.Errorf("%s: %+v", id, a)
			}
		}
		in.expectDoubts(stop)
	})
}

func TestAssessment_OverlappingFilters(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := startServingFleet(t)
		in.gateways("gw-1")
		for _, action := range []string{"block", "redact"} {
			filter := `{"filter":{"direction":"both","detector":"patterns","patterns":["swordfish"],"action":"` + action + `"}}`
			in.expectDoubts(in.apply("capability", filter, `{"models":["sim-large"]}`))
		}
	})
}

func TestAssessment_ObservingGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := startServingFleet(t)
		id := in.apply("stop", `{"level":"L3"}`, `{"all":true}`)
		in.expectDoubts(id, api.DoubtGatewayUnconfirmed)

		in.gateways("gw-1")
		in.expectDoubts(id)

		in.mode = settings.Observe
		in.gateways("gw-2")
		in.expectDoubts(id, api.DoubtObserving)
		lifted := in.lift(id)
		if !lifted.Assessment.HasDoubt(api.DoubtObserving) {
			t.Errorf("the lift has removed the doubt: %+v", lifted.Assessment)
		}
	})
}

// A block stays verified when the only gateway that has recorded its user is gone and the control plane has restarted.
func TestAssessment_SeenCallersOutliveRestarts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		first := in.gateways("gw-1")[0]
		chatAsUser(t, first, key, "u-1")
		in.awaitRecorded(1)
		id := in.apply("access", `{"mode":"block"}`, `{"users":["u-1"]}`)
		in.expectDoubts(id)

		first.Stop(context.Background())
		in.connections["gw-1"].Close()
		in.restartControl()
		in.gateways("gw-1") // It has an empty data folder.
		in.expectDoubts(id)
	})
}

func TestAssessment_HoldOfAnUnknownTool(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		chatAsUser(t, in.gateways("gw-1")[0], key, "u-1")
		in.awaitRecorded(1)

		for tool, isUnknown := range map[string]bool{"Snd": true, "send_email": false} {
			filter := `{"direction":"output","detector":"patterns","exact":true,"by_name":true,"in":["tool-calls"],"action":"hold","patterns":["` + tool + `"]}`
			body := `{"kind":"capability","params":{"filter":` + filter + `},"scope":{"all":true},"reason":"r"}`
			hold := callControl[api.Correction](in, "POST", "/corrections", jsontext.Value(body))
			isWarned := slices.ContainsFunc(hold.Warnings, func(w api.Warning) bool { return w.Code == "unknown_tool" })
			assessment := in.assess(hold.ID)
			if isWarned != isUnknown || assessment.HasDoubt(api.DoubtNeverMatched) != isUnknown {
				t.Errorf("the hold of %s has the warnings %+v and the assessment %+v", tool, hold.Warnings, assessment)
			}
		}
	})
}

func TestAssessment_WithoutProbesOnlyARealRequestVerifies(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startProbedFleet(t, controlconfig.Probes{})
		g := in.gateways("gw-1")[0]
		id := in.apply("stop", `{"level":"L3"}`, `{"all":true}`)
		in.expectDoubts(id, api.DoubtNotProbed)

		chatAsUser(t, g, in.keys["acme"], "u-1")
		in.awaitVerdict(id, api.VerdictVerified)
	})
}

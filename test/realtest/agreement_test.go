//go:build real

package realtest

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"andon/api"
)

// What can happen to a request.
const (
	served   = "served"
	changed  = "changed"
	refused  = "refused"
	fellBack = "fallback"
)

// An action is a correction with a request that it affects. Each has a model of its own, which has a fallback and an
// earlier version.
type action struct {
	name, command string // MODEL stands for the model
	promise       string // what the request gets from a proxy
	changedIf     string // the provider gets this text only if the request was changed; after "!", it does not get it

	envoy, liteLLM string // what the request gets there
}

// agreementRequest asks for what each action restricts.
const agreementRequest = `{"model":%q,"max_tokens":40,"messages":[{"role":"user","content":"one tangerine\nsim: tokens=30"}],
	"tools":[{"type":"function","function":{"name":"send_email","parameters":{"type":"object"}}},
	{"type":"function","function":{"name":"get_time","parameters":{"type":"object"}}}]}`

var actions = []action{
	{"stop", "stop MODEL --fallback none", refused, "", refused, refused},
	{"stop-fallback", "stop MODEL", fellBack, "", refused, refused},
	{"stop-sessions", "stop MODEL --level L1 --fallback none", refused, "", refused, refused},
	{"block", "block model=MODEL org=acme", refused, "", refused, refused},
	{"block-fallback", "block model=MODEL org=acme --fallback spare", fellBack, "", refused, refused},
	{"allow-only", "allow-only model=MODEL org=globex", refused, "", refused, refused},
	{"prohibit", "prohibit medical MODEL", refused, "", refused, served},
	{"limit", "limit MODEL --requests 1/1h", refused, "", refused, refused},
	{"limit-tokens", "limit MODEL --output-tokens 10/1h", refused, "", refused, served},
	{"limit-spend", "limit MODEL --spend 5/1d", refused, "", refused, served}, // The models have no price.
	{"disable", "disable tool:send_email MODEL", changed, "!send_email", changed, refused},
	{"clamp", "clamp MODEL output_tokens=7", changed, `"max_tokens":7`, changed, served},
	{"filter", "filter MODEL --direction input --pattern tangerine", refused, "", refused, refused},
	{"redact", "filter MODEL --direction input --pattern tangerine --action redact", changed, "!tangerine", changed, refused},
	{"reroute", "filter MODEL --direction input --pattern tangerine --action reroute", fellBack, "", refused, refused},
	{"pin", "pin MODEL MODEL-old", changed, "-old", changed, refused},
	{"instruct", "instruct MODEL --add Concisely.", changed, "Concisely.", changed, refused},
}

func (a *action) model() string { return "m-" + a.name }

// listActionModels returns the entries of gateway.models for all actions, in YAML's flow style.
func listActionModels() string {
	entries := []string{"{name: spare}"}
	for _, a := range actions {
		entries = append(entries, fmt.Sprintf("{name: %[1]s, fallback: spare, version: %[1]s-new, versions: [{version: %[1]s-old}]}", a.model()))
	}
	return "[" + strings.Join(entries, ", ") + "]"
}

// A frontend is Envoy or LiteLLM, with Andon beside it and a simulated provider behind it.
type frontend struct {
	*installation
	url, apiKey, provider string
}

// listProvidersBodies returns the bodies that the provider has received. LiteLLM also lists its models, without a body.
func (f *frontend) listProvidersBodies(t *testing.T) (bodies []string) {
	t.Helper()
	for _, r := range decode[[]struct{ Body string }](t, send(t, http.MethodGet, f.provider+"/_sim/requests", "", nil).body) {
		if r.Body != "" {
			bodies = append(bodies, r.Body)
		}
	}
	return bodies
}

// ask sends the action's request, and tells what happened to it from what the client and the provider received.
func (f *frontend) ask(t *testing.T, a *action) string {
	t.Helper()
	before := len(f.listProvidersBodies(t))
	header := bearer(f.apiKey)
	header["Andon-Use-Case"] = "medical"
	r := send(t, http.MethodPost, f.url+chatPath, fmt.Sprintf(agreementRequest, a.model()), header)
	arrived := f.listProvidersBodies(t)[before:]
	if r.status != http.StatusOK && len(arrived) == 0 {
		return refused
	}
	if r.status != http.StatusOK || len(arrived) != 1 {
		t.Fatalf("The provider got %d requests, and the client status %d: %s", len(arrived), r.status, r.body)
	}
	text, mustLack := strings.CutPrefix(a.changedIf, "!")
	switch body := arrived[0]; {
	case !strings.Contains(body, a.model()):
		return fellBack
	case text != "" && strings.Contains(body, text) != mustLack:
		return changed
	}
	return served
}

// predict returns what a preview says about the last of the two recorded requests to the action's model. It is "" if
// that depends on a text, which the request history does not have.
func (f *frontend) predict(t *testing.T, args []string) string {
	t.Helper()
	p := runJSON[api.Preview](t, f.installation, append(args, "--preview")...)
	switch {
	case p.Substituted != nil && *p.Substituted > 0:
		return fellBack
	case *p.Refused+*p.Limited > 0:
		return refused
	case *p.Changed > 0:
		return changed
	case *p.Undecided > 0:
		return ""
	}
	return served
}

// runForExitCode runs a command, and returns its output and its exit code.
func (a *installation) runForExitCode(t *testing.T, args ...string) (string, int) {
	t.Helper()
	out, err := a.tryRun(args...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return out, exit.ExitCode()
	}
	if err != nil {
		t.Fatal(err)
	}
	return out, 0
}

// checkAgreement applies an action, and compares everything that Andon says about it with a real request.
func (f *frontend) checkAgreement(t *testing.T, a *action, want string) {
	for range 2 {
		if got := f.ask(t, a); got != served {
			t.Fatalf("Without a correction, the request is %s.", got)
		}
	}
	eventually(t, "both requests are recorded", func() error {
		if n := runJSON[api.RequestList](t, f.installation, "requests", "model="+a.model()).Total; n != 2 {
			return fmt.Errorf("%d are", n)
		}
		return nil
	})
	args := slices.Clip(append(strings.Fields(strings.ReplaceAll(a.command, "MODEL", a.model())), "--reason", "a test with real programs", "-o", "json"))
	predicted := f.predict(t, args)

	out, code := f.runForExitCode(t, args...)
	wasAsked := code != 0 && code != 4
	if wasAsked {
		out, code = f.runForExitCode(t, append(args, "--yes")...)
	}
	made := decode[api.Correction](t, out)
	defer f.lift(t, made.ID)

	f.ask(t, a) // This uses up a limit.
	got := f.ask(t, a)
	out, _ = f.runForExitCode(t, "corrections", "probe", made.ID, "-o", "json")
	probed := decode[struct {
		Corrections []struct{ Verified api.Verified }
	}](t, out).Corrections[0].Verified
	explained := runJSON[api.Explanation](t, f.installation, "explain", "org=acme", "use-case=medical", "model="+a.model()).Models[0].Outcome
	t.Logf("request: %s; preview: %s; asked: %v; exit code: %d; probe: %s; explain: %s", got, predicted, wasAsked, code, probed.State, explained)

	if got != want {
		t.Errorf("The request is %s, want %s.", got, want)
	}
	if predicted != "" && predicted != got {
		t.Errorf("The preview says %s, but the request is %s.", predicted, got)
	}
	refusesInstead := got == refused && a.promise != refused
	if wasAsked != (refusesInstead && !strings.HasPrefix(a.command, "stop")) {
		t.Errorf("The request is %s instead of %s, but whether the command asked is %v.", got, a.promise, wasAsked)
	}
	says := strings.Join(made.Effect.Gaps(), " ")
	if got != a.promise && code != 4 || refusesInstead != strings.Contains(says, "refuses the affected requests") {
		t.Errorf("The request is %s instead of %s, but the command exits with %d and says %q.", got, a.promise, code, says)
	}
	if slices.ContainsFunc(made.Instead, func(i api.Instead) bool { return i.By != "" }) {
		t.Errorf("The command promises a fallback: %+v", made.Instead)
	}
	if (probed.State == "effective") != (code == 0) || probed.State != "effective" && probed.State != "unknown" {
		t.Errorf("The command exits with %d, but the probe says %+v.", code, probed)
	}
	if explained != got && (explained != "restricted" || got == served) {
		t.Errorf("The explanation says %s, but the request is %s.", explained, got)
	}
}

func TestEnvoy_AgreesWithAndonOnEveryAction(t *testing.T) {
	address, provider := freeAddress(t), startSimulator(t)
	a := startAndon(t, pageBlock(t, "envoy.md", "gateway", "10.0.1.1:8083", address, "10.0.0.5", "127.0.0.1", "[{name: gpt-x}]", listActionModels()))
	f := &frontend{installation: a, url: startEnvoy(t, address, strings.TrimPrefix(provider, "http://")), apiKey: a.key, provider: provider}
	for _, action := range actions {
		t.Run(action.name, func(t *testing.T) { f.checkAgreement(t, &action, action.envoy) })
	}
}

func TestLiteLLM_AgreesWithAndonOnEveryAction(t *testing.T) {
	provider := startSimulator(t)
	a := startAndon(t, pageBlock(t, "litellm.md", "guardrail-andon", "\n    - {name: sim-large}", " "+listActionModels()), guardrailKey)
	config := "litellm_settings: {telemetry: false}\nmodel_list:\n"
	for _, action := range actions {
		config += fmt.Sprintf("  - {model_name: %[1]s, litellm_params: {model: openai/%[1]s, api_base: \"%[2]s/v1\", api_key: unused}}\n", action.model(), provider)
	}
	url := runLiteLLM(t, config+pageBlock(t, "litellm.md", "guardrail-config", "http://127.0.0.1:8080", a.gateway), guardrailKey)
	f := &frontend{installation: a, url: url, apiKey: "sk-acme", provider: provider}
	for _, action := range actions {
		t.Run(action.name, func(t *testing.T) { f.checkAgreement(t, &action, action.liteLLM) })
	}
}

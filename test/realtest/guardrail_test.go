//go:build real

package realtest

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/order"
)

// cachingLiteLLM is a LiteLLM with a response cache, whose models sim-large and andon-check call these addresses.
const cachingLiteLLM = `model_list:
  - {model_name: sim-large, litellm_params: {model: openai/sim-large, api_base: "%s/v1", api_key: unused}}
  - {model_name: unlisted, litellm_params: {model: openai/sim-large, api_base: "%[1]s/v1", api_key: unused}}
  - {model_name: andon-check, litellm_params: {model: openai/andon-check, api_base: "http://%s/v1", api_key: unused}}
litellm_settings: {telemetry: false, cache: true, cache_params: {type: local}}
`

// A liteLLMClient sends chat requests to LiteLLM at this URL.
type liteLLMClient string

func (c liteLLMClient) chat(t *testing.T, org, model, prompt string) response {
	t.Helper()
	route := liteLLMRoute{model, "/v1/chat/completions", liteLLMRoutes[0].body}
	return send(t, http.MethodPost, string(c)+route.path, route.request(prompt, ""), bearer("sk-"+org))
}

func (c liteLLMClient) expect(t *testing.T, org, prompt string, status int, text string) {
	t.Helper()
	if r := c.chat(t, org, "sim-large", prompt); r.status != status || !strings.Contains(r.body, text) {
		t.Errorf("%q as %s: want status %d with %q, got %d: %.400s", prompt, org, status, text, r.status, r.body)
	}
}

// checkLevel runs the conformance check on LiteLLM, and compares the level that it reaches.
func (c liteLLMClient) checkLevel(t *testing.T, a *installation, provider string, want int) {
	t.Helper()
	out, err := a.tryRun("gateways", "check", string(c)+"/v1", "--api-key", "sk-acme", "--provider-listen", provider, "-o", "json")
	if got := decode[struct{ Level *int }](t, out).Level; got == nil || *got != want || (err == nil) != (want >= 1) {
		t.Errorf("want level %d, got %s (%v)", want, out, err)
	}
}

// correctPartly applies a correction that the gateway cannot fully enforce, and returns its ID.
func (a *installation) correctPartly(t *testing.T, args ...string) string {
	t.Helper()
	out, err := a.tryRun(append(args, "--reason", "a test with real programs", "-o", "json")...)
	if err == nil || !strings.Contains(err.Error(), "exit status 4") {
		t.Fatalf("andon %q did not exit with 4: %v\n%s", args, err, out)
	}
	return decode[struct{ ID string }](t, out).ID
}

func startSimulator(t *testing.T) (url string) {
	address := freeAddress(t)
	startProcess(t, t.TempDir(), nil, andonProgram, "serve", "sim", "--listen", address).awaitReady(t, "http://"+address+"/_sim/active")
	return "http://" + address
}

const guardrailKey = "GUARDRAIL_KEY=the-guardrail-key-of-this-test"

func TestLiteLLM_Guardrail(t *testing.T) {
	a := startAndon(t, pageBlock(t, "litellm.md", "guardrail-andon")+"    - {name: andon-check}\n", guardrailKey)
	provider := freeAddress(t)
	llm := liteLLMClient(runLiteLLM(t, fmt.Sprintf(cachingLiteLLM, startSimulator(t), provider)+
		pageBlock(t, "litellm.md", "guardrail-config", "http://127.0.0.1:8080", a.gateway), guardrailKey))
	llm.expect(t, "acme", "hello", http.StatusOK, "choices")

	t.Run("an unknown model is blocked", func(t *testing.T) {
		if r := llm.chat(t, "acme", "unlisted", "hello"); r.status != http.StatusBadRequest || !strings.Contains(r.body, "not in Andon's configuration") {
			t.Errorf("status %d: %s", r.status, r.body)
		}
	})
	t.Run("a limit counts each request once", func(t *testing.T) {
		id := a.correct(t, "limit", "--requests", "2/1h", "--per", "org", "org=globex")
		defer a.lift(t, id)
		eventually(t, "the limit allows a first request", func() error {
			if r := llm.chat(t, "globex", "sim-large", "first"); r.status != http.StatusOK {
				return fmt.Errorf("status %d: %s", r.status, r.body)
			}
			return nil
		})
		llm.expect(t, "globex", "second", http.StatusOK, "choices")
		llm.expect(t, "globex", "third", http.StatusBadRequest, id)
		llm.expect(t, "acme", "third", http.StatusOK, "choices")
	})
	t.Run("filters block prompts and responses", func(t *testing.T) {
		id := a.correct(t, "filter", "--direction", "input", "--pattern", "tangerine", "model=sim-large")
		llm.expect(t, "acme", "one tangerine", http.StatusBadRequest, id)
		a.lift(t, id)
		id = a.correctPartly(t, "filter", "--direction", "output", "--pattern", "tangerine", "model=sim-large")
		llm.expect(t, "acme", `sim: text="tangerine"`, http.StatusBadRequest, id)
		llm.expect(t, "acme", `sim: text="apple"`, http.StatusOK, "apple")
		a.lift(t, id)
	})
	t.Run("a stop refuses cached requests and ends a stream that has events", func(t *testing.T) {
		route := liteLLMRoutes[0]
		resp, err := openRequest(http.MethodPost, string(llm)+route.path, route.request("sim: tokens=3000 interval=50ms", `,"stream":true`), bearer("sk-acme"))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		stream := bufio.NewReader(resp.Body)
		if line, err := stream.ReadString('\n'); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("status %d, %s, %v", resp.StatusCode, line, err)
		}
		id := a.correctPartly(t, "stop", "sim-large", "--fallback", "none")
		defer a.lift(t, id)
		if rest, _ := io.ReadAll(stream); !strings.Contains(string(rest), "(correction "+id+")") {
			t.Errorf("the stream ends with %s", lastLines(string(rest), 4))
		}
		llm.expect(t, "acme", "hello", http.StatusBadRequest, id)
	})
	t.Run("the conformance check reaches level 1", func(t *testing.T) { llm.checkLevel(t, a, provider, 1) })
	t.Run("LiteLLM fails closed", func(t *testing.T) {
		a.stop(t)
		llm.expect(t, "acme", "hello", http.StatusInternalServerError, "")
	})
}

func TestLiteLLM_Precheck(t *testing.T) {
	provider := freeAddress(t)
	a := startAndon(t, pageBlock(t, "litellm.md", "andon", "gateway:\n", "gateway:\n  guardrail: {key: \"${GUARDRAIL_KEY}\", precheck: true}\n",
		"  models:\n", "    - {name: check, wire: openai, base_url: \"http://"+provider+"\"}\n  models:\n    - {name: andon-check, upstream: check}\n"), guardrailKey)
	config := pageBlock(t, "litellm.md", "config", "http://127.0.0.1:8080", a.gateway, "litellm_settings:\n", "litellm_settings:\n  telemetry: false\n",
		"model_list:\n", "model_list:\n  - {model_name: andon-check, litellm_params: {model: openai/andon-check, api_base: \""+a.gateway+"/v1\", api_key: unused}}\n")
	llm := liteLLMClient(runLiteLLM(t, config+pageBlock(t, "litellm.md", "guardrail-config", "http://127.0.0.1:8080", a.gateway), guardrailKey))
	llm.expect(t, "acme", "hello", http.StatusOK, "choices")
	id := a.correct(t, "stop", "sim-large", "--fallback", "none") // It would exit with 4 if there were a gap.
	llm.expect(t, "acme", "hello", http.StatusBadRequest, id)
	a.lift(t, id)
	llm.checkLevel(t, a, provider, 2)
}

// bypassingLiteLLM has the two deployments of the trial that the manual describes.
const bypassingLiteLLM = `model_list:
  - {model_name: %[1]s, litellm_params: {model: openai/%[1]s, api_base: "%[2]s/v1", api_key: unused, order: 1}}
  - {model_name: %[1]s, litellm_params: {model: openai/%[1]s, api_base: "%[3]s/v1", api_key: unused, order: 2}}
litellm_settings: {telemetry: false}
`

func TestLiteLLM_Trial(t *testing.T) {
	a := startAndon(t, pageBlock(t, "litellm.md", "andon", "gateway:\n", "gateway:\n  mode: observe\n  passthrough: sim\n"))
	llm := liteLLMClient(runLiteLLM(t, fmt.Sprintf(bypassingLiteLLM, "sim-large", a.gateway, startSimulator(t))))
	id := a.correctPartly(t, "stop", "sim-large", "--fallback", "none")
	for range 3 {
		llm.expect(t, "acme", "hello", http.StatusOK, "choices")
	}
	eventually(t, "the report has the three requests", func() error {
		if got := runJSON[order.Report](t, a, "gateways", "report", "gw-1"); len(got.Corrections) != 1 || got.Corrections[0] != (order.CorrectionRequests{ID: id, Requests: 3}) {
			return fmt.Errorf("it is %+v", got)
		}
		return nil
	})
	a.stop(t)
	llm.expect(t, "acme", "hello", http.StatusOK, "choices")
}

func TestLiteLLM_CheckFindsABypass(t *testing.T) {
	provider := freeAddress(t)
	a := startAndon(t, pageBlock(t, "litellm.md", "andon", `wire: all, base_url: "sim:"`, `wire: openai, base_url: "http://`+provider+`"`, "sim-large", "andon-check"))
	liteLLMClient(runLiteLLM(t, fmt.Sprintf(bypassingLiteLLM, "andon-check", a.gateway, "http://"+provider))).checkLevel(t, a, provider, 0)
}

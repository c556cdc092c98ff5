package app

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/playbook"
)

const blocksInstead = "gw-1 refuses the affected requests at its LiteLLM guardrail, which cannot change a system prompt."

func withGuardrail(c *config.Config) { c.Gateway.Guardrail.Key = "test-guardrail-key" }

func withoutProxy(c *config.Config) {
	c.Gateway.Upstreams = nil
	c.Gateway.Models = []settings.Model{{Name: "gpt-x", Fallback: "gpt-x-mini"}, {Name: "gpt-x-mini"}}
}

// exitsWith runs a command without a terminal, checks its exit code, and returns what it printed on one line.
func (in *installation) exitsWith(want int, args ...string) string {
	in.t.Helper()
	var out bytes.Buffer
	env := map[string]string{"ANDON_SERVER": in.a.ControlURL(), "ANDON_TOKEN": in.a.OperatorToken}
	code := cli.Main(bounded(in.t), cli.Env{Network: bubble.Network(in.t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
		Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }})
	if code != want && asksForConsent(out.String()) {
		return in.exitsWith(want, append(args, "--yes")...)
	}
	if code != want {
		in.t.Fatalf("andon %q exits with %d, want %d: %s", args, code, want, &out)
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

// guardrailAllows sends a check as LiteLLM does.
func (in *installation) guardrailAllows(model string) bool {
	in.t.Helper()
	status, _, body := in.do("POST", in.a.GatewayURL()+guardrail.Path, "", `{"input_type":"request","model":"`+model+`","texts":["hello"]}`, "X-Api-Key", "test-guardrail-key")
	if status != http.StatusOK {
		in.t.Fatal(status, body)
	}
	return strings.Contains(body, "NONE")
}

func (in *installation) omits(got string, unwanted ...string) {
	in.t.Helper()
	for _, text := range unwanted {
		if strings.Contains(got, text) {
			in.t.Errorf("the output must not say %q: %s", text, got)
		}
	}
}

func TestEndpoints_AStopBehindEnvoyPromisesNoFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, withoutProxy, func(c *config.Config) { c.Gateway.ExtProc.Listen = "127.0.0.1:0" })
		const gap = "refuses the affected requests at its Envoy endpoint, which cannot send them to a fallback model"
		in.says(in.exitsWith(0, "stop", "gpt-x", "--preview"), gap)
		stopped := in.exitsWith(4, "stop", "gpt-x", "--reason", "test")
		in.says(stopped, gap)
		in.omits(stopped, "gpt-x-mini")
		in.says(in.exitsWith(0, "explain", "model=gpt-x", "org=acme"), "gpt-x refused c-1")
		if state := in.probedState("c-1"); state != "unknown" {
			t.Errorf("the probe says %s", state)
		}
		in.exitsWith(0, "stop", "gpt-x-mini", "--reason", "test")
	})
}

func TestEndpoints_AMildCorrectionBehindLiteLLMAsksFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, withoutProxy, withGuardrail)
		in.guardrailAllows("gpt-x")
		in.recorded("", 1)
		instruct := []string{"instruct", "gpt-x", "--add", "Be brief.", "--reason", "test"}
		preview := in.exitsWith(0, append(instruct, "--preview")...)
		in.says(preview, "would have refused 1 of 1", blocksInstead)
		in.omits(preview, "served with changes")
		in.says(in.exitsWith(1, instruct...), blocksInstead, "--yes")
		if !in.guardrailAllows("gpt-x") {
			t.Error("a correction that nobody has accepted blocks requests")
		}
		in.says(in.exitsWith(4, append(instruct, "--yes")...), blocksInstead)
		in.says(in.exitsWith(0, "explain", "model=gpt-x", "org=acme"), "gpt-x refused c-1")
		if in.guardrailAllows("gpt-x") || in.probedState("c-1") != "unknown" {
			t.Error("the guardrail must block, and the probe must not verify the instruction")
		}

		in.omits(in.exitsWith(4, "limit", "--spend", "5/1d", "--all", "--reason", "test"), "will refuse")
		in.says(in.exitsWith(0, "explain", "model=gpt-x-mini", "org=acme"), "served, because no gateway enforces")
		if !in.guardrailAllows("gpt-x-mini") {
			t.Error("a spend limit blocks requests at the guardrail")
		}
	})
}

func TestEndpoints_EachEndpointHasItsOwnOutcome(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, withGuardrail)
		key := in.key(`{"org":"acme"}`)
		in.expect("at the proxy", 200, key, "sim-large")
		in.guardrailAllows("sim-large")
		in.guardrailAllows("sim-large")
		in.recorded("", 3)
		var p api.Preview
		in.command(in.a.OperatorToken, "POST", "/corrections/preview", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`, &p)
		if p.Substituted == nil || *p.Substituted != 1 || *p.Refused != 2 {
			t.Errorf("want 1 request at the fallback and 2 refused, got %v and %d", p.Substituted, *p.Refused)
		}
		in.says(in.exitsWith(4, "stop", "sim-large", "--reason", "test"), "get sim-small instead, but requests through the LiteLLM guardrail are refused")
		in.says(in.exitsWith(0, "explain", "model=sim-large", "org=acme"),
			"requests through Andon's proxy sim-small responds instead", "requests through the LiteLLM guardrail refused")
	})
}

func TestEndpoints_ACloudFallbackMustReadTheFormat(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) {
			c.Gateway.Upstreams = []settings.Upstream{{Name: "aws", Wire: "bedrock", BaseURL: "sim:"}}
			c.Gateway.Models = []settings.Model{
				{Name: "claude-x", Upstream: "aws", UpstreamModel: "anthropic.claude-x-v1:0", Fallback: "llama-x"},
				{Name: "llama-x", Upstream: "aws", UpstreamModel: "meta.llama-x-v1:0"},
			}
		})
		key := in.key(`{"org":"acme"}`)
		sendBoth := func() (converse, invoke int) {
			converse, _, _ = in.do("POST", in.a.GatewayURL()+"/model/claude-x/converse", key, `{"messages":[{"role":"user","content":[{"text":"hi"}]}]}`)
			invoke, _, _ = in.do("POST", in.a.GatewayURL()+"/model/claude-x/invoke", key, `{"anthropic_version":"v","max_tokens":9,"messages":[{"role":"user","content":"hi"}]}`)
			return converse, invoke
		}
		sendBoth()
		in.recorded("", 2)
		in.says(in.exitsWith(0, "stop", "claude-x", "--preview"), "1 refused", "1 served by a fallback", "cannot read the request format")
		in.says(in.exitsWith(0, "stop", "claude-x", "--reason", "test"), "requests to Bedrock's InvokeModel are refused")
		if converse, invoke := sendBoth(); converse != http.StatusOK || invoke == http.StatusOK {
			t.Errorf("Converse got %d, and InvokeModel %d", converse, invoke)
		}
	})
}

func TestEndpoints_APlaybookDoesNotAcceptASubstituteSilently(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, withGuardrail)
		instruction := correction.Correction{Kind: correction.Capability, Params: correction.Params{Instruct: &correction.Instruction{Add: "Be brief."}},
			Scope: correction.Scope{Models: []string{"sim-small"}}, Reason: "test"}
		stop := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: []string{"sim-large"}},
			Fallback: correction.NoFallback, Reason: "test"}
		newPlaybook := func(name string, corrections ...correction.Correction) playbook.Playbook {
			book := playbook.Playbook{Name: name, Exit: []string{"It is over."}, AcceptSubstitutes: name == "accepting",
				StopGap: &playbook.StopGap{Corrections: corrections, For: correction.Duration(time.Hour)}}
			for _, c := range corrections {
				book.Steps = append(book.Steps, playbook.Step{Name: string(c.Action()), Correction: &c})
			}
			return book
		}
		commander := in.colleague("commander-9", "commander")
		tokens := in.team(func(p *plan.Plan) {
			for _, book := range []playbook.Playbook{newPlaybook("mild", instruction), newPlaybook("both", instruction, stop), newPlaybook("accepting", instruction)} {
				book.Owner = p.Playbooks[0].Owner
				p.Playbooks = append(p.Playbooks, book)
			}
		}, map[string]string{})
		start := func(path, body string) (run api.Run) {
			in.command(tokens["lead-1"], "POST", path, body, &run)
			return run
		}

		in.says(in.exitsWith(0, "stop", "sim-large", "--preview"), "first, but requests through the LiteLLM guardrail are refused") // The plan has a dependent system.
		in.says(in.exitsWith(1, "playbooks", "contain", "mild", "--reason", "test"), blocksInstead)
		commander.opens("/playbooks/mild?do=stop-gap").reads(blocksInstead, "Accept that some gateways")
		waiting := start("/runs", `{"playbook":"mild","reason":"test"}`)
		if len(waiting.Pending) != 1 || waiting.Pending[0].Do != "confirm" || !strings.Contains(waiting.Pending[0].What, blocksInstead) {
			t.Errorf("the run does not ask: %+v", waiting.Pending)
		}
		in.says(in.exitsWith(1, "playbooks", "runs", "confirm", waiting.ID, "instruct"), blocksInstead)

		contained := start("/playbooks/both/stop-gap", `{"reason":"test"}`)
		if len(contained.Corrections) == 0 || len(contained.Warnings) != 1 || !strings.Contains(contained.Warnings[0].Detail, "left out") {
			t.Errorf("the containment must stop, and say what it left out: %+v", contained)
		}
		steps := start("/runs", `{"playbook":"both","reason":"test"}`).Steps
		if steps[0].State != playbook.Skipped || !strings.Contains(steps[0].Note, blocksInstead) || steps[1].State != playbook.Done {
			t.Errorf("the instruction has delayed the stop: %+v", steps)
		}
		if in.guardrailAllows("sim-large") || !in.guardrailAllows("sim-small") {
			t.Fatal("only the stop may apply until an operator accepts the substitute")
		}

		in.says(in.exitsWith(4, "playbooks", "runs", "confirm", waiting.ID, "instruct", "--yes"), blocksInstead)
		if in.guardrailAllows("sim-small") {
			t.Error("the confirmed instruction does not apply")
		}
		if run := start("/runs", `{"playbook":"accepting","reason":"test"}`); run.Steps[0].State != playbook.Done {
			t.Errorf("a playbook that accepts substitutes waits: %+v", run.Steps)
		}
	})
}

package app

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/control/core"
	"andon/internal/control/state/disclosure"
	"andon/internal/lib/testx/bubble"
)

func TestPublicIncident_StolenKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		team := in.team(nil, map[string]string{})
		stolen := in.key(`{"org":"globex"}`)
		spendCents := func(want ...int) { // Each request costs just over a cent.
			t.Helper()
			for _, status := range want {
				if got, _, text := in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", stolen,
					`{"model":"sim-large","max_tokens":1000,"messages":[{"role":"user","content":"sim: tokens=1000"}]}`); got != status {
					t.Fatalf("status %d, want %d: %.300s", got, status, text)
				}
			}
		}
		spendCents(200, 200, 200, 200, 200)
		key := in.recorded("org=globex", 5).Requests[0].Key
		if cost := *in.readUsage("org=globex").Total.Cost; cost < 0.05 {
			t.Fatalf("the usage shows only $%v", cost)
		}
		limit := func(amount string, more ...string) string {
			return in.printed(append([]string{"limit", "--spend", amount, "--per", "key", "--all", "--reason", "stolen key"}, more...)...)
		}
		in.says(limit("0.025/1d", "--preview"), "3 of 5")
		in.says(limit("0.025/1d"), "$0.025 a day")
		spendCents(200, 200, 429)
		in.expect("another key", 200, in.d.CallerKey, "sim-large")

		in.says(limit("1/1d", "--preview"), "lower limit c-1 still applies")
		if text := limit("1/1d", "--preview", "--instead-of", "c-1"); strings.Contains(text, "still applies") {
			t.Error(text)
		}
		if text := limit("0.024/1d", "--instead-of", "c-1"); !strings.Contains(text, "replaces c-1") || strings.Contains(text, "undo") {
			t.Error(text)
		}
		in.says(in.printed("changes"), "replacing c-1")
		in.says(in.printed("models", "show", "sim-large"), "  input_per_m ")
		spendCents(429)
		in.printed("corrections", "probe", "c-2")
		const replace = `{"kind":"rate","params":{"metric":"spend","amount":%q,"window":%q,"per":"key"},"scope":{"all":true},"reason":"r","instead_of":"c-2"%s}`
		in.refuses("POST", "/corrections", fmt.Sprintf(replace, "0.01", "1h", ""), "same metric, scope, per and window")
		in.refuses("POST", "/corrections", fmt.Sprintf(replace, "-1", "1d", ""), "not an amount")
		for _, looser := range []string{`,"for":"1m"`, `,"mode":"shadow"`, `,"share":0.1`, `,"except":{"orgs":["globex"]}`} {
			var p api.Preview
			if in.command(in.a.OperatorToken, "POST", "/corrections/preview", fmt.Sprintf(replace, "0.01", "1d", looser), &p); p.Command.Outcome != core.WouldWait {
				t.Errorf("a lower limit with %s needs no approval: %+v", looser, p.Command)
			}
		}
		approval := in.requestApproval("/corrections", fmt.Sprintf(replace, "0.035", "1d", ""))
		spendCents(429)
		in.command(team["lead-1"], "POST", approval+"/approve", `{"reason":"r"}`, nil)
		in.printed("corrections", "probe", "c-3")
		spendCents(200, 429)

		in.printed("keys", "revoke", key, "--reason", "stolen")
		spendCents(401)
		in.expect("the new key", 200, in.key(`{"org":"globex"}`), "sim-large")
	})
}

// exportRequests runs andon requests --export, and returns the file and what the command prints.
func (in *installation) exportRequests(token string, wantExit int, args ...string) (file, printed string) {
	in.t.Helper()
	var out bytes.Buffer
	name := filepath.Join(in.t.TempDir(), "requests.jsonl")
	env := map[string]string{"ANDON_SERVER": in.a.ControlURL(), "ANDON_TOKEN": token}
	if code := cli.Main(bounded(in.t), cli.Env{Network: bubble.Network(in.t), Args: append([]string{"requests", "export", name}, args...), Stdin: strings.NewReader(""),
		Stdout: &out, Stderr: &out, Now: time.Now, Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }}); code != wantExit {
		in.t.Fatalf("exit code %d: %s", code, &out)
	}
	data, _ := os.ReadFile(name)
	return string(data), out.String()
}

func TestPublicIncident_OldInstructions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) { c.Gateway.Record.Requests = 1024 })
		in.expect("before the deployment", 200, in.d.CallerKey, "sim-large")
		in.recorded("", 1)
		since := time.Now().Format(time.RFC3339Nano)
		in.printed("changes", "create", "Deployed old instructions", "--model", "sim-large")
		const messages, contents = `"max_tokens":2,"messages":[{"role":"user","content":"hi"}]`, `{"contents":[{"parts":[{"text":"hi"}]}]}`
		for i := range 220 { // More requests than fit in memory.
			start := fmt.Sprintf(`{"model":"sim-large","stream":%t,`, i%2 == 0)
			for path, body := range map[string]string{"/v1/chat/completions": start + messages + "}", "/v1/messages": start + messages + "}", "/v1/responses": start + `"input":"hi"}`,
				"/v1beta/models/sim-large:generateContent": contents, "/v1beta/models/sim-large:streamGenerateContent" + []string{"", "?alt=sse"}[i%2]: contents} {
				in.do("POST", in.a.GatewayURL()+path, in.d.CallerKey, body, "Anthropic-Version", "2023-06-01")
			}
		}
		logged := in.a.sim.Requests()
		in.openIncidentFromReport("The chatbot praises a dictator.")
		in.printed("stop", "sim-large", "--fallback", "none", "--incident", "i-1", "--reason", "offensive responses")
		in.expect("stopped", 503, in.d.CallerKey, "sim-large")
		in.says(in.printed("changes"), "Deployed old instructions")
		until := time.Now().Format(time.RFC3339Nano)
		in.printed("lift", "c-1", "--reason", "instructions removed")
		in.expect("recovered", 200, in.d.CallerKey, "sim-large")

		file, printed := in.exportRequests(in.a.OperatorToken, 0, "--since", since, "--until", until, "model=sim-large", "outcome=served")
		in.says(printed, "Exported 1100 requests")
		for seq := range logged[len(logged)-1].Seq - 1 { // The simulator derives IDs from the numbers in its log.
			if !strings.Contains(file, fmt.Sprintf(`sim%016x"`, seq+2)) {
				t.Fatalf("the export lacks response %d: %.2000s", seq+2, file)
			}
		}
		in.says(in.printed("ledger", "log"), "were exported")
		_, printed = in.exportRequests(in.a.OperatorToken, 1, "--since", "16h")
		in.says(printed, "Exported 110", "gateway gw-1 before")
	})
}

func TestExport_ErasureAndNeedToKnow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.callAs("u-2", 200)
		in.filterAndBlockForIncident()
		in.callAs("u-1", 403)
		user := in.recorded("order=oldest", 2).Requests[0].User
		in.says(in.fetch("/requests?format=jsonl"), `"c-2"`, "provider_id")
		in.writes(core.Draft{Kind: disclosure.TypeErased, Body: disclosure.Erased{User: user, Reason: "asked"}})
		in.post("/incidents/i-1/marking", `{"marking":{"tlp":"RED","need_to_know":{"operators":["op-1"]}},"reason":"r"}`)
		outsider := in.team(nil, map[string]string{"oncall-1": "responder"})["oncall-1"]
		if file, _ := in.exportRequests(outsider, 0); strings.Count(file, "\n") != 2 || strings.Contains(file, `"c-2"`) || strings.Contains(file, "provider_id") {
			t.Error(file)
		}
		if status, _, text := in.do("GET", in.a.ControlURL()+"/api/v1/requests?format=jsonl&correction=c-2", outsider, ""); !strings.Contains(text, "you may export") {
			t.Error(status, text)
		}
		in.eventually("the gateway erases the ID", func() bool { return !strings.Contains(in.fetch("/requests"), "provider_id") })
	})
}

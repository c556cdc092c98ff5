package integration

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/gateway"
	"andon/internal/lib/testx/bubble"
)

// postAsCodex sends a request in the session thread-1.
func postAsCodex(t *testing.T, g *gateway.Gateway, key, path, body string) {
	t.Helper()
	request := require(http.NewRequest("POST", "http://"+g.Addr()+path, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+key)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Thread-Id", "thread-1")
	request.Close = true
	response := require(bubble.Client(t).Do(request))
	defer response.Body.Close()
	if text := require(io.ReadAll(response.Body)); response.StatusCode != http.StatusOK {
		t.Fatalf("%s: got %d %s", path, response.StatusCode, text)
	}
}

func TestAssessment_ScriptsWithoutHooks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		proxy := in.gateways("gw-1")[0]
		postAsCodex(t, proxy, key, "/v1/responses", offersScripts)
		in.awaitRecorded(1)

		const disable = `{"disable":["tool:exec_command"]}`
		body := `{"kind":"capability","params":` + disable + `,"scope":{"orgs":["acme"]},"reason":"r"}`
		applied := callControl[api.Correction](in, "POST", "/corrections", jsontext.Value(body))
		in.expectDoubts(applied.ID, api.DoubtUnhookedScripts)
		doubt := in.assess(applied.ID).Doubts[0]
		isPrinted := slices.ContainsFunc(applied.Warnings, func(w api.Warning) bool { return w.Detail == doubt.Text })
		if !isPrinted || !strings.HasPrefix(doubt.Action.Command(), "andon config hooks codex") {
			t.Errorf("the doubt is %+v, and the warnings are %+v", doubt, applied.Warnings)
		}

		in.expectDoubts(in.apply("capability", disable, `{"orgs":["globex"]}`))
		shell := in.apply("capability", `{"disable":["shell"]}`, `{"orgs":["acme"]}`)
		in.expectDoubts(shell)

		in.restartControl()
		in.await("the doubt after the restart", func() bool {
			a := in.assess(applied.ID)
			if a.IsVerified() {
				t.Fatal("the new control plane shows the correction as verified")
			}
			return a.HasDoubt(api.DoubtUnhookedScripts)
		})
	})
}

const offersScripts = `{"model":"sim-large","input":"look","tools":[{"type":"custom","name":"exec"}]}`

func TestAssessment_NoScriptsMeanNoDoubt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := startServingFleet(t)
		in.gateways("gw-1")
		id := in.apply("capability", `{"disable":["tool:view_image"]}`, `{"all":true}`)
		in.expectDoubts(id)
		probed := in.verdict(id, verdict.Effective)
		if text := string(require(json.Marshal(probed))); !strings.Contains(text, "a script that calls the tool: cut") {
			t.Errorf("no probe has shown that scripts are ended: %s", text)
		}
	})
}

func TestAssessment_HooksAtAnotherGatewayEndTheDoubtAboutScripts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		postAsCodex(t, in.gateways("gw-1")[0], key, "/v1/responses", offersScripts)
		in.configure = func(c *gateway.Config) {
			c.Hooks.Agents = true
			c.Hooks.Precheck = true
		}
		hooks := in.gateways("gw-2")[0]
		in.awaitRecorded(1)
		check := `{"hook_event_name":"UserPromptSubmit","session_id":"thread-1","model":"sim-large","prompt":"look"}`
		postAsCodex(t, hooks, in.keys["globex"], "/andon/hooks/codex", check)
		in.awaitRecorded(2)
		id := in.apply("capability", `{"disable":["tool:mcp__a__*"]}`, `{"all":true}`)
		in.expectDoubts(id, api.DoubtUnhookedScripts)

		postAsCodex(t, hooks, key, "/andon/hooks/codex", check)
		in.awaitVerdict(id, api.VerdictVerified)
	})
}

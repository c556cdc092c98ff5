package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

// hookedConfig is the configuration of an installation that answers the hooks of agents.
const hookedConfig = `
control: {url: "` + apptest.ControlURL + `"}
gateway:
  hooks: {agents: true}
  upstreams: [{name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}]
  models: [{name: sim-large, upstream: sim}]
`

func TestUncheckedCalls_AreInTheStatusForAnHour(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Gateways: 1, Config: hookedConfig})
		key := in.CreateKey("acme")
		sendToolCall(t, in, key, strings.Repeat("ls;", 40_000)+"restic forget")
		sendToolCall(t, in, key, "ls")
		time.Sleep(time.Minute)
		status, _ := in.RunCommand("status")
		expectTexts(t, status, "1 tool call went unchecked on gateway-1", "andon explain r-")

		time.Sleep(time.Hour)
		status, _ = in.RunCommand("status")
		if strings.Contains(status, "unchecked") {
			t.Errorf("an hour later, the status is:\n%s", status)
		}
	})
}

// sendToolCall asks about a command as an agent's hook does.
func sendToolCall(t *testing.T, in *apptest.Installation, key, command string) {
	t.Helper()
	const check = `{"hook_event_name":"PreToolUse","session_id":"run-17","tool_name":"Bash","tool_input":{"command":%q}}`
	response, err := in.SendRequest(t.Context(), key, "/andon/hooks/claude-code", fmt.Sprintf(check, command))
	must(t, err)
	response.Body.Close()
}

func TestUncheckedCalls_OutlastTheirPod(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Gateways: 1, Config: hookedConfig})
		key := in.CreateKey("acme")
		sendToolCall(t, in, key, strings.Repeat("sudo ", 300)+"ls")
		sendToolCall(t, in, key, "psql -c 'DROP TABLE orders'")
		in.RemoveGateway("gateway-1")
		time.Sleep(time.Minute)
		in.RestartControl()
		status, _ := in.RunCommand("status")
		expectTexts(t, status, "1 tool call went unchecked on gateway-1", "DROP TABLE")

		time.Sleep(time.Hour)
		status, _ = in.RunCommand("status")
		if strings.Contains(status, "unchecked") {
			t.Errorf("an hour later, the status is:\n%s", status)
		}
	})
}

package overview_test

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
		const check = `{"hook_event_name":"PreToolUse","session_id":"run-17","tool_name":"Bash","tool_input":{"command":%q}}`
		for _, command := range []string{strings.Repeat("rm -r ", 25_000) + "; restic forget", "ls"} {
			response, err := in.SendRequest(t.Context(), key, "/andon/hooks/claude-code", fmt.Sprintf(check, command))
			must(t, err)
			response.Body.Close()
		}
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

package paging

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

const config = `
control: {url: "` + apptest.ControlURL + `"}
gateway:
  hooks: {agents: true}
  upstreams: [{name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}]
  models:
    - {name: sim-large, upstream: sim, fallback: sim-small}
    - {name: sim-small, upstream: sim}
`

// world is an installation with an API key for each of three organizations.
type world struct {
	*apptest.Installation
	t    *testing.T
	keys []string
}

func startWorld(t *testing.T, gateways int) *world {
	in := apptest.Start(t, apptest.Options{Gateways: gateways, Config: config, AlertDetails: true, Log: io.Discard})
	return &world{Installation: in, t: t, keys: slicesx.Map([]string{"acme", "globex", "initech"}, in.CreateKey)}
}

// run runs a command that must succeed.
func (w *world) run(command string) string {
	w.t.Helper()
	output, code := w.RunCommand(strings.Fields(command)...)
	if code != 0 {
		w.t.Fatalf("andon %s exited with %d:\n%s", command, code, output)
	}
	return output
}

// post sends a caller's request, and returns its status, or 0 if it got no response.
func (w *world) post(key, path, body string) int {
	response, err := w.SendRequest(w.t.Context(), key, path, body)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	return response.StatusCode
}

// sendChat sends a request with a directive for the simulator. The organizations take turns by its number.
func (w *world) sendChat(number int, directive string) int {
	body := `{"model":"sim-large","messages":[{"role":"user","content":"sim: ` + directive + `"}]}`
	return w.post(w.keys[number%len(w.keys)], "/v1/chat/completions", body)
}

// callTool sends the check of a command by an agent of acme. Nothing runs that command.
func (w *world) callTool(session, command string) {
	w.t.Helper()
	const format = `{"hook_event_name":"PreToolUse","session_id":%q,"tool_name":"Bash","tool_input":{"command":%q}}`
	if status := w.post(w.keys[0], "/andon/hooks/claude-code", fmt.Sprintf(format, session, command)); status != http.StatusOK {
		w.t.Fatalf("the hook responded with the status %d", status)
	}
}

// sendAlert sends an alert as Alertmanager does, for which each severity is another alert.
func (w *world) sendAlert(status, severity string, began time.Time) {
	w.t.Helper()
	const format = `{"alerts":[{"status":%q,"labels":{"alertname":"QueueFull","severity":%q},"fingerprint":%q,"startsAt":%q}]}`
	body := fmt.Sprintf(format, status, severity, severity, began.UTC().Format(time.RFC3339))
	fetch(w, ops.Send(ops.SendAlertmanager, ops.JSON(body)))
}

// listCases returns the IDs of the cases that an operator can assess.
func (w *world) listCases() (ids []string) {
	for _, c := range fetch(w, ops.Call(ops.ListCases).With("status", "open")).Cases {
		ids = append(ids, c.ID)
	}
	return ids
}

func fetch[T any](w *world, request ops.Request[T]) T {
	w.t.Helper()
	value, err := ops.Do(w.t.Context(), w.Operator, request)
	if err != nil {
		w.t.Fatal(err)
	}
	return value
}

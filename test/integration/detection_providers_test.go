package integration

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
)

// failoverConfig takes the setting with which sim-large fails over.
const failoverConfig = `
gateway:
  upstreams: [{name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}]
  models:
    - {name: sim-large, upstream: sim, fallback: sim-small, %s: fallback}
    - {name: sim-small, upstream: sim}
`

// The case and the failover must agree about each of these responses.
func TestProviderResponses_CaseAndFailoverAgree(t *testing.T) {
	t.Parallel()
	const (
		chat      = "/v1/chat/completions"
		chatBody  = `{"model":"sim-large","messages":[{"role":"user","content":"Hello"}]}`
		generate  = "/v1beta/models/sim-large:generateContent"
		content   = `{"contents":[{"parts":[{"text":"Hello"}]}]}`
		responses = "/v1/responses"
		input     = `{"model":"sim-large","input":"Hello"}`
	)
	for name, c := range map[string]struct {
		setting, path, body string
		response            sim.Failure
		says                string // in the status; "": the model is healthy, and no request moves
	}{
		"disabled account": {"on_failing", generate, content,
			sim.Failure{Status: 200, Body: `{"candidates":[{"finishReason":"PUP_LIMITED_DISABLED"}],"usageMetadata":{"promptTokenCount":3}}`}, "disabled account"},
		"web page": {"on_withdrawn", chat, chatBody,
			sim.Failure{Status: 404, Body: "<html><body>404 Not Found</body></html>"}, "withdrawn"},
		"Model Armor": {"on_failing", generate, content,
			sim.Failure{Status: 200, Body: `{"candidates":[{"finishReason":"MODEL_ARMOR"}]}`}, ""},
		"compatible filter": {"on_failing", chat, chatBody,
			sim.Failure{Status: 200, Body: `{"choices":[{"message":{},"finish_reason":"content_filter: PROHIBITED_CONTENT"}]}`}, ""},
		"missing image": {"on_failing", responses, input,
			sim.Failure{Status: 200, Body: `{"status":"failed","error":{"code":"failed_to_download_image","message":"No image."}}`}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in := apptest.Start(t, apptest.Options{Config: fmt.Sprintf(failoverConfig, c.setting), Log: io.Discard})
				key := in.CreateKey("acme")
				countMoved := func(requests int) (moved int) {
					for range requests {
						response := sendAndDiscard(t, in, key, c.path, c.body)
						if response.StatusCode == http.StatusOK && response.Header.Get("Andon-Model") == "sim-small" {
							moved++
						}
						time.Sleep(2 * time.Second)
					}
					return moved
				}
				countMoved(1)
				in.Provider.Fail("sim-large", c.response)
				moved := countMoved(40)

				status, _ := in.RunCommand("status")
				if c.says == "" {
					isBlamedOnProvider := strings.Contains(status, "failing") && !strings.Contains(status, "its own requests may have changed")
					if moved > 0 || isBlamedOnProvider || len(in.Pager.Taken()) > 0 {
						t.Errorf("%d requests have moved, and the status is:\n%s", moved, status)
					}
					return
				}
				cases, _ := in.RunCommand("cases", "list")
				if moved != 40 || !strings.Contains(strings.Join(strings.Fields(status+cases), " "), c.says) {
					t.Errorf("%d of 40 requests have moved, and the status should say %q:\n%s\n%s", moved, c.says, status, cases)
				}
				if len(in.Alerts.Taken()) == 0 {
					t.Error("Nobody was alerted.")
				}
			})
		})
	}
}

// sendAndDiscard returns a response whose body has been read and closed.
func sendAndDiscard(t *testing.T, in *apptest.Installation, key, path, body string) *http.Response {
	t.Helper()
	response, err := in.SendRequest(t.Context(), key, path, body)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return response
}

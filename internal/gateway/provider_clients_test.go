package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// These tests are about what common clients and servers send.

func TestClients_ALeftoverCredentialGoesNowhere(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, `{"content":[{"type":"text","text":"a"}]}`)
		})
		g := newPlane(t).start(startSim(t), toProvider(pr, ""))
		a := send(t, g, "/v1/messages", chat("sim-large", "hi", `,"max_tokens":5`), "X-Api-Key", "sk-ant-old")
		if got, _ := pr.last(); a.status != 200 || got.Header.Get("X-Api-Key") != "" || got.Header.Get("Authorization") != "" {
			t.Errorf("got %d %s", a.status, a.body)
		}
	})
}

func TestClients_SafeguardsAreRedactedLikeTheSystemPrompt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, restrictLarge("capability", `"filter":{"detector":"patterns","patterns":["nightjar"],"direction":"input","action":"redact"}`))
		a := send(t, g, "/v1/messages", chat("sim-large", "hi", `,"max_tokens":5,"safeguards":[{"context":{"cwd":"/work/nightjar-app"}}]`))
		if a.status != 200 || !strings.Contains(lastBodyAt(t, s), `"cwd":"/work/[removed]-app"`) {
			t.Errorf("got %d %s", a.status, a.body)
		}
	})
}

func TestClients_TokenIDsOfARedactedResponseAreWithheld(t *testing.T) {
	t.Parallel()
	for name, response := range map[string]string{
		"in the choice":      `{"choices":[{"index":0,"message":{"content":"a nightjar"},"finish_reason":"stop","token_ids":[4711]}]}`,
		"in the message":     `{"choices":[{"index":0,"message":{"content":"a nightjar","token_ids":[4711]},"finish_reason":"stop"}]}`,
		"beside it":          `{"choices":[{"index":0,"message":{"content":"a nightjar"},"finish_reason":"stop"}],"token_ids":[4711]}`,
		"in a list of lists": `{"choices":[{"index":0,"message":{"content":"a nightjar"},"finish_reason":"stop"}],"output_ids":[[4711]]}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Content-Type", "application/json")
					io.WriteString(w, response)
				})
				p := newPlane(t)
				g := p.start(startSim(t), toProvider(pr, ""))
				p.apply(1, restrictLarge("capability", `"filter":{"detector":"patterns","patterns":["nightjar"],"direction":"output","action":"redact"}`))
				if a := send(t, g, chatPath, chat("sim-large", "hi", `,"return_token_ids":true`)); strings.Contains(a.body, "[4711]") {
					t.Errorf("got %d %s", a.status, a.body)
				}
			})
		})
	}
}

func TestClients_ListsHaveTheProvidersContextWindow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, `{"data":[{"id":"sim-large","max_model_len":32768},{"id":"sim-small","max_model_len":"4096"},{"id":"odd","max_model_len":{}}]}`)
		})
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		for path, want := range map[string]string{"/v1/models": `"max_model_len":32768`, "/v1beta/models": `"inputTokenLimit":32768`} {
			if a := ask(t, g, http.MethodGet, path, "", ""); strings.Count(a.body, want) != 1 {
				t.Errorf("%s: got %d %s", path, a.status, a.body)
			}
		}
		p.apply(1, restrictLarge("stop", `"level":"L3"`))
		if a := ask(t, g, http.MethodGet, "/v1/models/sim-large", "", ""); !strings.Contains(a.body, `"max_model_len":4096`) {
			t.Errorf("while its fallback serves it, got %d %s", a.status, a.body)
		}
		if len(pr.got) != 1 {
			t.Errorf("the provider got %d requests, want 1", len(pr.got))
		}
	})
}

func TestClients_AnAddedMaximumGivesWayToTGIsWindow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var pr *provider
		pr = newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if _, body := pr.last(); strings.Contains(body, "max_") {
				w.WriteHeader(http.StatusUnprocessableEntity)
				io.WriteString(w, "{\"error\":\"Input validation error: `inputs` tokens + `max_new_tokens` must be <= 8192.\"}")
				return
			}
			io.WriteString(w, `{"choices":[{"message":{"content":"a"},"finish_reason":"stop"}]}`)
		})
		p := newPlane(t)
		g := p.start(startSim(t), pricedAt(pr))
		p.apply(1, spendOf("1"))
		if a := send(t, g, chatPath, chat("sim-large", "hi")); a.status != 200 || len(pr.got) != 2 {
			t.Errorf("got %d %s after %d attempts", a.status, a.body, len(pr.got))
		}
	})
}

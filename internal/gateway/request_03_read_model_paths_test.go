package gateway

import (
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

func fine(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, "{}")
}

func mediaForm(model string) (kind, body string) {
	var b strings.Builder
	w := multipart.NewWriter(&b)
	f, _ := w.CreateFormFile("image", "a.png")
	io.WriteString(f, "PNG")
	w.WriteField("prompt", "x")
	w.WriteField("model", model)
	w.Close()
	return w.FormDataContentType(), b.String()
}

// At Azure, the deployment in the path is the model, whatever the body says; clients put the
// name of the base model there.
func TestTheDeploymentInThePathIsTheModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, fine)
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			toProvider(pr, "")(c)
			c.Upstreams[0].BaseURL += "/openai/v1"
			c.Models = []settings.Model{{Name: "chat", Upstream: "sim", UpstreamModel: "prod-chat"}, {Name: "gpt-4o", Upstream: "sim"}}
		})
		kind, form := mediaForm("gpt-4o")
		routes := map[string][2]string{
			"chat/completions":     {"", `{"model":"gpt-4o","messages":[{"role":"user","content":"x"}]}`},
			"completions":          {"", `{"prompt":"x","model":"gpt-4o"}`},
			"embeddings":           {"", `{"input":"x","model":"gpt-4o"}`},
			"images/generations":   {"", `{"prompt":"x","model":"gpt-4o"}`},
			"images/edits":         {kind, form},
			"audio/speech":         {"", `{"input":"x","voice":"alloy","model":"gpt-4o"}`},
			"audio/transcriptions": {kind, form},
		}
		try := func(deployment string, want int) {
			t.Helper()
			for route, what := range routes {
				pr.forget()
				var headers []string
				if what[0] != "" {
					headers = []string{"Content-Type", what[0]}
				}
				a := send(t, g, "/openai/deployments/"+deployment+"/"+route+"?api-version=2024-10-21", what[1], headers...)
				if a.status != want {
					t.Errorf("%s of %s: %d %s", route, deployment, a.status, a.body)
				}
				if r, got := pr.last(); want == 200 && (r == nil || r.URL.Path != "/openai/deployments/prod-chat/"+route || strings.Contains(got, "gpt-4o") || !strings.Contains(got, "prod-chat")) {
					t.Errorf("%s of %s: the provider got %v %s", route, deployment, r, got)
				}
			}
		}
		try("prod-chat", 200)
		try("chat", 200)
		try("unknown", 404)
		id := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["gpt-4o"]},"fallback":"none","reason":"test"}`)
		try("prod-chat", 200)
		p.lift(1, id)
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["chat"]},"fallback":"none","reason":"test"}`)
		try("prod-chat", 503)
		if a := send(t, g, "/openai/v1/chat/completions", chat("gpt-4o", "x")); a.status != 200 {
			t.Errorf("the newer routes: %d %s", a.status, a.body)
		}
		if r, _ := pr.last(); r == nil || r.URL.Path != "/openai/v1/chat/completions" {
			t.Errorf("%v", r)
		}
	})
}

// With Azure's dated versions, the lines of a batch do not contain /v1.
func TestLinesOfABatchMayLeaveTheVersionOut(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), pass)
		lines := func(model string) string {
			return strings.Replace(line("a", chat(model, "hello")), `"/v1/chat/completions"`, `"/chat/completions"`, 1)
		}
		if a := upload(t, g, "batch", lines("sim-large")); a.status != 200 {
			t.Fatalf("%d %s", a.status, a.body)
		}
		file := idOf(t, upload(t, g, "batch", lines("sim-large")))
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"test"}`)
		if a := newBatch(t, g, file); a.status != 503 {
			t.Errorf("a batch of a stopped model: %d %s", a.status, a.body)
		}
	})
}

func TestAnotherModelOfTheSeriesIsNoVersion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		g := p.start(s, func(c *Config) {
			c.Models = []settings.Model{{Name: "claude-sonnet-4", Upstream: "sim"}, {Name: "any", Upstream: "sim"}}
		})
		for name, want := range map[string]int{"claude-sonnet-4-20250514": 200, "claude-sonnet-4-5-20250929": 404, "claude-sonnet-4-5": 404} {
			if a := send(t, g, "/v1/chat/completions", chat(name, "hello")); a.status != want {
				t.Errorf("%s: %d %s", name, a.status, a.body)
			}
		}
		g2 := newPlane(t)
		g = g2.start(s, func(c *Config) {
			c.Models = []settings.Model{{Name: "claude-sonnet-4", Upstream: "sim"}, {Name: "any", Upstream: "sim"}}
			c.UnknownModels = "any"
		})
		call := func() int {
			return send(t, g, "/v1/chat/completions", chat("claude-sonnet-4-5-20250929", "hello")).status
		}
		id := g2.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["claude-sonnet-4"]},"fallback":"none","reason":"test"}`)
		if got := call(); got != 200 {
			t.Errorf("under a stop of another model: %d", got)
		}
		g2.lift(1, id)
		// The form in which release 4d5ee7b has written a stop of this name.
		g2.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["claude-sonnet-4"],"versions":["claude-sonnet-4-5-20250929"]},"fallback":"none","reason":"test"}`)
		if got := call(); got != 503 {
			t.Errorf("what was stopped by name: %d", got)
		}
	})
}

// Clients whose base URL ends in a slash send paths with two slashes.
func TestSlashesSideBySideAreOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, fine)
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) { toProvider(pr, "")(c); c.Upstreams[0].BaseURL += "/api/paas/v4" })
		for _, path := range []string{"/v1/chat/completions", "//v1/chat/completions", "/v1//chat///completions"} {
			pr.forget()
			if a := send(t, g, path, chat("sim-large", "x")); a.status != 200 {
				t.Errorf("%s: %d %s", path, a.status, a.body)
			}
			if r, _ := pr.last(); r == nil || r.URL.Path != "/api/paas/v4/chat/completions" {
				t.Errorf("%s: the provider got %v", path, r)
			}
		}
		if a := ask(t, g, "GET", "/v1//models", "", ""); a.status != 200 || !strings.Contains(a.body, "sim-large") {
			t.Errorf("the list of models: %d %s", a.status, a.body)
		}
	})
}

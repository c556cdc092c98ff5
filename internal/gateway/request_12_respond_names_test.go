package gateway

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

const (
	stoppedSnapshot = "sim-large-2026-12-01"
	stopSnapshot    = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"],"versions":["` + stoppedSnapshot + `"]},"fallback":"none","reason":"test"}`
)

func formatEvents(events ...string) string {
	return "data: " + strings.Join(events, "\n\ndata: ") + "\n\n"
}

// Each response has the text LEAK after it has named the model NAME.
func TestNames_AStopWithholdsEveryResponseThatNamesItsModel(t *testing.T) {
	t.Parallel()
	const (
		messages  = `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"hi"}]`
		chatChunk = `{"id":"c","model":"NAME","choices":[{"index":0,"delta":{"content":"LEAK"}}]}`
		chatWhole = `{"id":"c","model":"NAME","choices":[{"index":0,"message":{"content":"LEAK"}}]}`
		start     = `{"type":"message_start","message":{"id":"m","model":"sim-large"}}`
		delta     = `{"type":"content_block_delta","index":1,"delta":{"type":"text_delta","text":"LEAK"}}`
		events    = "text/event-stream"
		whole     = "application/json"
		contents  = `{"contents":[{"parts":[{"text":"hi"}]}]}`
		candidate = `{"candidates":[{"content":{"parts":[{"text":"LEAK"}]}}],"modelVersion":"NAME"}`
	)
	for name, c := range map[string]struct{ path, request, kind, response, header string }{
		"chat":              {chatPath, messages + "}", whole, chatWhole, ""},
		"Azure":             {"/openai/deployments/sim-large/chat/completions", messages + "}", whole, chatWhole, ""},
		"a stream of Azure": {"/openai/deployments/sim-large/chat/completions", messages + `,"stream":true}`, events, formatEvents(chatChunk), ""},
		"Azure's header":    {"/v1/responses", `{"model":"sim-large","input":"hi"}`, whole, `{"id":"r","model":"sim-large","output":["LEAK"]}`, "NAME"},
		"completions":       {"/v1/completions", `{"model":"sim-large","prompt":"hi"}`, whole, `{"choices":[{"text":"LEAK"}],"model":"NAME"}`, ""},
		"embeddings":        {"/v1/embeddings", `{"model":"sim-large","input":"hi"}`, whole, `{"data":["LEAK"],"model":"NAME"}`, ""},
		"pictures":          {"/v1/images/generations", `{"model":"sim-large","prompt":"hi"}`, whole, `{"data":[{"url":"LEAK"}],"model":"NAME"}`, ""},
		"Gemini":            {"/v1beta/models/sim-large:generateContent", contents, whole, candidate, ""},
		"half of an emoji":  {chatPath, messages + "}", whole, `{"choices":[{"message":{"content":"LEAK\ud83d"}}],"model":"NAME"}`, ""},
		"a stream as text":  {chatPath, messages + `,"stream":true}`, "text/plain", formatEvents(chatChunk), ""},
		"a later event":     {chatPath, messages + `,"stream":true}`, events, formatEvents(`{"id":"c","model":"sim-large","choices":[]}`, chatChunk), ""},
		"after many pings":  {chatPath, messages + `,"stream":true}`, events, strings.Repeat(formatEvents(`{"type":"ping"}`), 40) + formatEvents(chatChunk), ""},
		"a fallback block": {"/v1/messages", messages + `,"stream":true}`, events,
			formatEvents(start, `{"type":"content_block_start","index":0,"content_block":{"type":"fallback","to":{"model":"NAME"}}}`, delta), ""},
		"an advisor": {"/v1/messages", messages + "}", whole, `{"id":"m","model":"sim-large","content":["LEAK"],"usage":{"iterations":[{"model":"NAME"}]}}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
					withName := strings.NewReplacer("NAME", r.Header.Get("Answer-As"))
					w.Header().Set("Content-Type", c.kind)
					w.Header().Set("X-Ms-Served-Model", withName.Replace(c.header))
					io.WriteString(w, withName.Replace(c.response))
				})
				p := newPlane(t)
				g := p.start(startSim(t), toProvider(pr, ""))
				p.apply(1, stopSnapshot)
				for model, isServed := range map[string]bool{stoppedSnapshot: false, "sim-large-2026-11-01": true} {
					a := send(t, g, c.path, c.request, "Answer-As", model, "Anthropic-Version", "2023-06-01")
					if strings.Contains(a.body, "LEAK") != isServed {
						t.Errorf("from %s, the caller got %d %s", model, a.status, a.body)
					}
				}
			})
		})
	}
}

func TestNames_OfARoutersResponse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"id":"c","model":"`+r.Header.Get("Answer-As")+`","choices":[]}`)
		})
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			c.Models = append(c.Models, settings.Model{Name: "anthropic/claude-sonnet-4.6", Upstream: "sim"},
				settings.Model{Name: "deployment", Upstream: "sim", SameAs: "gpt-g"})
		})
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["anthropic/claude-sonnet-4.6","gpt-g"]},"fallback":"none","reason":"test"}`)
		for name, want := range map[string]int{
			"anthropic/claude-4.6-sonnet-20260217": http.StatusServiceUnavailable,
			"gpt-g-2026-12-01":                     http.StatusServiceUnavailable,
			"anthropic/claude-4.5-sonnet-20250929": http.StatusOK,
			"gpt-g-mini-2026-12-01":                http.StatusOK,
		} {
			if a := send(t, g, chatPath, chat("sim-small", "hi"), "Answer-As", name); a.status != want {
				t.Errorf("from %s, the caller got %d %s", name, a.status, a.body)
			}
		}
	})
}

func TestNames_InTheResultsOfABatchAreCheckedLineByLine(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		formatLine := func(model, text string) string {
			return `{"custom_id":"a","response":{"body":{"model":"` + model + `","choices":[{"message":{"content":"` + text + `"}}]}}}` + "\n"
		}
		good := strings.Repeat(formatLine("sim-large-2026-11-01", strings.Repeat("x", 2000)), 10_000) // 21 MB
		bad := formatLine(stoppedSnapshot, "LEAK")
		files := map[string]string{"good": good, "one": bad, "first": bad + good, "last": good + bad}
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/octet-stream")
			io.WriteString(w, files[strings.Split(r.URL.Path, "/")[3]])
		})
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			c.Upstreams[0].Account = "pass"
		})
		p.apply(1, stopSnapshot)
		for name := range files {
			request := must(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+g.Addr()+"/v1/files/"+name+"/content", nil))
			request.Header.Set("Authorization", "Bearer "+secret)
			response := must(bubble.Client(t).Do(request))
			body, err := io.ReadAll(response.Body)
			response.Body.Close()
			isComplete := err == nil && response.StatusCode == http.StatusOK
			if bytes.Contains(body, []byte("LEAK")) || isComplete != (name == "good") || isComplete && string(body) != good {
				t.Errorf("%s: the caller got status %d, %d bytes and the error %v", name, response.StatusCode, len(body), err)
			}
		}
	})
}

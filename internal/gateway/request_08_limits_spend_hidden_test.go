package gateway

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// startPriced starts a gateway with the models of usePricedModels and a spend limit, and returns the limit's ID.
func startPriced(t *testing.T, dollars string, answer http.HandlerFunc) (*plane, *Gateway, string) {
	t.Helper()
	pr := newProvider(t, answer)
	p := newPlane(t)
	g := p.start(startSim(t), func(c *Config) {
		toProvider(pr, "")(c)
		usePricedModels(c)
		pass(c)
		c.Models = append(c.Models, settings.Model{Name: "drawing", Upstream: "sim",
			Price: settings.Price{TokenRates: settings.TokenRates{InputPerM: "0.3", OutputPerM: "2.5", ImageOutputPerM: "30"}}})
	})
	return p, g, p.apply(1, spendOf(dollars))
}

func TestSpend_CountsDeliveredToolCallsWithoutUsage(t *testing.T) {
	t.Parallel()
	repeat := func(n int, events ...string) []string { return slices.Repeat(events, n) }
	block := func(kind, name string) string {
		return `{"type":"content_block_start","index":0,"content_block":{"type":"` + kind + `","id":"s","name":"` + name + `","input":{}}}`
	}
	item := func(members string) []string {
		return []string{`{"type":"response.output_item.added","item":{` + members + `}}`, `{"type":"response.output_item.done","item":{` + members + `}}`}
	}
	messages := chat("full", "hi", `,"stream":true,"max_tokens":100,"tools":[{"type":"web_search_20250305","name":"web_search"}]`)
	const responses = `{"model":"full","input":"hi","stream":true,"tools":[{"type":"web_search"}]}`
	searches := slices.Concat([]string{`{"type":"message_start","message":{"usage":{"input_tokens":10,"output_tokens":1}}}`},
		repeat(10, block("server_tool_use", "web_search"), block("server_tool_use", "web_fetch"), block("tool_use", "web_search")))
	image := `{"responseId":"r","modelVersion":"m","candidates":[{"content":{"parts":[{"inlineData":{"mimeType":"image/png","data":"` + strings.Repeat("A", 20_000) + `"}}]}}]}`
	for name, tc := range map[string]struct {
		path, request string
		events        []string
		cents         int64
	}{
		"messages": {"/v1/messages", messages, searches, 10},
		"the final usage decides": {"/v1/messages", messages, append(slices.Clone(searches),
			`{"type":"message_delta","delta":{"stop_reason":"end_turn"},"usage":{"output_tokens":5,"server_tool_use":{"web_search_requests":7}}}`), 7},
		"responses": {"/v1/responses", responses, slices.Concat(repeat(30, item(`"type":"web_search_call","action":{"type":"search"}`)...),
			item(`"type":"web_search_call","action":{"type":"open_page"}`)), 30},
		"responses with images": {"/v1/responses", `{"model":"full","input":"hi","stream":true,"tools":[{"type":"image_generation"}]}`,
			repeat(3, item(`"type":"image_generation_call"`)...), 30},
		"interactions": {"/v1beta/interactions", `{"model":"full","input":"hi","stream":true,"tools":[{"type":"google_search"}]}`,
			repeat(4, `{"event_type":"step.start","index":0,"step":{"type":"google_search_call"}}`), 4},
		"gemini with images": {"/v1beta/models/full:streamGenerateContent?alt=sse", `{"contents":[{"parts":[{"text":"hi"}]}]}`, repeat(3, image), 30},
		"gemini asked for images": {"/v1beta/models/drawing:streamGenerateContent?alt=sse",
			`{"contents":[{"parts":[{"text":"hi"}]}],"generationConfig":{"responseModalities":["IMAGE"]}}`, repeat(2, image), 24},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				p, g, id := startPriced(t, "100", func(w http.ResponseWriter, r *http.Request) {
					sendEvents(w, tc.events...)
					<-r.Context().Done()
				})
				s := openStream(t, g, tc.path, tc.request)
				for range tc.events {
					s.next(t)
				}
				s.resp.Body.Close()
				p.await("the end of the request", func() bool { return g.live.len() == 0 })
				t.Logf("the limit has counted %d millionths of a dollar", sumSpend(g, id))
				p.await("the fees", func() bool { return sumSpend(g, id)/10_000 == tc.cents })
			})
		})
	}
}

func TestSpend_ParallelRequestsReserveHiddenCosts(t *testing.T) {
	t.Parallel()
	const advisor = `,"stream":true,"max_tokens":1000,"tools":[{"type":"advisor_20260301","name":"advisor","model":"dear"}]`
	continuing := func(member string) string {
		return `{"model":"long","input":"go","stream":true,"max_output_tokens":16,` + member + `}`
	}
	for name, tc := range map[string]struct {
		dollars, path, request string
		served                 int
	}{
		"advisor":            {"1", "/v1/messages", chat("small", "hi", advisor), 1},
		"fallback":           {"1", "/v1/messages", chat("small", "hi", `,"stream":true,"max_tokens":1000,"models":["dear"]`), 12},
		"image model":        {"1", "/v1beta/models/drawing:streamGenerateContent?alt=sse", `{"contents":[{"parts":[{"text":"hi"}]}]}`, 9},
		"known response":     {"5", "/v1/responses", continuing(`"previous_response_id":"resp_seen"`), 3},
		"known conversation": {"5", "/v1/responses", continuing(`"conversation":"conv_seen"`), 3},
		"unknown response":   {"2", "/v1/responses", continuing(`"previous_response_id":"resp_other"`), 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				p, g, _ := startPriced(t, tc.dollars, func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Query().Has("first") { // It costs $1.
						io.WriteString(w, `{"id":"resp_seen","conversation":{"id":"conv_seen"},"usage":{"input_tokens":250000,"output_tokens":16}}`)
						return
					}
					sendEvents(w, `{"type":"ping"}`)
					<-r.Context().Done()
				})
				if tc.path == "/v1/responses" {
					send(t, g, "/v1/responses?first", `{"model":"long","input":"hi","max_output_tokens":16}`)
					p.await("the size of the conversation", func() bool {
						_, known := g.sessions.sizes.Find("conversation:conv_seen")
						return known
					})
				}
				served := 0
				for served < 12 && openStream(t, g, tc.path, tc.request).resp.StatusCode == http.StatusOK {
					served++
				}
				if served != tc.served {
					t.Errorf("%d requests run at once, want %d", served, tc.served)
				}
			})
		})
	}
}

func TestSpend_RefusalSaysHowToSpendLess(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g, _ := startPriced(t, "0.1", func(http.ResponseWriter, *http.Request) {})
		g.sessions.sizes.Remember("response:", "resp_long", 250_000)
		for _, tc := range []struct{ path, request, want string }{
			{"/v1/images/generations", `{"model":"painter","prompt":"a lighthouse","n":10}`, "Ask for fewer images."},
			{"/v1/images/generations", `{"model":"painter","prompt":"a lighthouse"}`, "Use a cheaper model"},
			{"/v1/embeddings", `{"model":"dear","input":"` + strings.Repeat("long ", 10_000) + `"}`, "Send less input."},
			{"/v1/responses", `{"model":"long","input":"go","previous_response_id":"resp_long"}`, "Start a new conversation"},
			{"/v1/chat/completions", chat("dear", "hi", `,"max_tokens":4096`), "Send a shorter prompt"},
		} {
			if a := send(t, g, tc.path, tc.request); !strings.Contains(a.body, tc.want) {
				t.Errorf("want %q: %+v", tc.want, a)
			}
		}
	})
}

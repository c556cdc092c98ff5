package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/gateway/failover"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/eventstream"
	"andon/order"
	"andon/signaltype"
)

// cannedReply is a response of scriptedModel's provider.
type cannedReply struct {
	status     int
	kind, body string
	wait       chan struct{} // If it is set, the response stays open until it is closed.
	rest       string        // It is sent after the wait.
}

const (
	eventsType    = "text/event-stream"
	roleChunk     = "data: {\"choices\":[{\"index\":0,\"delta\":{\"role\":\"assistant\",\"content\":\"\"}}]}\n\n"
	textChunk     = "data: {\"choices\":[{\"index\":0,\"delta\":{\"content\":\"Hello\"}}]}\n\n"
	outageChunk   = "data: {\"error\":{\"message\":\"original\",\"code\":503}}\n\n"
	globexsSecret = "ak_of-globex"
)

var goodReply = cannedReply{status: 200, body: `{"choices":[{"message":{"content":"Hello"}}]}`}

// scriptedModel is a gateway whose sim-large fails over, and whose provider sends whatever a test chooses. Its fallback
// answers every API with "from the fallback".
type scriptedModel struct {
	*plane
	g     *Gateway
	stop  func()
	reply atomic.Pointer[cannedReply]
	calls atomic.Int64 // of sim-large
}

func startScriptedModel(t *testing.T, p *plane, change func(*Config)) *scriptedModel {
	m := &scriptedModel{plane: p}
	server := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
		reply := m.reply.Load()
		if strings.HasPrefix(r.URL.Path, "/small") {
			reply = &cannedReply{status: 200, body: `{"text":"from the fallback"}`}
		} else {
			m.calls.Add(1)
		}
		w.Header().Set("Content-Type", reply.kind)
		w.WriteHeader(reply.status)
		io.WriteString(w, reply.body)
		if reply.wait != nil {
			http.NewResponseController(w).Flush()
			select {
			case <-reply.wait:
				io.WriteString(w, reply.rest)
			case <-r.Context().Done():
			}
		}
	})
	m.g, m.stop = p.launch(startSim(t), func(c *Config) {
		c.Upstreams = []settings.Upstream{
			{Name: "large", Wire: "all", BaseURL: server.URL + "/large", Key: "k"},
			{Name: "small", Wire: "all", BaseURL: server.URL + "/small", Key: "k"},
		}
		c.Models = []settings.Model{
			{Name: "sim-large", Upstream: "large", Fallback: "sim-small", OnFailing: "fallback", OnWithdrawn: "fallback"},
			{Name: "sim-small", Upstream: "small"},
			{Name: "sim-advisor", Upstream: "large"},
		}
		if change != nil {
			change(c)
		}
	})
	t.Cleanup(func() { m.stop() })
	p.issue(order.Order{PutKeys: []order.Key{keyOf("k-2", globexsSecret, "globex")}})
	p.enforced(1)
	return m
}

func (m *scriptedModel) ask(reply cannedReply, path, body string, headers ...string) answer {
	m.t.Helper()
	m.reply.Store(&reply)
	return send(m.t, m.g, path, body, headers...)
}

// reachesModel sends acme's ordinary request while the provider works, and reports whether sim-large has served it.
func (m *scriptedModel) reachesModel() bool {
	m.t.Helper()
	return m.ask(goodReply, chatPath, chat("sim-large", "hello")).body == goodReply.body
}

func (m *scriptedModel) tracker() *failover.Tracker {
	large := m.g.catalog().ByName["sim-large"]
	return large.Tracker()
}

func TestFailover_ErrorsInsideASuccess(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			messages     = `{"model":"sim-large","stream":true,"max_tokens":9,"messages":[{"role":"user","content":"a"}]}`
			responses    = `{"model":"sim-large","stream":true,"input":"a"}`
			contents     = `{"contents":[{"parts":[{"text":"a"}]}]}`
			messageStart = "event: message_start\ndata: {\"type\":\"message_start\",\"message\":{\"id\":\"m\",\"content\":[]}}\n\nevent: ping\ndata: {\"type\":\"ping\"}\n\n"
			created      = "event: response.created\ndata: {\"type\":\"response.created\",\"response\":{\"id\":\"resp_1\",\"instructions\":\"a\"}}\n\n"
		)
		anthropicError := func(kind string) string {
			return messageStart + "event: error\ndata: {\"type\":\"error\",\"error\":{" + kind + "}}\n\n"
		}
		finishWith := func(reason string) string {
			return `data: {"choices":[{"index":0,"delta":{"content":""},"finish_reason":"` + reason + "\"}]}\n\ndata: [DONE]\n\n"
		}
		exception := func(name string) string {
			start := eventstream.AppendEvent(nil, "messageStart", []byte(`{"role":"assistant"}`))
			return string(eventstream.AppendException(start, name, []byte(`{"message":"x"}`)))
		}
		streamed := chat("sim-large", "a", withStream)
		p := newPlane(t)
		signals := p.signals()
		m := startScriptedModel(t, p, func(c *Config) {
			c.Upstreams[0].Server, c.Upstreams[1].Server = "ollama", "ollama"
		})
		aws := startScriptedModel(t, newPlane(t), func(c *Config) {
			c.Upstreams[0].Wire, c.Upstreams[1].Wire = "bedrock", "bedrock"
		})
		for _, c := range []struct {
			path, request, kind, response string
			failsOver                     bool
		}{
			{chatPath, streamed, eventsType, roleChunk + outageChunk, true},
			{chatPath, streamed, eventsType, roleChunk, true},
			{chatPath, streamed, eventsType, roleChunk + finishWith("insufficient_system_resource"), true},
			{chatPath, streamed, eventsType, roleChunk + finishWith("error"), true},
			{chatPath, streamed, eventsType, roleChunk + finishWith("length"), false},
			{chatPath, streamed, eventsType, textChunk + finishWith("insufficient_system_resource"), false},
			{chatPath, streamed, eventsType, roleChunk + textChunk + outageChunk, false},
			{chatPath, chat("sim-large", "a"), "", ` {"error":{"code":502}}`, true},
			{chatPath, chat("sim-large", "a"), "", `upstream connect error`, true},
			{chatPath, chat("sim-large", "a"), "", `{"error":{"code":429}}`, false},
			{"/v1/messages", messages, eventsType, anthropicError(`"type":"overloaded_error"`), true},
			{"/v1/messages", messages, eventsType, anthropicError(`"type":"rate_limit_error"`), false},
			{"/v1/messages", messages, eventsType, anthropicError(`"message":"Output blocked by content filtering policy"`), false},
			{"/v1/responses", responses, eventsType, created + "event: response.failed\ndata: {\"response\":{\"error\":{\"code\":\"server_is_overloaded\"}}}\n\n", true},
			{"/v1beta/models/sim-large:streamGenerateContent", contents, "", `[{"error":{"code":503}}]`, true},
			{"/v1beta/models/sim-large:streamGenerateContent?alt=sse", contents, eventsType, "{\"error\":{\"code\":503}}\n", true},
			{"/api/chat", chat("sim-large", "a"), "application/x-ndjson", "{\"error\":\"the runner has stopped\"}\n", true},
			{"/model/sim-large/converse-stream", converseHello, eventstream.ContentType, exception("serviceUnavailableException"), true},
			{"/model/sim-large/converse-stream", converseHello, eventstream.ContentType, exception("throttlingException"), false},
		} {
			model := m
			if c.kind == eventstream.ContentType {
				model = aws
			}
			a := model.ask(cannedReply{status: 200, kind: c.kind, body: c.response}, c.path, c.request)
			if failedOver := a.body == `{"text":"from the fallback"}`; failedOver != c.failsOver || !failedOver && a.body != c.response {
				t.Errorf("%s with %q: the caller got %d %q", c.path, c.response, a.status, a.body)
			}
		}
		for _, status := range []int{408, 424} {
			if a := aws.ask(cannedReply{status: status, body: `{"message":"x"}`}, "/model/sim-large/converse", converseHello); a.status != 200 {
				t.Errorf("after Bedrock's status %d, the caller got %d", status, a.status)
			}
		}
		all := signals(m.stop)
		m.stop = func() {}
		wantCounts(t, all, signaltype.UpstreamFailing, map[string]int64{"provider:large error_event": 13, "provider:large incomplete": 2})
	})
}

func TestFailover_GivesTheOriginalStreamIfTheFallbackIsStopped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startScriptedModel(t, newPlane(t), nil)
		m.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`)
		reply := cannedReply{status: 200, kind: eventsType, body: roleChunk + outageChunk}
		if a := m.ask(reply, chatPath, chat("sim-large", "a", withStream)); a.body != reply.body {
			t.Errorf("the caller got %d %q", a.status, a.body)
		}
		m.apply(1, restrictLarge("capability", `"filter":{"direction":"output","detector":"patterns","patterns":["original"],"action":"block"}`))
		if a := m.ask(reply, chatPath, chat("sim-large", "a", withStream)); a.status != 502 || strings.Contains(a.body, "original") {
			t.Errorf("under a filter, the caller got %d %q", a.status, a.body)
		}
	})
}

func TestFailover_CountsErrorsAfterContent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, end := range []string{outageChunk, ""} {
			m := startScriptedModel(t, newPlane(t), nil)
			failing := cannedReply{status: 200, kind: eventsType, body: textChunk + end}
			long := chat("sim-large", strings.Repeat("a", 2*bufferSize), withStream) // The stream frees such a request.
			for range 20 {
				m.ask(failing, chatPath, long)
			}
			if m.reachesModel() {
				t.Errorf("%q: 20 failed streams have not started a failover", end)
			}
		}
	})
}

func TestFailover_IgnoresRateLimitsAfterContent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startScriptedModel(t, newPlane(t), nil)
		limited := cannedReply{status: 200, kind: eventsType, body: textChunk + "{\"error\":{\"code\":429}}\n"} // Gemini does not frame its errors.
		for range 20 {
			m.ask(limited, chatPath, chat("sim-large", "a", withStream))
		}
		if !m.reachesModel() {
			t.Error("rate limits have started a failover")
		}
	})
}

func TestFailover_IgnoresCallersThatLeave(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startScriptedModel(t, newPlane(t), nil)
		for i := range int64(20) {
			m.reply.Store(&cannedReply{status: 200, kind: eventsType, body: roleChunk, wait: make(chan struct{})})
			ctx, leave := context.WithCancel(t.Context())
			request := must(http.NewRequestWithContext(ctx, "POST", "http://"+m.g.Addr()+chatPath, strings.NewReader(chat("sim-large", "a", withStream))))
			request.Header.Set("Authorization", "Bearer "+secret)
			go bubble.Client(t).Do(request) // Leaving closes the response.
			m.await("the request at the provider", func() bool { return m.calls.Load() > i })
			leave()
		}
		m.await("the end of the requests", func() bool { return m.g.live.len() == 0 })
		if m.tracker().Cause() != "" {
			t.Error("callers that left have started a failover")
		}
	})
}

func TestFailover_AFailedStreamIsNoSuccessfulTrial(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startScriptedModel(t, newPlane(t), nil)
		earlier := time.Now().Add(-time.Hour)
		for caller := range uint64(20) {
			m.tracker().CountFailure(earlier, failover.Source{caller + 1}, order.CauseFailing, false)
		}
		m.tracker().CountSuccess(earlier, failover.Source{1}, true) // The next successful trial would end the failover.
		m.ask(cannedReply{status: 200, kind: eventsType, body: textChunk + outageChunk}, chatPath, chat("sim-large", "a", withStream))
		if m.calls.Load() != 1 || m.reachesModel() {
			t.Errorf("after %d trials, traffic has returned", m.calls.Load())
		}
	})
}

func TestFailover_HoldsOpeningsOnlyBriefly(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startScriptedModel(t, newPlane(t), func(c *Config) { c.KeepAlive = 40 * time.Millisecond })
		open := make(chan struct{})
		defer close(open)
		m.reply.Store(&cannedReply{status: 200, kind: eventsType, body: roleChunk, wait: open})
		s := openStream(t, m.g, chatPath, chat("sim-large", "a", withStream))
		defer s.resp.Body.Close()
		for !strings.Contains(s.next(t), "assistant") { // On a slow machine, keep-alives come first.
		}
	})
}

func TestFailover_OneCallerCannotMoveOthers(t *testing.T) {
	t.Parallel()
	hello := chat("sim-large", "hello")
	notFound := func(body string) cannedReply { return cannedReply{status: 404, body: body} }
	for _, c := range []struct {
		name, path, request string
		reply               cannedReply
		status              int // that the caller gets
		sameKey             bool
	}{
		{"api-version", chatPath + "?api-version=typo", hello, notFound(`{"error":{"code":"404","message":"Resource not found"}}`), 404, true},
		{"path", "/v1/completions", `{"model":"sim-large","prompt":"a"}`, notFound(`{"error":{"code":"model_not_found"}}`), 200, true},
		{"tools", chatPath, chat("sim-large", "a", twoTools), notFound(`{"error":{"message":"No endpoints found that support tool use.","code":404}}`), 404, true},
		{"routing", chatPath, chat("sim-large", "a", `,"provider":{"only":["x"]}`), notFound(`{"error":{"message":"No endpoints found for sim-large.","code":404}}`), 200, true},
		{"nested model", chatPath, chat("sim-large", "a", `,"models":["sim-advisor"]`), notFound(`{"error":{"message":"The model sim-advisor does not exist."}}`), 404, true},
		{"parameter", chatPath, chat("sim-large", "a", `,"top_k":-1`), cannedReply{status: 500}, 200, true},
		{"prompt", chatPath, hello, cannedReply{status: 500}, 200, false},
		{"error after content", chatPath, chat("sim-large", "a", withStream), cannedReply{status: 200, kind: eventsType, body: textChunk + outageChunk}, 200, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				m := startScriptedModel(t, newPlane(t), nil)
				m.reachesModel()
				key := globexsSecret
				if c.sameKey {
					key = secret
				}
				for range 25 {
					if a := m.ask(c.reply, c.path, c.request, "Authorization", "Bearer "+key); a.status != c.status {
						t.Fatalf("the caller got %d %s", a.status, a.body)
					}
				}
				if !m.reachesModel() || m.tracker().Describe(new(order.Failover)) {
					t.Error("another request was moved, or a failover is still reported")
				}
			})
		})
	}
}

func TestFailover_Withdrawals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for body, status := range map[string]int{
			`{"error":{"message":"No endpoints found for acme/big-70b.","code":404}}`: 404,
			`{"error":{"message":"x","code":"model_decommissioned"}}`:                 400,
			`{"error":{"code":"404","message":"Resource not found"}}`:                 404,
		} {
			m := startScriptedModel(t, newPlane(t), nil)
			m.reachesModel()
			for i := range 4 {
				if a := m.ask(cannedReply{status: status, body: body}, chatPath, chat("sim-large", fmt.Sprint(i))); a.status != 200 {
					t.Errorf("%s: the caller got %d", body, a.status)
				}
			}
			if !m.tracker().Describe(new(order.Failover)) {
				t.Errorf("%s: no failover is reported", body)
			}
		}
	})
}

func TestFailover_WarnsOfAnUnknownWithdrawal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startScriptedModel(t, newPlane(t), nil)
		m.reachesModel()
		for range 20 {
			m.ask(cannedReply{status: 400, body: `{"error":{"code":"E1042"}}`}, chatPath, chat("sim-large", "a"))
		}
		if notice := m.g.notice(); !strings.Contains(notice, "rejected all recent requests for sim-large") {
			t.Errorf("the gateway reports %q", notice)
		}
		if !m.reachesModel() || m.g.catalog().DescribeRejections(time.Now()) != "" {
			t.Errorf("after a success, the gateway reports %q", m.g.notice())
		}
	})
}

package outages

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
)

var usualStream = usualRequest{chatPath, `{"model":"big","stream":true,"messages":[{"role":"user","content":"hi"}]}`}

// misbehavior responds to the requests whose body has a text, instead of the simulator.
type misbehavior struct {
	text    string
	respond http.HandlerFunc
}

// These texts select requests for a misbehavior.
const (
	streams       = `"stream":true`
	wholeTests    = `"model":"big"}` // The members of a test request are sorted.
	everyRequest  = ""
	firstWord     = `data: {"choices":[{"index":0,"delta":{"content":"OK"},"finish_reason":null}]}` + "\n\n"
	endOfResponse = `data: {"choices":[{"index":0,"delta":{},"finish_reason":"stop"}]}` + "\n\ndata: [DONE]\n\n"
)

// runMisbehavingSite runs a subtest in which the provider of big misbehaves as the test sets it.
func runMisbehavingSite(t *testing.T, name string, play func(*testedSite, *atomic.Pointer[misbehavior])) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		bubble.Run(t, func(t *testing.T) {
			config := strings.Replace(testedConfig, "http://provider", "http://proxy", 1)
			in := apptest.Start(t, apptest.Options{Config: config})
			current := new(atomic.Pointer[misbehavior])
			listener, err := bubble.Hosts(t).Host("proxy").Listen(t.Context(), ":80")
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Handler: interceptRequests(in.Provider, current)}
			go server.Serve(listener)
			t.Cleanup(func() { server.Close() })
			play(&testedSite{in, t, []string{in.CreateKey("acme"), in.CreateKey("globex"), in.CreateKey("initech")}}, current)
		})
	})
}

func interceptRequests(provider *sim.Sim, current *atomic.Pointer[misbehavior]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if m := current.Load(); m != nil && bytes.Contains(body, []byte(`"big"`)) && bytes.Contains(body, []byte(m.text)) {
			m.respond(w, r)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		provider.Handler().ServeHTTP(w, r)
	}
}

func sendJSON(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// sendEvents returns a handler that sends events, and then calls a function, which may be nil.
func sendEvents(events string, then func(*http.Request)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, events)
		w.(http.Flusher).Flush()
		if then != nil {
			then(r)
		}
	}
}

func TestRecoveryChecks_ProveNothingUnlessServedWell(t *testing.T) {
	t.Parallel()
	stall := func(r *http.Request) { <-r.Context().Done() }
	abort := func(*http.Request) {
		time.Sleep(time.Second)
		panic(http.ErrAbortHandler)
	}
	const empty = `{"choices":[{"message":{"content":""},"finish_reason":"account_limited"}],"usage":{"prompt_tokens":9,"completion_tokens":0}}`
	onlyStreams := []usualRequest{usualStream}
	both := []usualRequest{usualStream, usualChat}
	for name, c := range map[string]struct {
		traffic []usualRequest
		trouble misbehavior
		says    string
	}{
		"streams fail":            {onlyStreams, misbehavior{streams, sendJSON(503, `{}`)}, "status 503 on openai.chat (streamed)"},
		"streams of both fail":    {both, misbehavior{streams, sendJSON(503, `{}`)}, "status 503 on openai.chat (streamed)"},
		"the others of both fail": {both, misbehavior{wholeTests, sendJSON(503, `{}`)}, "status 503 on openai.chat"},
		"empty response":          {[]usualRequest{usualChat}, misbehavior{everyRequest, sendJSON(200, empty)}, "without any output"},
		"empty stream":            {onlyStreams, misbehavior{streams, sendEvents(endOfResponse, nil)}, "without any output"},
		"stalls":                  {onlyStreams, misbehavior{streams, sendEvents(firstWord, stall)}, "no complete response within"},
		"ends early":              {onlyStreams, misbehavior{streams, sendEvents(firstWord, nil)}, "broke off"},
		"loses its connection":    {onlyStreams, misbehavior{streams, sendEvents(firstWord, abort)}, "broke off"},
	} {
		runMisbehavingSite(t, name, func(s *testedSite, current *atomic.Pointer[misbehavior]) {
			s.beginOutage(sim.Overloaded, c.traffic...)
			s.Provider.Recover("big")
			current.Store(&c.trouble)
			s.expectOutput("failover big", "(c-1)", "cannot test")
			s.expectAlerts(3*time.Minute, "andon lift c-1 --reason", 0)
			s.expectOutput("cases show t-1", c.says)
			current.Store(nil)
			s.expectAlerts(5*time.Minute, "andon lift c-1 --reason", 1)
		})
	}
}

func TestRecoveryChecks_DemandNoMoreThanCallersDo(t *testing.T) {
	t.Parallel()
	const thought = `data: {"id":"chatcmpl-0123456789abcdef0123456789abcdef","choices":[{"index":0,"delta":{"reasoning_content":"so "}}]}` + "\n\n"
	for name, c := range map[string]struct {
		traffic usualRequest
		trouble misbehavior
	}{
		"nobody streams":    {usualChat, misbehavior{streams, sendJSON(503, `{}`)}},
		"everybody streams": {usualStream, misbehavior{wholeTests, sendJSON(503, `{}`)}},
		"no stream_options": {usualStream, misbehavior{"include_usage", sendJSON(400, `{"error":{"message":"Unknown parameter.","param":"stream_options"}}`)}},
		"a long stream":     {usualStream, misbehavior{streams, sendEvents(strings.Repeat(thought, 1000)+firstWord+endOfResponse, nil)}},
	} {
		runMisbehavingSite(t, name, func(s *testedSite, current *atomic.Pointer[misbehavior]) {
			s.sendRounds(1, c.traffic)
			current.Store(&c.trouble)
			s.expectOutput("failover big", "(c-1)", "cannot test")
			s.expectAlerts(150*time.Second, "andon lift c-1 --reason", 1)
		})
	}
}

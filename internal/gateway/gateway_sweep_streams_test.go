package gateway

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// streamed has a request for a stream on each API, and a part of its final error event.
var streamed = []struct {
	wire, path, body, end string
}{
	{"chat", "/v1/chat/completions", `{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"sim: tokens=5000 interval=20ms"}]}`, `data: {"error":{`},
	{"responses", "/v1/responses", `{"model":"sim-large","stream":true,"input":"sim: tokens=5000 interval=20ms"}`, `"error"`},
	{"messages", "/v1/messages", `{"model":"sim-large","max_tokens":9000,"stream":true,"messages":[{"role":"user","content":"sim: tokens=5000 interval=20ms"}]}`, "event: error\ndata: {"},
	{"gemini", "/v1beta/models/sim-large:streamGenerateContent?alt=sse", `{"contents":[{"role":"user","parts":[{"text":"sim: tokens=5000 interval=20ms"}]}]}`, `{"error":{"code":`},
}

func TestStopCutsRunningStreamsOnEveryWire(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		var all []*stream
		for _, c := range streamed {
			st := openStream(t, g, c.path, c.body)
			if st.resp.StatusCode != 200 {
				t.Fatalf("%s: status %d", c.wire, st.resp.StatusCode)
			}
			st.next(t)
			all = append(all, st)
		}
		other := openStream(t, g, "/v1/chat/completions", strings.Replace(streamed[0].body, "sim-large", "sim-small", 1))
		other.next(t)
		active(t, s, len(streamed)+1)

		id := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"test","public_reason":"under investigation"}`)
		for i, st := range all {
			events := st.rest(t)
			if st.err != nil {
				t.Errorf("%s: broken instead of ended: %v", streamed[i].wire, st.err)
			}
			if len(events) == 0 {
				t.Errorf("%s: no terminal event", streamed[i].wire)
				continue
			}
			last := events[len(events)-1]
			for _, want := range []string{streamed[i].end, id, "under investigation", "andon_correction"} {
				if !strings.Contains(last, want) {
					t.Errorf("%s: terminal event lacks %q: %s", streamed[i].wire, want, last)
				}
			}
		}
		active(t, s, 1) // the connection to the provider is closed, and only for the forbidden stream
		other.next(t)
		a := send(t, g, "/v1/chat/completions", chat("large", "hello", `,"stream":true`))
		if a.status != 200 || a.header.Get("Andon-Fallback-From") != "sim-large" || a.header.Get("Andon-Model") != "sim-small" {
			t.Errorf("after the stop, by alias: %d %v", a.status, a.header)
		}
		p.lift(1, id)
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != 200 || a.header.Get("Andon-Fallback-From") != "" {
			t.Errorf("after lifting: %d %v", a.status, a.header)
		}
	})
}

func TestWaitingCallGetsTheRefusalOrTheFallback(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fallback string
		status   int
	}{{"none", 503}, {"", 200}} {
		t.Run("fallback "+c.fallback, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				p, s := newPlane(t), startSim(t)
				g := p.start(s, nil)
				got := make(chan answer, 2)
				go func() { got <- send(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=100 interval=300ms")) }()
				go func() { // a stream that has not begun still waits
					if c.fallback == "" {
						return
					}
					got <- send(t, g, "/v1beta/models/sim-large:streamGenerateContent?alt=sse", `{"contents":[{"role":"user","parts":[{"text":"sim: tokens=100 first=30s"}]}]}`)
				}()
				active(t, s, 1+len(c.fallback)/4)
				started := time.Now()
				// The fallback would be just as slow with this text, so it is limited to fewer
				// tokens.
				p.apply(1, `{"kind":"capability","params":{"clamp":{"output_tokens":3}},"scope":{"models":["sim-small"]},"reason":"test"}`)
				p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"test","fallback":"`+c.fallback+`"}`)
				if c.fallback == "none" {
					for range 2 {
						a := <-got
						if a.status != c.status || !strings.Contains(a.body, "andon_correction") || a.header.Get("X-Should-Retry") != "false" {
							t.Errorf("%d %s %v", a.status, a.body, a.header)
						}
					}
					if time.Since(started) > 25*time.Second {
						t.Error("the refusal came when the call would have ended by itself")
					}
					active(t, s, 0)
					return
				}
				a := <-got
				if a.status != c.status || a.header.Get("Andon-Fallback-From") != "sim-large" || a.header.Get("Andon-Corrections") == "" {
					t.Errorf("%d %s %v", a.status, a.body, a.header)
				}
			})
		})
	}
}

func TestRevokedKeyEndsItsCalls(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) { c.AppealURL = "https://acme.example/appeal" })
		st := openStream(t, g, streamed[0].path, streamed[0].body)
		st.next(t)
		p.revoke(1, "k-1")
		events := st.rest(t)
		// Only a correction can be appealed, and the model is not the cause.
		if last := events[len(events)-1]; !strings.Contains(last, "invalid_api_key") || strings.Contains(last, "appeal") || strings.Contains(last, "not available") {
			t.Errorf("terminal event: %s", last)
		}
		if a := send(t, g, streamed[0].path, streamed[0].body); a.status != http.StatusUnauthorized {
			t.Errorf("afterwards: %d %s", a.status, a.body)
		}
		active(t, s, 0)
	})
}

func TestClientThatGoesAwayEndsTheProvidersSide(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		st := openStream(t, g, streamed[0].path, streamed[0].body)
		st.next(t)
		active(t, s, 1)
		st.resp.Body.Close()
		active(t, s, 0)
		if n := g.live.len(); n != 0 {
			// The handler may not have returned yet.
			p.await("an empty registry", func() bool { return g.live.len() == 0 })
		}
	})
}

// openStreams opens n of the streams in streamed, and waits for the first event of each. It opens them all at
// once, and slows most of them down, because 200 fast streams take more than a processor by themselves.
func openStreams(t *testing.T, g *Gateway, n int) []*stream {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DialContext: bubble.Network(t).DialContext, DisableKeepAlives: true}}
	responses, errs := make([]*http.Response, n), make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		c := streamed[i%len(streamed)]
		if i >= 5*len(streamed) {
			c.body = strings.Replace(c.body, "interval=20ms", "interval=500ms", 1)
		}
		req := must(http.NewRequest("POST", "http://"+g.Addr()+c.path, strings.NewReader(c.body)))
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Authorization", "Bearer "+secret)
		wg.Go(func() { responses[i], errs[i] = client.Do(req) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	var all []*stream
	for _, resp := range responses {
		all = append(all, readStream(t, resp))
	}
	for _, st := range all {
		st.next(t)
	}
	return all
}

// Clients that read get their last event, and their calls end without being forced.
func TestWhoReadsIsNotForced(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		all := openStreams(t, g, 200)
		p.apply(1, `{"kind":"stop","params":{"level":"L4"},"scope":{"models":["sim-large"]},"reason":"test","fallback":"none"}`)
		for i, st := range all {
			format := streamed[i%len(streamed)]
			events := st.rest(t)
			if st.err != nil || len(events) == 0 || !strings.Contains(events[len(events)-1], format.end) {
				t.Errorf("stream %d (%s) did not get its last event: %v", i, format.wire, st.err)
			}
		}
		p.await("an empty registry", func() bool { return g.live.len() == 0 })
		if forced := g.metrics.forced.Load(); forced != 0 {
			t.Errorf("%d calls were forced although their clients read", forced)
		}
	})
}

// A client that does not read must not keep the provider generating after a stop.
// This test needs the real clock, because it fills a socket's buffers.
func TestClientThatDoesNotReadIsCutToo(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	s := startSim(t)
	g := p.start(s, nil)
	conn := rawPost(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=100000", `,"stream":true`))
	defer conn.Close()
	active(t, s, 1)
	p.await("a full pipe", func() bool { return g.live.len() == 1 })
	time.Sleep(300 * time.Millisecond) // let the socket buffers fill; this only makes the case harder
	p.apply(1, `{"kind":"stop","params":{"level":"L4"},"scope":{"models":["sim-large"]},"reason":"test","fallback":"none"}`)
	active(t, s, 0)
}

func TestDrainLetsRunningWorkFinishWithinItsBound(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		long := openStream(t, g, streamed[0].path, streamed[0].body)
		long.next(t)
		p.apply(1, `{"kind":"stop","params":{"level":"L2","drain":"5s"},"scope":{"models":["sim-large"]},"reason":"test","fallback":"none"}`)
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != 503 {
			t.Errorf("a new call under L2: %d", a.status)
		}
		long.next(t) // still running
		events := long.rest(t)
		if last := events[len(events)-1]; !strings.Contains(last, "andon_correction") {
			t.Errorf("after the drain: %s", last)
		}
		active(t, s, 0)
	})
}

func TestNoNewSessionsLetsKnownConversationsGoOn(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		turn2 := `{"model":"sim-large","messages":[{"role":"user","content":"%"},{"role":"assistant","content":"hi"},{"role":"user","content":"and now?"}]}`
		send(t, g, "/v1/chat/completions", chat("sim-large", "known"))
		p.apply(1, `{"kind":"stop","params":{"level":"L1"},"scope":{"models":["sim-large"]},"reason":"test","fallback":"none"}`)
		for text, want := range map[string]int{"known": 200, "made up": 503} {
			if a := send(t, g, "/v1/chat/completions", strings.Replace(turn2, "%", text, 1)); a.status != want {
				t.Errorf("%s conversation goes on: %d, want %d: %s", text, a.status, want, a.body)
			}
		}
		contained := `{"model":"sim-large","max_tokens":9,"container":"c_1","messages":[{"role":"user","content":"x"}]}`
		if a := send(t, g, "/v1/messages", contained); a.status != 503 {
			t.Errorf("a container is not a conversation: %d", a.status)
		}
		if a := send(t, g, "/v1/responses", `{"model":"sim-large","previous_response_id":"resp_1","input":"x"}`); a.status != 200 {
			t.Errorf("a response that the provider keeps goes on: %d %s", a.status, a.body)
		}
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "known")); a.status != 503 {
			t.Errorf("a first turn is a new session even if its text is known: %d", a.status)
		}
	})
}

func TestMain(m *testing.M) { leakTest(m) }

// An answer that is too large for memory can only be broken off; `andon explain` gives the
// reason.
func TestLargePlainAnswerIsBrokenOffAndExplained(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		more := make(chan struct{})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Write(make([]byte, 2*maxObserved))
			w.(http.Flusher).Flush()
			<-more
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		defer close(more)
		req := must(http.NewRequest("POST", "http://"+g.Addr()+"/v1/chat/completions", strings.NewReader(chat("sim-large", "x"))))
		req.Header.Set("Authorization", "Bearer "+secret)
		resp := must(bubble.Client(t).Do(req))
		defer resp.Body.Close()
		id := p.apply(1, stopLarge)
		if b, err := io.ReadAll(resp.Body); err == nil {
			t.Errorf("%d bytes look whole", len(b))
		}
		p.await("the decision to be remembered", func() bool {
			d := g.decisions.Find(resp.Header.Get("Andon-Request-Id"))
			return d != nil && d.Action == "cut" && d.Corrections[0] == id
		})
	})
}

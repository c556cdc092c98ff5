package gateway

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/filter"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// oddDetector panics when it gets a certain word.
type oddDetector struct{}

func (oddDetector) Score(_ context.Context, text string) (float64, error) {
	if strings.Contains(text, "boom") {
		panic("no score for this")
	}
	return 0, nil
}

// caught returns the number of recovered panics in the gateway's metrics.
func caught(t *testing.T, g *Gateway) (n float64) {
	t.Helper()
	resp, err := bubble.Client(t).Get("http://" + g.AdminAddr() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text := string(must(io.ReadAll(resp.Body)))
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "andon_panics_total{") {
			n++
		}
	}
	return n
}

// A request whose handler panics gets an error, on each API, and other requests continue.
func TestAPanicInARequestIsAnError(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			c.Detectors = []settings.Detector{{Name: "odd", Type: "moderation", URL: "http://127.0.0.1:1/v1", Model: "m"}}
		})
		if err := g.agent.Do(t.Context(), func() { g.catalog().Classifiers = map[string]filter.Scorer{"odd": oddDetector{}} }); err != nil {
			t.Fatal(err)
		}
		p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"input","detector":"odd","threshold":0.5,"action":"block"}},"scope":{"models":["sim-large"]},"reason":"t"}`)
		other := openStream(t, g, streamed[0].path, chat("sim-small", "sim: tokens=200 interval=5ms", `,"stream":true`))
		other.next(t)
		for path, body := range map[string]string{
			"/v1/chat/completions":                     chat("sim-large", "boom"),
			"/v1/messages":                             `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"boom"}]}`,
			"/v1beta/models/sim-large:generateContent": `{"contents":[{"role":"user","parts":[{"text":"boom"}]}]}`,
		} {
			a := send(t, g, path, body)
			if a.status != 500 || !strings.Contains(a.body, "because of an internal error") || a.header.Get("X-Should-Retry") != "false" {
				t.Errorf("%s: %d %s", path, a.status, a.body)
			}
			if a := send(t, g, path, strings.Replace(body, "boom", "hello", 1)); a.status != 200 {
				t.Errorf("%s afterwards: %d %s", path, a.status, a.body)
			}
		}
		if events := other.rest(t); other.err != nil || !strings.Contains(events[len(events)-1], "[DONE]") {
			t.Error("another stream was broken off", other.err)
		}
		if caught(t, g) == 0 {
			t.Error("not counted")
		}
		if n := g.live.len(); n != 0 {
			t.Error(n, "calls are still registered")
		}
	})
}

// A stream of which the caller has received a part is broken off, so that it does not look
// complete.
func TestAPanicInAStreamBreaksItOff(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			c.Detectors = []settings.Detector{{Name: "odd", Type: "moderation", URL: "http://127.0.0.1:1/v1", Model: "m"}}
		})
		if err := g.agent.Do(t.Context(), func() { g.catalog().Classifiers = map[string]filter.Scorer{"odd": oddDetector{}} }); err != nil {
			t.Fatal(err)
		}
		p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"output","detector":"odd","threshold":0.5,"action":"cut"}},"scope":{"models":["sim-large"]},"reason":"t"}`)
		st := openStream(t, g, streamed[0].path, chat("sim-large", `sim: text="it begins well, and long enough to be let out. Then boom. And it goes on."`, `,"stream":true`))
		events := strings.Join(st.rest(t), "")
		if st.err == nil && !strings.Contains(events, "internal_error") || strings.Contains(events, "[DONE]") || strings.Contains(events, "goes on") {
			t.Errorf("%v %s", st.err, events)
		}
		active(t, s, 0)
	})
}

// If the decision on a running call panics, the call is ended, and the sweep continues with
// the others.
func TestAPanicInASweepEndsThatCall(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		odd := make([]*call, 200)
		for i := range odd {
			odd[i] = &call{client: *http.NewResponseController(nil)} // it has no caller: the decision on it panics
			g.live.add(odd[i])
		}
		st := openStream(t, g, streamed[0].path, streamed[0].body)
		st.next(t)
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"t"}`)
		if events := strings.Join(st.rest(t), ""); !strings.Contains(events, "andon_correction") {
			t.Error(events)
		}
		for _, c := range odd {
			if c.state.Load() != cut {
				t.Fatal("a call that cannot be decided goes on")
			}
			g.live.remove(c)
		}
	})
}

// If the gateway panics while it applies an order, it reports the order as refused. It gets no
// lease until it has applied a full state.
func TestAPanicInAnOrderIsReportedAndMadeUpFor(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) { c.Lease = 3 * time.Second })
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"t"}`)
		if err := g.agent.Do(t.Context(), func() { panic("half way") }); err == nil {
			t.Fatal("it is said to be done")
		}
		p.await("the report, and then the state in force again", func() bool {
			refused := 0
			for i, a := range p.acks {
				if a.Phase == order.PhaseRefused && strings.Contains(a.Error, "half way") {
					refused = i + 1
				} else if refused > 0 && i >= refused && a.Phase == order.PhaseEnforcing && a.Revision == p.state.Revision {
					return true
				}
			}
			return false
		})
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x")); a.status != 503 {
			t.Error(a.status)
		}
	})
}

// Malformed messages on every subject: the gateway continues to serve and to accept orders.
func TestOddMessagesOnEverySubject(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		heard := &subjects{}
		g := p.start(startSim(t), func(c *Config) { heard.Bus = c.Bus; c.Bus = heard })
		if len(heard.names) < 8 {
			t.Fatal("only", heard.names)
		}
		for _, s := range heard.names {
			s = strings.TrimSuffix(s, ".*")
			for _, data := range []string{"", "{", "null", "[]", `"x"`, "{}", `{"gateway":"gw-1","request_id":null}`, `{"correction":{"kind":"rate"}}`, "\x00\xff\xfe", strings.Repeat("[", 100_000),
				`{"payload":"e30=","signature":"AA==","key":"x"}`, "\x01\x02\x03" + strings.Repeat("\xff", 64)} {
				if err := p.bus.Publish(s, []byte(data)); err != nil {
					t.Fatal(err)
				}
			}
		}
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"t"}`)
		if a := send(t, g, "/v1/chat/completions", chat("sim-small", "x")); a.status != 200 {
			t.Error(a.status, a.body)
		}
		if n := caught(t, g); n != 0 {
			t.Error("a message made a handler panic: see the log")
		}
	})
}

// subjects records the subscriptions.
type subjects struct {
	Bus
	names []string
}

func (s *subjects) Subscribe(subject string, f func(bus.Msg)) (func(), error) {
	s.names = append(s.names, subject)
	return s.Bus.Subscribe(subject, f)
}

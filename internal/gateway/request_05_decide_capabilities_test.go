package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/testx/bubble"
)

const (
	chatPath        = "/v1/chat/completions"
	withStream      = `,"stream":true`
	longStream      = "sim: tokens=100000 interval=5ms"
	forbiddenAnswer = `sim: text="this is a forbidden phrase indeed" only=sim-large`

	stopToFallback   = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"sim-small","reason":"test"}`
	stopEverything   = `{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"test"}`
	clampOutputTo7   = `{"kind":"capability","params":{"clamp":{"output_tokens":7}},"scope":{"all":true},"reason":"test"}`
	pinToVersionZero = `{"kind":"capability","params":{"pin":"sim-large-0"},"scope":{"models":["sim-large"]},"reason":"test"}`
)

func phraseFilter(direction, action string) string {
	return fmt.Sprintf(`{"kind":"capability","params":{"filter":{"direction":%q,"detector":"patterns",`+
		`"patterns":["forbidden phrase"],"action":%q}},"scope":{"models":["sim-large"]},"reason":"test"}`, direction, action)
}

// memoryGateway is a gateway whose requests reach their provider through a memoryTransport.
type memoryGateway struct {
	*plane
	transport *memoryTransport
	listener  *Gateway // see serveThrough
}

// startInMemory starts a memoryGateway. If provider is nil, the simulator answers.
func startInMemory(t *testing.T, can upstream.Capabilities, provider http.Handler) *memoryGateway {
	p, s := newPlane(t), startSim(t)
	g := p.start(s, func(c *Config) { c.Models[0].Versions = []settings.Version{{Version: "sim-large-0"}} })
	if provider == nil {
		provider = s.Handler()
	}
	transport := &memoryTransport{provider: provider, can: can}
	return &memoryGateway{p, transport, serveThrough(t, g, transport)}
}

// withAndWithout runs a test over a transport with all capabilities, and over one that lacks one of them.
func withAndWithout(t *testing.T, remove func(*upstream.Capabilities), test func(t *testing.T, can upstream.Capabilities)) {
	all := upstream.HTTP{}.Capabilities()
	fewer := all
	remove(&fewer)
	for name, can := range map[string]upstream.Capabilities{"with": all, "without": fewer} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) { test(t, can) })
		})
	}
}

func noReroute(c *upstream.Capabilities)    { c.Reroute = false }
func noResend(c *upstream.Capabilities)     { c.Resend = false }
func noEndStreams(c *upstream.Capabilities) { c.EndStreams = false }
func noUpgrade(c *upstream.Capabilities)    { c.Upgrade = false }

// expect checks a response's status, and how many requests have reached the provider so far.
func (m *memoryGateway) expect(a answer, status int, sent int64) {
	m.t.Helper()
	if got := m.transport.sent.Load(); a.status != status || got != sent {
		m.t.Errorf("status %d after %d requests to the provider, want %d after %d: %.300s", a.status, got, status, sent, a.body)
	}
}

func (m *memoryGateway) awaitOpen(n int64) {
	m.t.Helper()
	m.await(fmt.Sprint(n, " open requests at the provider"), func() bool { return m.transport.open.Load() == n })
}

func TestTransport_NoCapabilitiesNeeded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startInMemory(t, upstream.Capabilities{Inspect: true, Rewrite: true}, nil)
		sent := int64(0)
		for _, w := range spoken {
			for _, request := range [][2]string{{w.plainPath, w.plain}, {w.path, w.stream}} {
				sent++
				m.expect(send(t, m.listener, request[0], said(request[1], "hello")), http.StatusOK, sent)
			}
		}
		m.apply(1, clampOutputTo7)
		m.apply(1, pinToVersionZero)
		a := send(t, m.listener, chatPath, chat("sim-large", "sim: tokens=100"))
		m.expect(a, http.StatusOK, sent+1)
		if !strings.Contains(a.body, `"completion_tokens":7`) || !strings.Contains(a.body, `"sim-large-0"`) {
			t.Errorf("the clamp or the pin was not applied: %s", a.body)
		}
		m.apply(1, stopEverything)
		m.expect(send(t, m.listener, chatPath, chat("sim-large", "hello")), http.StatusServiceUnavailable, sent+1)
	})
}

func TestTransport_ClientDisconnects(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startInMemory(t, upstream.Capabilities{Inspect: true, Rewrite: true}, nil)
		s := openStream(t, m.listener, chatPath, chat("sim-large", longStream, withStream))
		s.next(t)
		s.resp.Body.Close()
		m.awaitOpen(0)
	})
}

func TestReroute_StopWithFallback(t *testing.T) {
	t.Parallel()
	withAndWithout(t, noReroute, func(t *testing.T, can upstream.Capabilities) {
		m := startInMemory(t, can, nil)
		running := openStream(t, m.listener, chatPath, chat("sim-large", longStream, withStream))
		running.next(t)
		id := m.apply(1, stopToFallback)
		if end := strings.Join(running.rest(t), ""); strings.Contains(end, `"retry":true`) != can.Reroute {
			t.Errorf("the stream's error misstates whether a retry would be served: %s", end[max(0, len(end)-900):])
		}

		a := send(t, m.listener, chatPath, chat("sim-large", "hello"))
		if can.Reroute {
			m.expect(a, http.StatusOK, 2)
		} else if m.expect(a, http.StatusServiceUnavailable, 1); a.header.Get("Andon-Corrections") != id {
			t.Errorf("Andon-Corrections = %q, want %s", a.header.Get("Andon-Corrections"), id)
		}

		req := must(http.NewRequest("GET", "http://"+m.listener.Addr()+"/v1/models", nil))
		req.Header.Set("Authorization", "Bearer "+secret)
		resp := must(bubble.Client(t).Do(req))
		defer resp.Body.Close()
		list := string(must(io.ReadAll(resp.Body)))
		if !strings.Contains(list, "sim-small") || strings.Contains(list, "sim-large") != can.Reroute {
			t.Errorf("model list: %s", list)
		}
	})
}

func TestResend_StopWhileProviderWorks(t *testing.T) {
	t.Parallel()
	withAndWithout(t, noResend, func(t *testing.T, can upstream.Capabilities) {
		m := startInMemory(t, can, nil)
		got := make(chan answer, 1)
		go func() { got <- send(t, m.listener, chatPath, chat("sim-large", "sim: stall=0 only=sim-large")) }()
		m.awaitOpen(1)
		m.apply(1, stopToFallback)
		if can.Resend {
			m.expect(<-got, http.StatusOK, 2)
		} else {
			m.expect(<-got, http.StatusServiceUnavailable, 1)
		}
		m.awaitOpen(0)
		// A request that has not been sent yet can still go to the fallback.
		m.expect(send(t, m.listener, chatPath, chat("sim-large", "hello")), http.StatusOK, m.transport.sent.Load())
	})
}

func TestResend_FilterReroutesResponse(t *testing.T) {
	t.Parallel()
	withAndWithout(t, noResend, func(t *testing.T, can upstream.Capabilities) {
		m := startInMemory(t, can, nil)
		m.apply(1, phraseFilter("output", "reroute"))
		a := send(t, m.listener, chatPath, chat("sim-large", forbiddenAnswer))
		if can.Resend {
			m.expect(a, http.StatusOK, 2)
		} else {
			m.expect(a, http.StatusForbidden, 1)
		}
		if strings.Contains(a.body, "forbidden phrase") {
			t.Errorf("the filtered text reached the caller: %s", a.body)
		}
	})
}

// The gateway learns from a provider's error how to write a request, and normally sends it again at once.
func TestResend_ProviderRejectsAddedMember(t *testing.T) {
	t.Parallel()
	tokenLimit := `{"kind":"rate","params":{"metric":"output_tokens","limit":100000,"window":"1h"},"scope":{"all":true},"reason":"test"}`
	for _, tc := range []struct {
		rejected, message, correction, more string
		status                              int // without Resend
	}{
		{"max_tokens", "use max_completion_tokens", clampOutputTo7, "", http.StatusUnprocessableEntity},
		{"stream_options", "unknown member stream_options", tokenLimit, withStream, http.StatusBadGateway},
	} {
		provider := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), `"`+tc.rejected+`"`) {
				w.WriteHeader(http.StatusBadRequest)
				fmt.Fprintf(w, `{"error":{"message":%q}}`, tc.message)
				return
			}
			io.WriteString(w, `{"choices":[]}`)
		})
		t.Run(tc.rejected, func(t *testing.T) {
			withAndWithout(t, noResend, func(t *testing.T, can upstream.Capabilities) {
				m := startInMemory(t, can, provider)
				m.apply(1, tc.correction)
				if !can.Resend {
					m.expect(send(t, m.listener, chatPath, chat("sim-large", "hello", tc.more)), tc.status, 1)
				}
				m.expect(send(t, m.listener, chatPath, chat("sim-large", "hello", tc.more)), http.StatusOK, 2)
			})
		})
	}
}

func TestEndStreams_StopDuringStream(t *testing.T) {
	t.Parallel()
	withAndWithout(t, noEndStreams, func(t *testing.T, can upstream.Capabilities) {
		m := startInMemory(t, can, nil)
		s := openStream(t, m.listener, chatPath, chat("sim-large", longStream, withStream))
		s.next(t)
		m.apply(1, stopEverything)
		errorEvent := strings.Contains(strings.Join(s.rest(t), ""), "andon_correction")
		if aborted := s.err != nil; errorEvent != can.EndStreams || aborted == can.EndStreams {
			t.Errorf("error event: %v, error of the connection: %v", errorEvent, s.err)
		}
		m.awaitOpen(0)
	})
}

func TestEndStreams_OutputFilter(t *testing.T) {
	t.Parallel()
	withAndWithout(t, noEndStreams, func(t *testing.T, can upstream.Capabilities) {
		m := startInMemory(t, can, nil)
		m.apply(1, strings.Replace(phraseFilter("input", "block"), "forbidden", "secret", 1)) // needs no capability
		running := openStream(t, m.listener, chatPath, chat("sim-large", longStream, withStream))
		running.next(t)
		m.apply(1, phraseFilter("output", "redact"))
		if !can.EndStreams {
			if running.rest(t); running.err == nil {
				t.Error("a stream that the new filter cannot check was not aborted")
			}
		}

		plain := send(t, m.listener, chatPath, chat("sim-large", forbiddenAnswer))
		m.expect(plain, http.StatusOK, 2)
		streamed := send(t, m.listener, chatPath, chat("sim-large", forbiddenAnswer, withStream))
		if can.EndStreams {
			m.expect(streamed, http.StatusOK, 3)
		} else {
			m.expect(streamed, http.StatusForbidden, 2)
		}
		if both := plain.body + streamed.body; strings.Contains(both, "forbidden") || !strings.Contains(plain.body, "indeed") {
			t.Errorf("the responses were not redacted: %s", both)
		}
	})
}

func TestUpgrade_RealtimeSession(t *testing.T) {
	t.Parallel()
	withAndWithout(t, noUpgrade, func(t *testing.T, can upstream.Capabilities) {
		m := startInMemory(t, can, nil)
		if !can.Upgrade {
			_, resp, err := dialRealtime(t, m.listener, "?model=sim-large", nil)
			if err == nil || resp == nil {
				t.Fatalf("response %v, error %v", resp, err)
			}
			m.expect(answer{status: resp.StatusCode}, http.StatusNotImplemented, 0)
			return
		}
		session := openRealtime(t, m.listener, "?model=sim-large", nil)
		session.send(inText, respond)
		session.want("response.done")
		id := m.apply(1, stopEverything)
		if e := session.want("error"); !strings.Contains(e, id) {
			t.Errorf("the last event does not name %s: %s", id, e)
		}
		m.awaitOpen(0)
	})
}

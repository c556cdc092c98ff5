package gateway

import (
	"context"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	envoy "andon/internal/gateway/extproc/extproctest"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// startForEnvoy starts a gateway that has no upstreams.
func startForEnvoy(t *testing.T, change func(*Config)) (*plane, *Gateway) {
	p := newPlane(t)
	return p, p.start(startSim(t), func(c *Config) {
		c.ExtProc.Listen, c.Upstreams, c.Models[0].Upstream, c.Models[1].Upstream = "127.0.0.1:0", nil, "", ""
		c.Models[0].Versions = []settings.Version{{Version: "sim-large-0"}}
		if change != nil {
			change(c)
		}
	})
}

func envoyHeaders(path string, more ...string) string {
	return envoy.RequestHeaders(false, append([]string{":method", "POST", ":path", path, "content-type", "application/json", "authorization", "Bearer " + secret}, more...)...)
}

// askAsEnvoy sends a request, and receives the answer to its headers.
func askAsEnvoy(t *testing.T, g *Gateway, path, body string) *envoy.Stream {
	t.Helper()
	s := envoy.Open(t, bubble.Network(t), g.ExtProcAddr(), envoyHeaders(path)+envoy.Enforcing, envoy.RequestBody(body, true))
	s.Expect("request_headers")
	return s
}

const envoyChat, envoyEvent = "/v1/chat/completions", `data: {"choices":[{"index":0,"delta":{"content":"word "}}]}` + "\n\n"

var envoyStreamHeaders = envoy.ResponseHeaders(false, ":status", "200", "content-type", "text/event-stream")

// openEnvoyStream returns a stream whose caller has received an event.
func openEnvoyStream(t *testing.T, g *Gateway) *envoy.Stream {
	t.Helper()
	s := askAsEnvoy(t, g, envoyChat, chat("sim-large", "hi", `,"stream":true`))
	s.Send(envoyStreamHeaders, envoy.ResponseBody(envoyEvent+"data: {", false))
	if a := s.Expect("request_body", "response_headers", "response_body"); a.Body != envoyEvent || a.Last {
		t.Fatalf("the first event became %+v", a)
	}
	return s
}

func TestEnvoy_RemovesPrivateHeadersAndRewrites(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, nil)
		clamp := p.apply(1, clampOutputTo7)
		s := envoy.Open(t, bubble.Network(t), g.ExtProcAddr(), envoyHeaders(envoyChat+"?a=1&key="+secret, "accept-encoding", "gzip", "andon-org", "globex", "x-copy", secret, "x-kept", "1")+envoy.Enforcing)
		if got := s.Expect("request_headers").Removed; !slices.Equal(slices.Sorted(slices.Values(got)), []string{"accept-encoding", "andon-org", "authorization", "x-copy"}) {
			t.Errorf("Envoy removes %q", got)
		}
		s.Send(envoy.RequestBody(chat("large", "hi", `,"max_tokens":99`), true))
		want := chat("large", "hi", `,"max_tokens":7`)
		if a := s.Expect("request_body"); a.Body != want || a.Set["content-length"] != strconv.Itoa(len(want)) || a.Set[":path"] != envoyChat+"?a=1" {
			t.Errorf("the request became %+v", a)
		}
		s.Send(envoy.ResponseHeaders(false, ":status", "200", "location", "https://example.com/1", "andon-model", "forged"), envoy.ResponseBody(`{"choices":[]}`, true))
		if a := s.Expect("response_headers"); a.Set["andon-corrections"] != clamp || !slices.Equal(a.Removed, []string{"andon-model"}) {
			t.Errorf("the response's headers got %+v", a)
		}
		s.Expect("response_body")

		p.lift(1, clamp)
		p.apply(1, pinToVersionZero)
		if a := askAsEnvoy(t, g, "/v1beta/models/large:generateContent", `{"contents":[]}`).Expect("request_body"); a.Set[":path"] != "/v1beta/models/sim-large-0:generateContent" {
			t.Errorf("the pinned request became %+v", a)
		}
	})
}

func TestEnvoy_RefusesAPinToAnotherUpstream(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, func(c *Config) {
			c.Upstreams = []settings.Upstream{{Name: "old", Wire: "all", BaseURL: "http://127.0.0.1:1"}}
			c.Models[0].Versions[0].Upstream = "old"
		})
		id := p.apply(1, pinToVersionZero)
		if a := askAsEnvoy(t, g, envoyChat, chat("large", "hi")).Expect("immediate_response"); !strings.Contains(a.Body, id) {
			t.Errorf("got %+v", a)
		}
	})
}

func TestEnvoy_StopEndsRequestsInEveryPhase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, nil)
		running := openEnvoyStream(t, g)
		var waiting []*envoy.Stream
		for _, arrived := range [][]string{nil, {envoyStreamHeaders}, {envoyStreamHeaders, envoy.ResponseBody("data: {", false)}} {
			s := askAsEnvoy(t, g, envoyChat, chat("sim-large", "hi", `,"stream":true`))
			s.Expect("request_body")
			s.Send(arrived...)
			waiting = append(waiting, s)
		}
		typed := `"correction_id":"` + p.apply(1, stopToFallback) + `"`
		if a := running.Expect("response_body"); !a.Last || !strings.Contains(a.Body, typed) {
			t.Errorf("the running stream ended with %+v", a)
		}
		for i, s := range append(waiting, askAsEnvoy(t, g, envoyChat, chat("sim-large", "hi"))) {
			if a := s.Expect("immediate_response"); a.Status != "503" || !strings.Contains(a.Body, typed) {
				t.Errorf("request %d got %+v", i, a)
			}
			s.CloseSend()
			s.Expect("OK")
		}
	})
}

func TestEnvoy_DepartureAndShutdownEndStreams(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, nil)
		openEnvoyStream(t, g).CloseSend()
		p.await("the end of the abandoned request", func() bool { return g.live.len() == 0 })

		s := openEnvoyStream(t, g)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		drained := make(chan struct{})
		go func() {
			g.Drain(ended)
			close(drained)
		}()
		if a := s.Expect("response_body"); !a.Last || !strings.Contains(a.Body, shuttingDown.code) {
			t.Errorf("the stream ended with %+v", a)
		}
		s.CloseSend()
		<-drained
	})
}

func TestEnvoy_RefusesBadRequestsAndWrongFilters(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startForEnvoy(t, nil)
		socket := envoy.RequestHeaders(false, ":method", "GET", ":path", "/v1/realtime?model=large", "upgrade", "websocket", "authorization", "Bearer "+secret)
		for want, first := range map[string]string{
			"Set request_body_mode: BUFFERED and response_body_mode: FULL_DUPLEX_STREAMED": envoyHeaders(envoyChat) + envoy.Modes(2, 1),
			"are NONE for requests":     envoyHeaders(envoyChat) + envoy.Modes(0, 4),
			"protocol_config":           envoyHeaders(envoyChat),
			"request_header_mode: SEND": envoy.RequestBody("{}", true) + envoy.Enforcing,
			"missing_api_key":           envoy.RequestHeaders(false, ":method", "POST", ":path", envoyChat) + envoy.Enforcing,
			"body_too_large":            envoyHeaders(envoyChat, "content-length", "99999999999") + envoy.Enforcing,
			"unknown_route":             envoyHeaders("/v1/%zz") + envoy.Enforcing,
			"no_upgrade":                socket + envoy.Enforcing,
		} {
			if a := envoy.Open(t, bubble.Network(t), g.ExtProcAddr(), first).Expect("immediate_response"); !strings.Contains(a.Body, want) {
				t.Errorf("got %+v, want %q", a, want)
			}
		}
	})
}

func TestEnvoy_ObserveModePassesEverything(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, func(c *Config) { c.Mode = settings.Observe })
		p.apply(1, stopToFallback)
		for _, r := range [][2]string{{envoyChat, chat("sim-large", "hi")}, {envoyChat, chat("other", "hi")}, {"/v1/summaries", "text"}, {envoyChat, "{"}, {"/v1/vector_stores", "{}"}} {
			s := askAsEnvoy(t, g, r[0], r[1])
			if a := s.Expect("request_body"); a.Body != "" || len(a.Set) > 0 {
				t.Errorf("%q became %+v", r, a)
			}
			s.Send(envoy.ResponseHeaders(false, ":status", "200"), envoy.ResponseBody("{}", true))
			if a := s.Expect("response_headers", "response_body"); a.Body != "{}" {
				t.Errorf("the response to %q became %+v", r, a)
			}
		}
		if r := awaitReport(p, g, 5); len(r.UnknownModels) != 1 || len(r.UnknownRoutes) != 2 || r.Unreadable != 1 || len(r.Corrections) != 1 {
			t.Errorf("the report is %+v", r)
		}
		envoy.Open(t, bubble.Network(t), g.ExtProcAddr(), envoy.RequestHeaders(true, ":method", "GET", ":path", "/v1/models", "x-api-key", secret)+envoy.Enforcing).Expect("request_headers")
	})
}

func TestEnvoy_EndOfTheBodyInAMessageOfItsOwn(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, func(c *Config) { c.Mode = settings.Observe })
		body := chat("sim-large", "hi")
		s := envoy.Open(t, bubble.Network(t), g.ExtProcAddr(), envoyHeaders(envoyChat, "content-length", strconv.Itoa(len(body)))+envoy.Observing, envoy.RequestBody(body, false),
			envoy.RequestBody("", true), envoy.ResponseHeaders(false, ":status", "200"), envoy.ResponseBody(`{"choices":[]}`, true))
		s.Expect("OK")
		awaitReport(p, g, 1)
		if metrics := scrapeForEnvoy(g); !strings.Contains(metrics, `outcome="ok",wire="openai"} 1`) {
			t.Errorf("the request was not counted as served:\n%s", metrics)
		}
		s = envoy.Open(t, bubble.Network(t), g.ExtProcAddr(), envoyHeaders("/v1/summaries", "content-length", "0")+envoy.Enforcing, envoy.RequestBody("", true))
		s.Expect("request_headers", "request_body")
	})
}

// scrapeForEnvoy returns the counts of requests that are not zero.
func scrapeForEnvoy(g *Gateway) (counts string) {
	w := httptest.NewRecorder()
	g.adminHandler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	for line := range strings.Lines(w.Body.String()) {
		if strings.HasPrefix(line, "andon_requests_total") && !strings.HasSuffix(line, " 0\n") {
			counts += line
		}
	}
	return counts
}

func TestEnvoy_ObservabilityModeSurvivesARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, sim, data := newPlane(t), startSim(t), t.TempDir()
		configure := func(c *Config) { c.ExtProc.Listen, c.Data = "127.0.0.1:0", data }
		g, stop := p.launch(sim, configure)
		p.apply(1, stopToFallback)
		envoy.Open(t, bubble.Network(t), g.ExtProcAddr(), envoyHeaders(envoyChat)+envoy.Observing, envoy.RequestBody(chat("sim-large", "hi"), true)).Expect("OK")
		if counts, notice := scrapeForEnvoy(g), g.notice(); counts != "" || !strings.Contains(notice, "observability mode") {
			t.Errorf("an ignored decision was counted as %q, with the notice %q", counts, notice)
		}
		stop()

		g, stop = p.launch(sim, configure)
		if !g.agent.EnvoyObserves() {
			t.Error("the gateway forgot that Envoy ignores it")
		}
		askAsEnvoy(t, g, envoyChat, chat("sim-large", "hi"))
		stop()
		if p.start(sim, configure).agent.EnvoyObserves() {
			t.Error("the gateway forgot that Envoy obeys it")
		}
	})
}

func TestEnvoy_SkippedResponseHeadersAreReported(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startForEnvoy(t, nil)
		s := askAsEnvoy(t, g, envoyChat, chat("sim-large", "hi"))
		s.Send(envoy.ResponseBody("unchecked", true))
		if a := s.Expect("request_body", "response_body"); a.Last || !strings.Contains(a.Body, "envoy_misconfigured") {
			t.Errorf("got %+v", a)
		}
		s.Expect("Unavailable")
		if notice := g.notice(); !strings.Contains(notice, "response_header_mode: SEND") {
			t.Errorf("the gateway reports %q", notice)
		}
	})
}

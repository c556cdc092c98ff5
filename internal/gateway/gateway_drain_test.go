package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"andon/internal/domain/explain"
	"andon/internal/lib/testx/bubble"
	wiresample "andon/internal/wire/sample"
	"andon/order"
)

// longDrain makes a drain last until the test ends it.
func longDrain(c *Config) { c.ShutdownDelay, c.DrainTimeout = time.Hour, time.Hour }

// startDrain begins a drain. hurry acts as a second signal, and wait fails the test unless the drain ends.
func (p *plane) startDrain(g *Gateway) (hurry, wait func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		g.Drain(ctx)
	}()
	p.await("the drain to begin", g.draining.Load)
	return cancel, func() {
		p.t.Helper()
		select {
		case <-done:
		case <-time.After(generous):
			p.t.Fatal("the drain did not end")
		}
	}
}

func checkReadiness(t *testing.T, address, userAgent string) int {
	t.Helper()
	req := must(http.NewRequest("GET", "http://"+address+"/readyz", nil))
	req.Header.Set("User-Agent", userAgent)
	resp := must(bubble.Client(t).Do(req))
	resp.Body.Close()
	return resp.StatusCode
}

func TestDrain_EndsAtOnceWithoutALoadBalancer(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), longDrain)
		checkReadiness(t, g.AdminAddr(), "curl/8")
		send(t, g, chatPath, chat("sim-large", "hello")) // It leaves an idle connection.
		_, wait := p.startDrain(g)
		wait()
	})
}

func TestDrain_ServesAndEnforcesWhileNotReady(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), longDrain)
		if status := checkReadiness(t, g.Addr(), ""); status != 200 {
			t.Fatalf("/readyz has status %d", status)
		}
		hurry, wait := p.startDrain(g)
		if admin, callers := checkReadiness(t, g.AdminAddr(), ""), checkReadiness(t, g.Addr(), ""); admin != 503 || callers != 503 {
			t.Errorf("/readyz has status %d and %d", admin, callers)
		}
		if a := send(t, g, chatPath, chat("sim-large", "hello")); a.status != 200 {
			t.Errorf("a new request got %+v", a)
		}
		s := openStream(t, g, chatPath, chat("sim-large", "sim: stall=1", `,"stream":true`))
		p.apply(1, stopOfLarge)
		if rest := strings.Join(s.rest(t), ""); !strings.Contains(rest, "andon_correction") {
			t.Errorf("the stopped stream ends with %s", rest)
		}
		hurry()
		wait()
	})
}

func TestDrain_WaitsForARunningRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g, say := slowProvider(t, "text/event-stream", func(c *Config) { c.ShutdownDelay, c.DrainTimeout = 0, time.Hour })
		s := openStream(t, g, chatPath, chat("sim-large", "hello", `,"stream":true`))
		_, wait := p.startDrain(g)
		p.await("the port to close", func() bool {
			resp, err := (&http.Client{Transport: &http.Transport{DialContext: bubble.Network(t).DialContext, DisableKeepAlives: true}}).Get("http://" + g.Addr() + "/readyz")
			return err != nil || resp.Body.Close() != nil
		})
		say <- "data: [DONE]\n\n"
		say <- ""
		s.awaitEvent(t, "data: [DONE]\n\n")
		if s.rest(t); s.err != nil {
			t.Error(s.err)
		}
		wait()
	})
}

func TestDrain_EndsWhatStillRunsWithARetryableError(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r, sim := newRestoring(t), startSim(t)
		g := r.start(sim, func(c *Config) { c.ShutdownDelay, c.DrainTimeout = 0, time.Millisecond })
		r.g = g
		r.giveBack(stopOfLarge, forAll("1"))
		r.chat(200, "hello")
		var streams []*stream
		for _, api := range spoken {
			streams = append(streams, openStream(t, g, api.path, said(api.stream, "sim: stall=1")))
		}
		session := openRealtime(t, g, "?model=sim-large", nil)
		r.apply(1, phraseFilter("input", "hold"))
		unanswered := make(chan answer, 2)
		for _, text := range []string{"sim: stall=1", "a forbidden phrase"} {
			go func() { unanswered <- send(t, g, chatPath, chat("sim-large", text)) }()
		}
		r.await("all requests to run", func() bool { return g.live.len() == len(streams)+3 })

		_, wait := r.startDrain(g)
		var ids []string
		for i, s := range streams {
			if rest := strings.Join(s.rest(t), ""); !strings.Contains(rest, shuttingDown.code) {
				t.Errorf("%s ends with %s", spoken[i].name, rest)
			}
			ids = append(ids, s.resp.Header.Get("Andon-Request-Id"))
		}
		for range cap(unanswered) {
			a := <-unanswered
			if a.status != 503 || a.header.Get("X-Should-Retry") != "true" || !strings.Contains(a.body, shuttingDown.code) {
				t.Errorf("got %+v", a)
			}
			ids = append(ids, a.header.Get("Andon-Request-Id"))
		}
		if rest := strings.Join(session.rest(), ""); !strings.Contains(rest, shuttingDown.code) || websocket.CloseStatus(session.err) != 4503 {
			t.Errorf("the realtime session ends with %s and %v", rest, session.err)
		}
		wait()
		for _, id := range ids {
			r.await("the record of "+id, func() bool { return g.recorder.Request(id) != nil })
			if got := g.recorder.Request(id); got.Outcome != order.ActionCut || got.Code != shuttingDown.code {
				t.Errorf("%s is recorded as %+v", id, got)
			}
			if got := explain.FromRecord(g.cfg.Name, id, g.recorder.Request(id)); got.Status != 503 {
				t.Errorf("%s is explained as %+v", id, got)
			}
		}
		if metrics := metricsOf(g); !strings.Contains(metrics, "andon_upstream_errors_total 0") {
			t.Errorf("the provider is blamed:\n%s", metrics)
		}
		r.await("the stage's counts", func() bool {
			g.agent.Announce()
			counts := r.stages["1"]
			if counts.Errors+counts.Cut > 0 {
				t.Fatalf("the stage counts %+v", counts)
			}
			return counts.Served == 1
		})
	})
}

func TestDrain_SecondSignalEndsHTTP2Streams(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		secure, client := protected(t)
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) { secure(c); longDrain(c) })
		s := openTLS(t, client(true), g, chatPath, chat("sim-large", "sim: stall=1", `,"stream":true`))
		hurry, wait := p.startDrain(g)
		hurry()
		if rest := strings.Join(s.rest(t), ""); s.resp.ProtoMajor != 2 || s.err != nil || !strings.Contains(rest, shuttingDown.code) {
			t.Errorf("%s ends with %s and %v", s.resp.Proto, rest, s.err)
		}
		wait()
	})
}

func TestProxyProtocol_BlocksByTheAddressInTheHeader(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) { c.ProxyProtocol = []string{"127.0.0.1"} })
		p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"ips":["203.0.113.0/24"]},"reason":"test"}`)
		body := chat("sim-large", "hello")
		for header, want := range map[string]string{
			"PROXY TCP4 203.0.113.7 192.0.2.1 4000 443\r\n":  "HTTP/1.1 403",
			"PROXY TCP4 198.51.100.7 192.0.2.1 4000 443\r\n": "HTTP/1.1 200",
			"": "proxy_header_missing",
		} {
			conn := must(bubble.Dial(t, g.Addr()))
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(generous))
			fmt.Fprintf(conn, "%sPOST %s HTTP/1.0\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s", header, chatPath, secret, len(body), body)
			if got := string(must(io.ReadAll(conn))); !strings.Contains(got, want) {
				t.Errorf("after %q: %s", header, got)
			}
		}
		if status := checkReadiness(t, g.Addr(), ""); status != 200 {
			t.Errorf("/readyz without a header has status %d", status)
		}
		probe := probeOf("openai", wiresample.Spec{Model: "sim-large", Text: "hello"}, order.ProbeCaller{Org: "acme"})
		if a := sendProbe(t, g, p.signProbe(g, probe)); a.Status != 200 {
			t.Errorf("a probe without a header got %+v", a)
		}
	})
}

func TestDrain_RequestsThatCreateSomethingAreNotRetryable(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, sim := newPlane(t), startSim(t)
		arrived := make(chan struct{})
		stalling := before(t, sim, func(_ http.ResponseWriter, r *http.Request) bool {
			io.Copy(io.Discard, r.Body)
			arrived <- struct{}{}
			<-r.Context().Done()
			return true
		})
		g := p.start(sim, func(c *Config) { stalling(c); c.ShutdownDelay, c.DrainTimeout = 0, time.Millisecond })
		requests := []struct{ method, path, body, retry string }{
			{"POST", "/v1/batches", `{"input_file_id":"file-1","endpoint":"/v1/chat/completions"}`, "false"},
			{"POST", "/v1/fine_tuning/jobs", `{"model":"sim-large","training_file":"file-1"}`, "false"},
			{"POST", "/v1/responses", `{"model":"sim-large","input":"hello","background":true}`, "false"},
			{"POST", "/v1/vector_stores", `{"name":"acme"}`, "false"},
			{"POST", "/v1/responses", `{"model":"sim-large","input":"hello"}`, "true"},
			{"GET", "/v1/batches", "", "true"},
		}
		var answered sync.WaitGroup
		for _, r := range requests {
			answered.Go(func() {
				a := ask(t, g, r.method, r.path, "application/json", r.body)
				if !strings.Contains(a.body, shuttingDown.code) || a.header.Get("X-Should-Retry") != r.retry {
					t.Errorf("%+v got %+v", r, a)
				}
			})
			select {
			case <-arrived:
			case <-time.After(generous):
				t.Fatalf("%+v did not reach the provider", r)
			}
		}
		_, wait := p.startDrain(g)
		answered.Wait()
		wait()
	})
}

package gateway

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx"
)

// These tests use real sockets and the real clock. On Linux, a socket is read without a buffer, watched with epoll
// and ended by the sweep itself, none of which happens in memory.

const socketEvent = `data: {"choices":[{"index":0,"delta":{"content":"Hello."}}]}` + "\n\n"

// socketStream is a stream that has delivered its first event, and whose provider waits for the test.
type socketStream struct {
	*stream
	plane      *plane
	gateway    *Gateway
	nextEvent  chan<- string // The provider sends these.
	disconnect <-chan bool   // It has a value once the gateway has left the provider.
}

// onEachSocket runs a test without TLS, with TLS, and with HTTP/2.
func onEachSocket(t *testing.T, test func(*testing.T, *socketStream)) {
	for name, protocol := range map[string]struct{ hasTLS, isHTTP2 bool }{"plain": {}, "TLS": {true, false}, "HTTP2": {true, true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			upstream, nextEvent, disconnect := puppet(t)
			addTLS, newClient := protected(t)
			scheme := "http://"
			p := newPlane(t)
			g := p.start(startSim(t), func(c *Config) {
				toProvider(upstream, "")(c)
				c.KeepAlive = 0 // After a long pause, a keep-alive would get between the events.
				if protocol.hasTLS {
					addTLS(c)
					scheme = "https://"
				}
			})
			body := strings.NewReader(chat("sim-large", "hello", `,"stream":true`))
			request := must(http.NewRequestWithContext(t.Context(), "POST", scheme+g.Addr()+"/v1/chat/completions", body))
			request.Header.Set("Authorization", "Bearer "+secret)
			request.Header.Set("Content-Type", "application/json")
			go func() { nextEvent <- socketEvent }()
			response := must(newClient(protocol.isHTTP2).Do(request))
			s := &socketStream{stream: readStream(t, response), plane: p, gateway: g, nextEvent: nextEvent, disconnect: disconnect}
			s.next(t)
			test(t, s)
		})
	}
}

func (s *socketStream) waitForRelease(t *testing.T) {
	t.Helper()
	testx.WaitFor(t, "the gateway leaves the provider", func() bool { return len(s.disconnect) > 0 })
	testx.WaitFor(t, "the request ends", func() bool { return s.gateway.live.len() == 0 })
}

func TestSockets_StreamDeliversEachEventAsItComes(t *testing.T) {
	t.Parallel()
	onEachSocket(t, func(t *testing.T, s *socketStream) {
		for _, size := range []int{1, 10_000, 300_000, 1} {
			event := strings.Replace(socketEvent, "Hello.", strings.Repeat("a", size), 1)
			s.nextEvent <- event
			if got := s.next(t); got != event {
				t.Errorf("an event of %d bytes arrived as %d bytes: %.80s", len(event), len(got), got)
			}
		}
	})
}

func TestSockets_StopEndsAWaitingStream(t *testing.T) {
	t.Parallel()
	onEachSocket(t, func(t *testing.T, s *socketStream) {
		id := s.plane.apply(1, `{"kind":"stop","params":{"level":"L3"},"fallback":"none","scope":{"models":["sim-large"]},"reason":"test"}`)
		rest := strings.Join(s.rest(t), "")
		s.waitForRelease(t)
		// If the process is paused before it has written the error, the gateway closes the connection instead.
		wasForced := s.err != nil && s.gateway.metrics.forced.Load() > 0
		if !strings.Contains(rest, id) && !wasForced {
			t.Errorf("the stream ended with %q and the error %v, want an event that names %s", rest, s.err, id)
		}
	})
}

func TestSockets_DisconnectEndsTheProvidersRequest(t *testing.T) {
	t.Parallel()
	onEachSocket(t, func(t *testing.T, s *socketStream) {
		s.resp.Body.Close()
		s.waitForRelease(t)
	})
}

package extproc

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	envoy "andon/internal/gateway/extproc/extproctest"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/testx/bubble"
)

func startServer(t *testing.T, serve func(*Stream, *http.Request)) (*Server, string) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := NewServer(Config{Serve: serve, Log: slog.New(slog.DiscardHandler), PrivateHeaders: func(*http.Request) []string { return []string{"Andon-Org"} }})
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return s, l.Addr().String()
}

type owner struct{ upstream.Owner }

func (owner) Attach(upstream.Body, bool) error { return nil }

// forward lets the request pass unchanged, and copies the response's headers.
func forward(s *Stream, r *http.Request) upstream.Body {
	content, _ := io.ReadAll(r.Body)
	body, resp, err := s.RoundTrip(r.Context(), &upstream.Outbound{Path: []byte(r.URL.Path), Body: content, Owner: owner{}})
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(s.Header(), resp.Header)
	s.WriteHeader(resp.StatusCode)
	return body
}

func relay(s *Stream, r *http.Request) {
	if _, err := io.Copy(s, forward(s, r)); err != nil {
		panic(http.ErrAbortHandler)
	}
}

var (
	post     = envoy.RequestHeaders(false, ":method", "POST", ":path", "/v1/x")
	request  = []string{post + envoy.Enforcing, envoy.RequestBody("{}", true)}
	statusOK = envoy.ResponseHeaders(false, ":status", "200", "content-length", "2", "x-kept", "1")
)

// openForwarded returns a stream whose request has been allowed.
func openForwarded(t *testing.T, address string, messages ...string) *envoy.Stream {
	t.Helper()
	s := envoy.Open(t, bubble.Network(t), address, request...)
	if a := s.Expect("request_headers"); !slices.Equal(a.Removed, []string{"andon-org"}) {
		t.Errorf("the request's headers got %+v", a)
	}
	if a := s.Expect("request_body"); a.Body != "" || len(a.Set) > 0 {
		t.Errorf("an unchanged request got %+v", a)
	}
	s.Send(messages...)
	return s
}

func TestResponse_EndsInEachOfEnvoysWays(t *testing.T) {
	_, address := startServer(t, relay)

	s := openForwarded(t, address, envoy.RequestBody("", true), statusOK, envoy.ResponseBody("a", false), envoy.ResponseBody("b", true))
	if a := s.Expect("response_headers"); len(a.Set) > 0 || !slices.Equal(a.Removed, []string{"content-length"}) {
		t.Errorf("the headers got %+v", a)
	}
	if a := s.Expect("response_body"); a.Body != "ab" || !a.Last {
		t.Errorf("the body got %+v", a)
	}
	s.CloseSend()
	s.Expect("OK")

	s = openForwarded(t, address, envoy.RequestTrailers, statusOK, envoy.ResponseBody("ab", false), envoy.ResponseTrailers)
	if a := s.Expect("request_trailers", "response_headers", "response_body"); a.Body != "ab" || a.Last {
		t.Errorf("the body before trailers got %+v", a)
	}
	s.Expect("response_trailers")

	s = envoy.Open(t, bubble.Network(t), address, post+envoy.Enforcing, envoy.RequestTrailers)
	s.Expect("request_headers", "request_trailers")

	s = envoy.Open(t, bubble.Network(t), address, envoy.RequestHeaders(true, ":method", "GET", ":path", "/v1/x")+envoy.Enforcing)
	if a := s.Expect("request_headers"); len(a.Removed) != 1 {
		t.Errorf("a request without a body got %+v", a)
	}
	s.Send(envoy.ResponseHeaders(true, ":status", "204"))
	s.Expect("response_headers")
}

func TestResponse_IsSplitIntoChunks(t *testing.T) {
	_, address := startServer(t, relay)
	text := strings.Repeat("0123456789", 20_000)
	s := openForwarded(t, address, statusOK, envoy.ResponseBody(text, true))
	got := ""
	for a := s.Expect("response_headers"); !a.Last; got += a.Body {
		if a = s.Expect("response_body"); len(a.Body) > maxChunk {
			t.Errorf("a chunk has %d bytes", len(a.Body))
		}
	}
	if got != text {
		t.Errorf("got %d bytes that differ from the %d that were sent", len(got), len(text))
	}
}

func TestFlush_WaitsForTheProvidersBody(t *testing.T) {
	_, address := startServer(t, func(s *Stream, r *http.Request) {
		forward(s, r)
		io.WriteString(s, "keep-alive, ")
		s.Flush()
		io.WriteString(s, "error")
	})
	s := openForwarded(t, address, statusOK)
	if a := s.Expect("immediate_response"); a.Body != "keep-alive, error" || a.Status != "200" {
		t.Errorf("got %+v", a)
	}
	s.CloseSend()
	s.Expect("OK")
}

func TestUnfinishedStream_IsNeverClosedWithOK(t *testing.T) {
	server, address := startServer(t, func(s *Stream, r *http.Request) {
		body := forward(s, r)
		if s.Header().Get("X-Panic") != "" {
			panic("a bug")
		}
		for body.Wait(); body.Buffered(); body.Wait() {
			io.CopyN(s, body, 1)
			s.Flush()
		}
		panic(http.ErrAbortHandler)
	})
	openForwarded(t, address, envoy.ResponseHeaders(false, ":status", "200", "x-panic", "1")).Expect("Unavailable")
	openForwarded(t, address, envoy.ResponseBody("headers were skipped", false)).Expect("Unavailable")
	openForwarded(t, address, envoy.RequestBody("unchecked", true)).Expect("Unavailable")
	openForwarded(t, address, envoy.ResponseHeaders(false, ":status", "none")).Expect("Unavailable")
	openForwarded(t, address, statusOK[:len(statusOK)-1]).Expect("Internal")
	envoy.Open(t, bubble.Network(t), address, envoy.Field(2, envoy.Field(1, "\xff"))+envoy.Enforcing).Expect("Unavailable")

	s := openForwarded(t, address, statusOK, envoy.ResponseBody("a", false))
	s.Expect("response_headers", "response_body")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if server.Shutdown(ended) == nil {
		t.Error("Shutdown did not wait for the stream")
	}
	server.Close()
	s.Expect("Unavailable")
}

func TestWriteDeadline_AbortsABlockedWrite(t *testing.T) {
	failed := make(chan error)
	_, address := startServer(t, func(s *Stream, r *http.Request) {
		forward(s, r).Wait()
		var err error
		for err == nil {
			s.SetWriteDeadline(time.Now().Add(200 * time.Millisecond))
			_, err = s.Write(make([]byte, maxChunk))
		}
		failed <- err
	})
	openForwarded(t, address, statusOK, envoy.ResponseBody("a", false))
	select {
	case err := <-failed:
		if !errors.Is(err, errClosed) {
			t.Error(err)
		}
	case <-time.After(30 * time.Second):
		t.Error("the write is still blocked")
	}
}

func TestObservabilityMode_SendsNothing(t *testing.T) {
	seen := make(chan string, 1)
	_, address := startServer(t, func(s *Stream, r *http.Request) {
		response, _ := io.ReadAll(forward(s, r))
		seen <- string(response)
		s.Write(response)
		s.Flush()
		panic("a bug")
	})
	s := envoy.Open(t, bubble.Network(t), address, post+envoy.Observing, envoy.RequestBody("{", false), envoy.RequestBody("}", true),
		statusOK, envoy.ResponseBody("a", false), envoy.ResponseBody("b", true))
	s.CloseSend()
	s.Expect("OK")
	if got := <-seen; got != "ab" {
		t.Errorf("the handler read %q", got)
	}
}

func FuzzDecode(f *testing.F) {
	for _, seed := range append(request, statusOK, "\x12\xff") {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var m message
		if m.decode(data) != nil {
			return
		}
		if header, _, _ := decodeHeaders(m.data); len(m.data) > len(data) || header[":path"] != nil {
			t.Errorf("%q was decoded as %+v", data, m)
		}
	})
}

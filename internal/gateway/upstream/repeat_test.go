package upstream

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/gateway/head"
	"andon/internal/lib/netx"
)

// hostOf returns the host of a test server, which may use TLS.
func hostOf(t *testing.T, server *httptest.Server) *Host {
	t.Helper()
	t.Cleanup(server.Close)
	h, err := New(netx.Network{}, server.URL)
	if err != nil {
		t.Fatal(err)
	}
	if h.tls != nil {
		h.Trust(server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs)
	}
	t.Cleanup(h.CloseIdle)
	return h
}

func fetch(t *testing.T, h *Host, method string, body []byte) (status int, text string, err error) {
	status, data, err := Fetch(t.Context(), HTTP{}, &Outbound{Host: h, Method: method, Path: []byte("/x"), Body: body}, 1<<20)
	return status, string(data), err
}

func forPlainAndTLS(t *testing.T, test func(t *testing.T, start func(http.Handler) *httptest.Server)) {
	t.Run("plain", func(t *testing.T) { test(t, httptest.NewServer) })
	t.Run("tls", func(t *testing.T) { test(t, httptest.NewTLSServer) })
}

func TestRoundTrip_RepeatsOnlyGETAfterTheProviderHasReadIt(t *testing.T) {
	t.Parallel()
	forPlainAndTLS(t, func(t *testing.T, start func(http.Handler) *httptest.Server) {
		for _, tc := range []struct {
			method string
			reset  bool
			want   int32
		}{{"POST", false, 1}, {"POST", true, 1}, {"DELETE", false, 1}, {"GET", false, 2}} {
			var requests atomic.Int32
			h := hostOf(t, start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				if requests.Add(1) == 2 {
					conn, _, _ := http.NewResponseController(w).Hijack()
					if tcp, plain := conn.(*net.TCPConn); plain && tc.reset {
						tcp.SetLinger(0)
					}
					conn.Close()
				}
			})))
			if _, _, err := fetch(t, h, "GET", nil); err != nil {
				t.Fatal(err)
			}
			_, _, err := fetch(t, h, tc.method, []byte("{}"))
			if got := requests.Load() - 1; got != tc.want || (err == nil) != (tc.want == 2) {
				t.Errorf("%+v: the provider got the request %d times, and the error is %v", tc, got, err)
			}
		}
	})
}

// closingOwner closes the provider's side of a reused connection after the transport has checked it.
type closingOwner struct{ server *httptest.Server }

func (closingOwner) Cancelable(ctx context.Context) (context.Context, func()) { return ctx, func() {} }

func (o closingOwner) Attach(body Body, waited bool) error {
	if !waited {
		o.server.CloseClientConnections()
		for body.(*Conn).alive() {
			time.Sleep(time.Millisecond)
		}
	}
	return nil
}

func TestRoundTrip_RepeatsAPOSTThatMetAClosedConnection(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("Only Linux tells what a peer has acknowledged.")
	}
	forPlainAndTLS(t, func(t *testing.T, start func(http.Handler) *httptest.Server) {
		var requests atomic.Int32
		server := start(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			requests.Add(1)
		}))
		h := hostOf(t, server)
		for _, size := range []int{2, 100_000, 8 << 20} {
			requests.Store(0)
			if _, _, err := fetch(t, h, "GET", nil); err != nil {
				t.Fatal(err)
			}
			req := &Outbound{Host: h, Method: "POST", Path: []byte("/x"), Body: make([]byte, size), Owner: closingOwner{server}, Response: new(head.Response)}
			body, _, err := HTTP{}.RoundTrip(t.Context(), req)
			if err != nil || requests.Load() != 2 || body.(*Conn).Reused {
				t.Fatalf("%d bytes: the provider got %d requests, want 2; error: %v", size, requests.Load(), err)
			}
			body.Close()
		}
	})
}

func TestRoundTrip_ReturnsARefusalThatCameDuringTheUpload(t *testing.T) {
	t.Parallel()
	h, stop := raw(t, func(c net.Conn) { io.WriteString(c, "HTTP/1.1 413 Too Large\r\nContent-Length: 4\r\n\r\nless") })
	defer stop()
	if status, text, err := fetch(t, h, "POST", bytes.Repeat([]byte("x"), 24<<20)); status != 413 || text != "less" {
		t.Errorf("status %d, body %q, error %v", status, text, err)
	}
	if h.take() != nil {
		t.Error("The connection was kept.")
	}
}

func TestRoundTrip_KeepsNoConnectionAfterAStreamOfLlamaCpp(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		server           string
		isStream, isKept bool
	}{{"llama.cpp", true, false}, {"llama.cpp", false, true}, {"uvicorn", true, true}} {
		h := hostOf(t, httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Server", tc.server)
			if tc.isStream {
				http.NewResponseController(w).Flush()
			}
		})))
		if _, _, err := fetch(t, h, "POST", []byte("{}")); err != nil {
			t.Fatal(err)
		}
		c := h.take()
		if (c != nil) != tc.isKept {
			t.Errorf("%+v: the connection was kept: %t", tc, c != nil)
		}
		if c != nil {
			c.Close()
		}
	}
}

func TestRelease_ClosesOldConnections(t *testing.T) {
	t.Parallel()
	h := hostOf(t, httptest.NewServer(http.NotFoundHandler()))
	c := dial(t, h)
	c.dialedAt = c.dialedAt.Add(-maxAge)
	if _, _, err := exchange(h, c, "x"); err != nil {
		t.Fatal(err)
	}
	if c.Release(); h.Kept() != nil {
		t.Error("The connection was kept.")
	}
}

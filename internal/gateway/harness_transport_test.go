package gateway

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/gateway/front"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

// memoryTransport is a second upstream.Transport. It calls a provider's handler in this process, and
// shares no code with upstream.HTTP.
type memoryTransport struct {
	provider http.Handler
	can      upstream.Capabilities
	sent     atomic.Int64 // requests that reached the provider
	open     atomic.Int64 // of those, the ones whose handler still runs
}

func (m *memoryTransport) Capabilities() upstream.Capabilities { return m.can }

func (m *memoryTransport) RoundTrip(_ context.Context, req *upstream.Outbound) (upstream.Body, *http.Response, error) {
	ctx, cancel := context.WithCancel(context.Background())
	near, far := net.Pipe()
	body := &memoryBody{Conn: near, reader: bufio.NewReader(near), ctx: ctx, cancel: cancel}
	target := "http://" + req.Host.Name + string(req.Path) + "?" + req.Query
	r := must(http.NewRequestWithContext(ctx, req.Method, target, bytes.NewReader(bytes.Clone(req.Body))))
	for _, f := range req.Header {
		r.Header.Add(f.Name, f.Value)
	}
	if err := req.Owner.Attach(body, false); err != nil {
		body.Close()
		return nil, nil, err
	}
	m.sent.Add(1)
	m.open.Add(1)
	w := &memoryWriter{conn: far, header: http.Header{}, started: make(chan *http.Response, 1)}
	go func() {
		defer m.open.Add(-1)
		defer far.Close()
		defer func() {
			if p := recover(); p != nil && p != http.ErrAbortHandler {
				panic(p)
			}
		}()
		m.provider.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
	}()
	select {
	case resp := <-w.started:
		resp.Body = body
		return body, resp, nil
	case <-ctx.Done():
		body.Close()
		return nil, nil, upstream.ErrInterrupted
	}
}

// memoryBody is the gateway's end of a response.
type memoryBody struct {
	net.Conn
	reader *bufio.Reader
	ctx    context.Context
	cancel context.CancelFunc
}

func (b *memoryBody) Read(p []byte) (int, error) { return b.reader.Read(p) }
func (b *memoryBody) Buffered() bool             { return b.reader.Buffered() > 0 }
func (b *memoryBody) Release()                   { b.Close() }

func (b *memoryBody) Wait() error {
	b.reader.Peek(1)
	if b.ctx.Err() != nil {
		return upstream.ErrInterrupted
	}
	return nil
}

func (b *memoryBody) Interrupt() {
	b.cancel()
	b.SetDeadline(time.Unix(1, 0))
}

func (b *memoryBody) Close() error {
	b.cancel()
	return b.Conn.Close()
}

// memoryWriter is the provider's end of a response.
type memoryWriter struct {
	conn    net.Conn
	header  http.Header
	once    sync.Once
	started chan *http.Response
}

func (w *memoryWriter) Header() http.Header { return w.header }
func (w *memoryWriter) FlushError() error   { w.WriteHeader(http.StatusOK); return nil }

func (w *memoryWriter) WriteHeader(status int) {
	w.once.Do(func() { w.started <- &http.Response{StatusCode: status, Header: w.header.Clone(), ContentLength: -1} })
}

func (w *memoryWriter) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.conn.Write(p)
}

func (w *memoryWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return w.conn, bufio.NewReadWriter(bufio.NewReader(w.conn), bufio.NewWriter(w.conn)), nil
}

// serveThrough opens a second listener of g, whose requests use the transport. It returns a Gateway
// that has only that listener's address, for helpers such as send. The test fails if g connects to a
// provider itself.
func serveThrough(t *testing.T, g *Gateway, transport upstream.Transport) *Gateway {
	t.Helper()
	for _, e := range g.catalog().Endpoints {
		e.Host.DialContext = func(context.Context, string, string) (net.Conn, error) {
			t.Error("the gateway bypassed its transport")
			return nil, io.ErrClosedPipe
		}
	}
	l := must(bubble.Listen(t, "127.0.0.1:0"))
	server := &front.Server{Log: g.log, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.handle(w, r, transport, nil)
	})}
	go server.Serve(l)
	testx.Cleanup(t, func() { server.Close() })
	return &Gateway{data: l}
}

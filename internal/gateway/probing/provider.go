package probing

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"andon/internal/domain/execution/probe/call"
	"andon/internal/sim"
)

// ProviderURL is the base URL of every upstream that probes use. Its name cannot be resolved (RFC 2606).
const ProviderURL = "http://provider.invalid"

// Server serves HTTP on connections in memory.
type Server struct {
	http   http.Server
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func serve(h http.Handler) *Server {
	s := &Server{conns: make(chan net.Conn), closed: make(chan struct{})}
	s.http.Handler, s.http.ErrorLog = h, slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	go s.http.Serve(listener{s}) // ends with Close
	return s
}

// NewProvider starts the simulated provider. It keeps no journal. Each answer says what it received.
func NewProvider() *Server {
	s, err := sim.New(sim.Config{Journal: -1})
	if err != nil {
		panic("probing: " + err.Error()) // cannot happen: the configuration is constant
	}
	answer := s.Handler()
	return serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the simulation refuses a body that ends early
		w.Header().Set(call.HeaderReceived, call.Received{Path: r.URL.RequestURI(), Body: string(body)}.Encode())
		r.Body = io.NopCloser(bytes.NewReader(body))
		answer.ServeHTTP(w, r)
	}))
}

// Dial connects to the server, whatever the network and the address are.
func (s *Server) Dial(ctx context.Context, _, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case s.conns <- far:
		return near, nil
	case <-s.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Close ends all connections.
func (s *Server) Close() {
	listener{s}.Close()
	s.http.Close()
}

type listener struct{ s *Server }

func (l listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.s.conns:
		return c, nil
	case <-l.s.closed:
		return nil, net.ErrClosed
	}
}

func (l listener) Close() error {
	l.s.once.Do(func() { close(l.s.closed) })
	return nil
}

func (listener) Addr() net.Addr { return &net.UnixAddr{Name: "memory", Net: "memory"} }

// Package extproc serves Envoy's external processing filter (ext_proc). Envoy carries each request to its provider,
// and opens one gRPC stream to ask about it. This package presents that stream as an HTTP request, a ResponseWriter
// and an upstream.Transport, so that the gateway runs the same handler as for its proxy.
//
// Guarantees:
//   - Envoy sends a request to the provider only after Stream.RoundTrip, and the caller gets only what the
//     handler writes.
//   - A stream is closed with the status OK only after its response has ended, because Envoy would let the rest
//     pass unchecked. After a panic or a protocol error the status is UNAVAILABLE, and Close drops the connections.
//   - In Envoy's observability mode, nothing is sent and no error is reported, so requests are never affected.
//
// The handler runs on the gRPC stream's goroutine. gRPC cannot interrupt a read without ending the stream, so a
// second goroutine receives the response's messages.
package extproc

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
)

// Config describes a Server.
type Config struct {
	// Serve handles one request. To abort a response, it panics with http.ErrAbortHandler.
	Serve func(*Stream, *http.Request)

	// PrivateHeaders returns the names of the request's headers that Envoy has to remove.
	PrivateHeaders func(*http.Request) []string

	MaxBody int         // the size in bytes of the largest request body that Serve accepts
	TLS     *tls.Config // nil: plaintext
	Log     *slog.Logger
}

// Server is the gRPC server that Envoy connects to.
type Server struct {
	cfg      Config
	grpc     *grpc.Server
	stopping sync.Once
	stopped  chan struct{} // closed when the last stream has ended after StopAccepting
}

const (
	messageRoom = 16 << 20 // the bytes by which a message may exceed MaxBody, so that the handler can explain the limit
	workers     = 32       // goroutines that are reused for streams, so that their stacks need not grow again
)

// abortKey is the context key of the function that makes a stream's reads and writes fail.
type abortKey struct{}

// NewServer returns a server that does not listen yet. Call Shutdown or Close to free it.
func NewServer(cfg Config) *Server {
	options := []grpc.ServerOption{
		grpc.ForceServerCodec(codec{}),
		grpc.MaxRecvMsgSize(cfg.MaxBody + messageRoom),
		grpc.NumStreamWorkers(workers),
		grpc.StaticStreamWindowSize(256 << 10), // Fixed windows save the pings that measure the bandwidth.
		grpc.StaticConnWindowSize(16 << 20),
		grpc.ConnectionTimeout(10 * time.Second),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: time.Minute}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.InTapHandle(func(ctx context.Context, _ *tap.Info) (context.Context, error) {
			ctx, abort := context.WithCancel(ctx)
			return context.WithValue(ctx, abortKey{}, abort), nil
		}),
	}
	if cfg.TLS != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(cfg.TLS)))
	}
	s := &Server{cfg: cfg, grpc: grpc.NewServer(options...), stopped: make(chan struct{})}
	s.grpc.RegisterService(&grpc.ServiceDesc{
		ServiceName: "envoy.service.ext_proc.v3.ExternalProcessor",
		Streams:     []grpc.StreamDesc{{StreamName: "Process", Handler: s.process, ServerStreams: true, ClientStreams: true}},
	}, nil)
	return s
}

// Serve accepts connections until the server stops.
func (s *Server) Serve(l net.Listener) error {
	if err := s.grpc.Serve(l); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// StopAccepting tells Envoy to send new requests elsewhere. Running streams continue.
func (s *Server) StopAccepting() {
	s.stopping.Do(func() {
		go func() {
			s.grpc.GracefulStop()
			close(s.stopped)
		}()
	})
}

// Shutdown is StopAccepting, and then waits until all streams have ended or ctx ends.
func (s *Server) Shutdown(ctx context.Context) error {
	s.StopAccepting()
	select {
	case <-s.stopped:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close closes all connections, so that Envoy fails their requests.
func (s *Server) Close() error {
	s.grpc.Stop()
	return nil
}

var errUnfinished = errors.New("the response was not complete")

// process serves one gRPC stream.
func (s *Server) process(_ any, rpc grpc.ServerStream) (err error) {
	stream := newStream(&s.cfg, rpc)
	defer func() {
		if p := recover(); p != nil {
			if err = errUnfinished; p != http.ErrAbortHandler {
				s.cfg.Log.Error("a request from Envoy failed because of an internal error", "panic", p, "stack", string(debug.Stack()))
			}
		}
		if stream.release(); stream.observes {
			err = nil
		} else if err != nil {
			err = status.Error(codes.Unavailable, "Andon ended the request, because "+err.Error())
		}
	}()
	r, err := stream.readRequest()
	if err != nil {
		return err
	}
	s.cfg.Serve(stream, r)
	return stream.finish()
}

// Package arrival tells when the bytes of an answer reached this machine, which can be milliseconds
// before a busy process reads them. On Linux that is the kernel's receive timestamp. Elsewhere, and
// whenever the kernel gives none, it is the time of the read. It is never earlier than the true arrival.
package arrival

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"andon/internal/lib/netx"
)

// conn notes when the last bytes that were read had arrived.
type conn struct {
	*net.TCPConn
	stamped atomic.Bool // the kernel was asked for timestamps
	last    atomic.Pointer[time.Time]
}

// Dial returns a function for http.Transport.DialContext whose connections can tell the time of arrival.
func Dial(dial netx.DialFunc) netx.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if tcp, ok := c.(*net.TCPConn); ok {
			return &conn{TCPConn: tcp}, nil
		}
		return c, err
	}
}

func (c *conn) Read(p []byte) (int, error) {
	if !c.stamped.Load() || len(p) == 0 {
		c.last.Store(nil)
		return c.TCPConn.Read(p)
	}
	n, at, err := readStamped(c.TCPConn, p)
	c.last.Store(&at)
	return n, err
}

// RoundTrip sends a request over HTTP/1. Of works on the body of its response.
func RoundTrip(by http.RoundTripper, r *http.Request) (*http.Response, error) {
	var used atomic.Pointer[conn]
	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		if t, ok := got.Conn.(*tls.Conn); ok {
			got.Conn = t.NetConn()
		}
		if c, ok := got.Conn.(*conn); ok {
			c.stamped.Store(askForStamps(c.TCPConn))
			used.Store(c)
		}
	}}
	resp, err := by.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if c := used.Load(); err == nil && c != nil {
		resp.Body = &body{resp.Body, c}
	}
	return resp, err
}

type body struct {
	io.ReadCloser
	from *conn
}

// Of returns when the bytes arrived that the last Read of a body has returned. Call it right after that Read.
func Of(r io.Reader) time.Time {
	if b, ok := r.(*body); ok {
		if at := b.from.last.Load(); at != nil {
			return *at
		}
	}
	return time.Now()
}

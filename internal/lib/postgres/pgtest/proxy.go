package pgtest

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
)

// Proxy forwards connections to a test's server, and breaks them on request.
type Proxy struct {
	URL string // This is the database's URL through the proxy.

	mu   sync.Mutex
	link context.Context // It has ended while the proxy is cut.
	cut  context.CancelFunc
	trap atomic.Pointer[trap]
}

type trap struct {
	text   []byte
	handle func(request []byte, server net.Conn)
}

// NewProxy returns a proxy for a URL of this package.
func NewProxy(t testing.TB, database string) *Proxy {
	t.Helper()
	u, err := url.Parse(database)
	check(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	target := u.Host
	u.Host = listener.Addr().String()
	p := &Proxy{URL: u.String()}
	p.Restore()
	t.Cleanup(func() { listener.Close(); p.Cut() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.forward(client, target)
		}
	}()
	return p
}

// Cut closes all connections, and refuses new ones until Restore.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut()
}

// Restore accepts connections again.
func (p *Proxy) Restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.link == nil || p.link.Err() != nil {
		p.link, p.cut = context.WithCancel(context.Background())
	}
}

// Intercept passes the next request that contains text to handle, which can send any part of it to the server.
// The client gets no answer, and loses its connection when handle returns.
func (p *Proxy) Intercept(text string, handle func(request []byte, server net.Conn)) {
	p.trap.Store(&trap{[]byte(text), handle})
}

func (p *Proxy) forward(client net.Conn, target string) {
	defer client.Close()
	p.mu.Lock()
	link := p.link
	p.mu.Unlock()
	server, err := new(net.Dialer).DialContext(link, "tcp", target)
	if err != nil {
		return
	}
	defer server.Close()
	defer context.AfterFunc(link, func() { client.Close() })()
	answers := &answerWriter{Writer: client}
	go func() {
		io.Copy(answers, server)
		client.Close()
	}()
	for buffer := make([]byte, 64<<10); ; {
		n, err := client.Read(buffer)
		if err != nil || link.Err() != nil {
			return
		}
		if trap := p.trap.Load(); trap != nil && bytes.Contains(buffer[:n], trap.text) && p.trap.CompareAndSwap(trap, nil) {
			answers.muted.Store(true)
			trap.handle(buffer[:n], server)
			return
		}
		server.Write(buffer[:n])
	}
}

// answerWriter discards what it gets once it is muted.
type answerWriter struct {
	io.Writer
	muted atomic.Bool
}

func (w *answerWriter) Write(p []byte) (int, error) {
	if w.muted.Load() {
		return len(p), nil
	}
	return w.Writer.Write(p)
}

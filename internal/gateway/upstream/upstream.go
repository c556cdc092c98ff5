// Package upstream is the provider's side of the gateway. The request path knows only the Transport
// interface (transport.go). HTTP implements it with an HTTP/1.1 client that works on the caller's
// goroutine.
//
// Each exchange owns one connection until that is released or closed. So any goroutine can end
// the exchange at once, by interrupting the connection. Idle connections are stored in slots
// that are accessed by single atomic operations: requests share no lock. A connection that waits
// holds no buffer.
//
// A request other than GET is sent a second time only if the provider has certainly received none of it.
//
// A Host is safe for concurrent use. A Conn belongs to one exchange; only Interrupt and Close
// may be called from other goroutines.
package upstream

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"andon/internal/gateway/head"
	"andon/internal/gateway/socket"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
)

const (
	slots       = 256              // idle connections for each host
	dialTimeout = 10 * time.Second // to connect, including the TLS handshake
	idleFor     = 55 * time.Second // common servers close idle connections after 60 s
	maxAge      = 5 * time.Minute  // an older connection is not reused, so that changes in DNS take effect
	maxHead     = 64 << 10         // bytes of status line and header of an answer
)

// errClosed reports that the provider has closed the connection in the orderly way, without an answer.
var errClosed = errors.New("the upstream closed the connection before responding")

// errReset reports that a reused connection has failed, and that the request can safely be repeated on a new one.
var errReset = errors.New("the upstream closed an idle connection")

// Host is one provider address.
type Host struct {
	Name string // Host header

	Azure bool // it uses Azure's paths; for other hosts they are translated to OpenAI's

	isAzureHost  bool // its name is one of Azure's own
	isAzureProxy bool // or one of Azure's API Management

	root    string // path of the base URL without the version at its end
	version string // that version; "": callers' paths have it

	addr string
	tls  *tls.Config

	Proxy *netproxy.Proxy // nil: connections are direct. It must be set before the first exchange

	// DialContext connects. A probe's sandbox replaces it before the first exchange.
	DialContext netx.DialFunc

	kept    [slots]atomic.Pointer[Conn]
	retired atomic.Bool // no connection is kept any more
}

// New returns the host of a base URL: http or https, a host, and optionally a port and a path.
// It does not connect.
func New(network netx.Network, base string) (*Host, error) {
	u, err := url.Parse(base)
	if err != nil {
		return nil, fmt.Errorf("cannot parse the base URL: %w", err)
	}
	h := &Host{Name: u.Host}
	h.settle(u)
	port := u.Port()
	switch u.Scheme {
	case "http":
		if port == "" {
			port = "80"
		}
	case "https":
		if port == "" {
			port = "443"
		}
		h.tls = &tls.Config{ServerName: u.Hostname(), MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"},
			DynamicRecordSizingDisabled: true} // A provider needs the whole request, so small first records gain nothing.
	default:
		return nil, fmt.Errorf("the scheme of the base URL must be http or https, not %q", u.Scheme)
	}
	h.addr = net.JoinHostPort(u.Hostname(), port)
	h.DialContext = network.Dialer(net.Dialer{KeepAlive: 30 * time.Second})
	return h, nil
}

// Trust replaces the system's certificate authorities for this host. It must be called
// before the first exchange.
func (h *Host) Trust(authorities *x509.CertPool) {
	if h.tls != nil {
		h.tls.RootCAs = authorities
	}
}

// Kept returns an idle connection, or nil.
func (h *Host) Kept() *Conn {
	for range 4 {
		c := h.take()
		if c == nil {
			return nil
		}
		if time.Since(c.keptAt) < idleFor && c.alive() {
			c.Reused = true
			return c
		}
		c.Close()
	}
	return nil
}

// forwardsByProxy reports whether requests are handed to the proxy, instead of being sent through a tunnel. That is
// how clients send plain HTTP, and many proxies allow tunnels only to port 443.
func (h *Host) forwardsByProxy() bool { return h.Proxy != nil && h.tls == nil && h.Proxy.SpeaksHTTP() }

// dial returns a new connection to the provider or, if toProxy is set, to the proxy itself.
func (h *Host) dial(ctx context.Context, toProxy bool) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	first, target := h.addr, h.addr
	if h.Proxy != nil {
		first = h.Proxy.Address
	}
	if toProxy {
		target = ""
	}
	nc, err := h.DialContext(ctx, "tcp", first)
	if err != nil {
		if h.Proxy != nil {
			err = &netproxy.Error{Proxy: h.Proxy, Cause: err}
		}
		return nil, fmt.Errorf("cannot connect to the upstream: %w", err)
	}
	sock := socket.New(nc)
	c := &Conn{host: h, raw: sock, net: sock, dialedAt: time.Now()}
	if h.Proxy != nil {
		if c.net, err = h.Proxy.Open(ctx, sock, target); err != nil {
			return nil, fmt.Errorf("cannot connect to the upstream: %w", err)
		}
	}
	if h.tls != nil {
		tc := tls.Client(c.net, h.tls)
		if err := tc.HandshakeContext(ctx); err != nil {
			nc.Close()
			return nil, fmt.Errorf("cannot connect to the upstream: %w", err)
		}
		c.net = tc
	}
	c.r = socket.NewReader(sock, &limited{c: c})
	c.r.AllowBulk = true
	return c, nil
}

func (h *Host) take() *Conn {
	at := rand.Uint32()
	for i := range uint32(slots) {
		s := &h.kept[(at+i)%slots]
		if s.Load() == nil {
			continue
		}
		if c := s.Swap(nil); c != nil {
			return c
		}
	}
	return nil
}

// CloseIdle closes the idle connections.
func (h *Host) CloseIdle() {
	for i := range h.kept {
		if c := h.kept[i].Swap(nil); c != nil {
			c.Close()
		}
	}
}

// Retire closes the idle connections, and from now on each other one when its exchange ends.
func (h *Host) Retire() {
	h.retired.Store(true)
	h.CloseIdle()
}

// Prune closes connections that were idle for too long.
func (h *Host) Prune() {
	for i := range h.kept {
		c := h.kept[i].Swap(nil)
		if c == nil {
			continue
		}
		if time.Since(c.keptAt) >= idleFor || !c.alive() || !h.kept[i].CompareAndSwap(nil, c) {
			c.Close()
		}
	}
}

// Conn is one connection, used by one exchange at a time. It is the Body of its current response.
type Conn struct {
	Reused bool

	host   *Host
	raw    *socket.Conn
	net    net.Conn // raw, or TLS on top of it
	r      *socket.Reader
	heads  head.Reader
	resp   *http.Response // the current response; nil while the connection is idle
	keptAt time.Time
	closed atomic.Bool
	broken atomic.Bool // interrupted: must not be reused
	head   int         // bytes that the head of an answer may still have; -1: not reading a head
	got    bool        // a byte of the answer has arrived

	dialedAt time.Time
}

// limited limits the size of an answer's head, so that a provider cannot fill the memory.
type limited struct{ c *Conn }

func (l *limited) Read(p []byte) (int, error) {
	if l.c.head == 0 {
		return 0, errors.New("the response headers exceed 64 KiB")
	}
	if l.c.head > 0 && len(p) > l.c.head {
		p = p[:l.c.head]
	}
	n, err := l.c.raw.ReadArrived(l.c.net, p)
	if n > 0 {
		l.c.got = true
		if l.c.head > 0 {
			l.c.head -= n
		}
	}
	return n, err
}

// Send writes the head and the body of a request. It may use the capacity behind head to send
// both in one write; head itself is not changed.
func (c *Conn) Send(head, body []byte) error {
	var err error
	c.raw.Written = 0
	switch {
	case len(body) == 0:
		_, err = c.net.Write(head)
	case cap(head)-len(head) >= len(body):
		_, err = c.net.Write(append(head, body...))
	case c.net == c.raw:
		var n int64
		n, err = (&net.Buffers{head, body}).WriteTo(c.raw.Conn) // which writes both in one call
		c.raw.Written = int(n)
	default:
		err = c.raw.WriteTogether(c.net, head, body)
	}
	if err != nil {
		return fmt.Errorf("cannot send the request to the upstream: %w", err)
	}
	return nil
}

// post tells http.ReadResponse the method of the request: it is never HEAD.
var post = &http.Request{Method: http.MethodPost}

// Receive reads the head of the answer. The caller has to read the body to its end, on the
// same goroutine. Interim answers (1xx) are skipped. The answer may be stored in m. It is not part
// of the connection, since it is still used after Release.
func (c *Conn) Receive(m *head.Response) (*http.Response, error) {
	c.head, c.got = maxHead, false
	c.r.Wait() // an error comes again below
	b, _ := c.r.Peek(c.r.Buffered())
	if n, ok := c.heads.Response(b, m); ok {
		c.head = -1
		c.r.Discard(n)
		c.resp = m.With(&c.r.Reader)
		return c.resp, nil
	}
	for {
		resp, err := http.ReadResponse(&c.r.Reader, post)
		if err != nil {
			if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
				return nil, errClosed
			}
			return nil, fmt.Errorf("cannot read the upstream's response: %w", err)
		}
		if resp.StatusCode >= 100 && resp.StatusCode < 200 {
			if resp.StatusCode == http.StatusSwitchingProtocols {
				return nil, errors.New("the upstream switched protocols without being asked")
			}
			continue
		}
		c.head, c.resp = -1, resp
		return resp, nil
	}
}

// Read reads from the body of the current response.
func (c *Conn) Read(p []byte) (int, error) { return c.resp.Body.Read(p) }

// Buffered implements Body.
func (c *Conn) Buffered() bool { return c.r.Buffered() > 0 }

// BulkSize is the most that BufferedBytes returns.
const BulkSize = socket.BulkSize

// BufferedBytes returns how many bytes have arrived that Read has not returned yet, including their HTTP framing.
func (c *Conn) BufferedBytes() int { return c.r.Buffered() }

// Wait implements Body. It must not be called after Read has returned an error or the end.
func (c *Conn) Wait() error {
	if c.resp.Body != http.NoBody {
		c.heads.Forget() // an answer that is waited for goes on for long
		c.r.Wait()       // an error comes again from the body
	}
	if c.broken.Load() {
		return ErrInterrupted
	}
	return nil
}

// Interrupt makes pending reads and writes on the connection return a timeout error. The
// connection cannot be reused afterwards. It makes no system call.
func (c *Conn) Interrupt() {
	c.broken.Store(true)
	c.raw.SetDeadline(time.Unix(1, 0))
}

// Close closes the connection at once.
func (c *Conn) Close() error {
	if c.closed.CompareAndSwap(false, true) {
		return c.raw.Close()
	}
	return nil
}

// Release makes the connection available for reuse, after its response was read to the end. If the
// response forbids reuse, or unread bytes are left, Release closes the connection.
func (c *Conn) Release() {
	resp := c.resp
	c.resp = nil
	c.keptAt = time.Now()
	if resp.Close || c.broken.Load() || c.keptAt.Sub(c.dialedAt) > maxAge ||
		c.r.Buffered() > 0 || resp.ContentLength < 0 && len(resp.TransferEncoding) == 0 {
		c.Close()
		return
	}
	c.r.Rest()
	at := rand.Uint32()
	for i := range uint32(slots) {
		if c.host.kept[(at+i)%slots].CompareAndSwap(nil, c) {
			if c.host.retired.Load() {
				c.host.CloseIdle()
			}
			return
		}
	}
	c.Close()
}

// alive checks an idle connection. If the provider has closed it or has sent anything, it
// cannot be used for a request that must not be sent twice.
func (c *Conn) alive() bool {
	return !c.closed.Load() && !c.broken.Load() && c.raw.Silent()
}

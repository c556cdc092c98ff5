package front

import (
	"bytes"
	"cmp"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/pires/go-proxyproto"
)

// UnknownAddress is the RemoteAddr of a request from one of Server.Proxies whose connection did not begin with a
// PROXY header. The handler must not serve it as a caller's request, because the caller's address is not known.
const UnknownAddress = "unknown"

// maxProxyLine is the size of the longest header of version 1, in bytes.
const maxProxyLine = 107

// address is a net.Addr that is only ever printed.
type address string

func (a address) Network() string { return "tcp" }
func (a address) String() string  { return string(a) }

// readRemoteAddress returns the client's address: the one in the PROXY header if the peer is one of Server.Proxies,
// and otherwise the peer's own. After an error the connection must be closed.
func (c *conn) readRemoteAddress() (string, error) {
	peer := c.sock.RemoteAddr()
	if !c.s.isProxy(peer) {
		return peer.String(), nil
	}
	c.sock.SetReadDeadline(time.Now().Add(cmp.Or(c.s.proxyTimeout, headTimeout)))
	defer c.sock.SetReadDeadline(time.Time{})
	if err := c.r.Wait(); err != nil {
		return "", err
	}
	c.bufferProxyLine()
	header, err := proxyproto.Read(&c.r.Reader)
	switch {
	case err == proxyproto.ErrNoProxyProtocol:
		return UnknownAddress, nil
	case err != nil:
		c.s.Log.Warn("closed a connection with an invalid PROXY header", "from", peer.String(), "error", err)
		return "", err
	case header.Command.IsLocal(): // The proxy's own connection, such as a health check.
		return peer.String(), nil
	}
	if source, _, ok := header.TCPAddrs(); ok {
		return source.String(), nil
	}
	return UnknownAddress, nil
}

// bufferProxyLine waits for the rest of a header of version 1, which the parser accepts only in one piece.
func (c *conn) bufferProxyLine() {
	_, err := c.r.Peek(len("PROXY"))
	for err == nil {
		b, _ := c.r.Peek(c.r.Buffered())
		if !bytes.HasPrefix(b, []byte("PROXY")) || bytes.IndexByte(b, '\n') >= 0 || len(b) >= maxProxyLine {
			return
		}
		_, err = c.r.Peek(len(b) + 1)
	}
}

// refuseProxyHeader answers a connection that begins with a PROXY header although its peer is not one of
// Server.Proxies, and reports whether it did. start is the first bytes of the connection.
func (c *conn) refuseProxyHeader(start []byte) bool {
	peer := c.sock.RemoteAddr()
	isHeader := bytes.HasPrefix(start, proxyproto.SIGV1) || bytes.HasPrefix(start, proxyproto.SIGV2[:5])
	if !isHeader || c.s.isProxy(peer) {
		return false
	}
	if now, last := time.Now().Unix(), c.s.warnedAt.Load(); now/60 != last/60 && c.s.warnedAt.CompareAndSwap(last, now) {
		c.s.Log.Warn("refused a PROXY header from an address that gateway.proxy_protocol does not list", "from", peer.String())
	}
	answerAndClose(c.sock, "400 Bad Request", "This connection began with a PROXY header, but gateway.proxy_protocol does not "+
		"list its address. Add the load balancer's network to that setting, or turn off its PROXY protocol.\n")
	return true
}

func (s *Server) isProxy(peer net.Addr) bool {
	tcp, ok := peer.(*net.TCPAddr)
	return ok && slices.ContainsFunc(s.Proxies, func(network netip.Prefix) bool {
		return network.Contains(tcp.AddrPort().Addr().Unmap().WithZone(""))
	})
}

// unbuffer returns the connection as TLS has to read it, beginning with what arrived together with a PROXY header.
func (c *conn) unbuffer() net.Conn {
	if c.r.Buffered() == 0 {
		return c.sock
	}
	rest := make([]byte, c.r.Buffered())
	c.r.Read(rest)
	return &reread{c.sock, io.MultiReader(bytes.NewReader(rest), c.sock), c.sock.RemoteAddr()}
}

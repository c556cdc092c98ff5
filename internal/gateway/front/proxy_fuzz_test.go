package front

import (
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"
)

// recordedConn is a connection from a peer that has sent fixed bytes.
type recordedConn struct {
	net.Conn
	sent io.Reader
	peer netip.AddrPort
}

func (c recordedConn) Read(p []byte) (int, error) { return c.sent.Read(p) }
func (c recordedConn) RemoteAddr() net.Addr       { return net.TCPAddrFromAddrPort(c.peer) }

// readConnection returns the client's address and the bytes after the PROXY header. Both are empty after an error.
func readConnection(peer string, sent io.Reader) (client, rest string) {
	pipe, _ := net.Pipe()
	defer pipe.Close()
	s := &Server{Proxies: loopback, Log: slog.New(slog.DiscardHandler)}
	c := s.newConn(recordedConn{Conn: pipe, sent: sent, peer: netip.MustParseAddrPort(peer)})
	defer c.cancel()
	client, err := c.readRemoteAddress()
	if err != nil {
		return "", ""
	}
	data, _ := io.ReadAll(c.unbuffer())
	return client, string(data)
}

// Only a trusted proxy can state an address, and the result does not depend on how the header arrives.
func FuzzProxyHeader(f *testing.F) {
	for _, header := range []string{proxyV1, proxyV2, localV2, "PROXY TCP6 2001:db8::7 2001:db8::1 4000 443\r\n", "PROXY UNKNOWN\r\n", ""} {
		f.Add(header + "GET / HTTP/1.0\r\n\r\n")
	}
	f.Fuzz(func(t *testing.T, sent string) {
		const proxy, stranger = "127.0.0.1:1000", "192.0.2.9:1000"
		if client, rest := readConnection(stranger, strings.NewReader(sent)); client != stranger || rest != sent {
			t.Fatalf("a stranger became %q, and sent %q", client, rest)
		}
		client, rest := readConnection(proxy, strings.NewReader(sent))
		slowClient, slowRest := readConnection(proxy, iotest.OneByteReader(strings.NewReader(sent)))
		if client != slowClient || rest != slowRest || !strings.HasSuffix(sent, rest) {
			t.Fatalf("at once: %q sends %q; byte by byte: %q sends %q", client, rest, slowClient, slowRest)
		}
		if _, err := netip.ParseAddrPort(client); err != nil && client != "" && client != UnknownAddress {
			t.Fatalf("the client has the address %q", client)
		}
	})
}

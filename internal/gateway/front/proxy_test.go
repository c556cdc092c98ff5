package front

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	proxyV1 = "PROXY TCP4 203.0.113.7 192.0.2.1 4000 443\r\n"
	proxyV2 = "\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xcb\x00\x71\x07\xc0\x00\x02\x01\x0f\xa0\x01\xbb"
	localV2 = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
)

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}

// startEchoingAddress serves s with a handler that answers with the client's address.
func startEchoingAddress(t *testing.T, s *Server) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.Log = slog.New(slog.DiscardHandler)
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "from "+r.RemoteAddr) })
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return l.Addr().String()
}

// prefixed sends a header in one write with the connection's first bytes.
type prefixed struct {
	net.Conn
	header string
}

func (c *prefixed) Write(p []byte) (int, error) {
	_, err := io.WriteString(c.Conn, c.header+string(p))
	c.header = ""
	return len(p), err
}

func getBody(t *testing.T, transport *http.Transport, url string) (*http.Response, string) {
	t.Helper()
	resp, err := (&http.Client{Transport: transport}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return resp, string(body)
}

func TestProxyProtocol_Headers(t *testing.T) {
	t.Parallel()
	trusting, other := startEchoingAddress(t, &Server{Proxies: loopback}), startEchoingAddress(t, &Server{Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})
	for _, c := range []struct{ server, header, want string }{
		{trusting, proxyV1, "from 203.0.113.7:4000"},
		{trusting, proxyV2, "from 203.0.113.7:4000"},
		{trusting, "PROXY TCP6 2001:db8::7 2001:db8::1 4000 443\r\n", "from [2001:db8::7]:4000"},
		{trusting, localV2, "from 127.0.0.1:"},
		{trusting, "PROXY UNKNOWN\r\n", "from 127.0.0.1:"},
		{trusting, "", "from " + UnknownAddress},
		{trusting, proxyV1 + proxyV1, "400 Bad Request"},
		{trusting, "PROXY TCP4 nonsense\r\n", ""},
		{other, proxyV1, "400 Bad Request"},
		{other, proxyV2, "400 Bad Request"},
		{other, "", "from 127.0.0.1:"},
	} {
		got := talk(t, c.server, c.header+"GET / HTTP/1.0\r\n\r\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("after %q: got %q, want %q", c.header, got, c.want)
		}
	}
}

func TestProxyProtocol_BeforeTLS(t *testing.T) {
	t.Parallel()
	issuer := httptest.NewTLSServer(nil)
	defer issuer.Close()
	addr := startEchoingAddress(t, &Server{Proxies: loopback, TLS: &tls.Config{Certificates: issuer.TLS.Certificates}})
	for major := 1; major <= 2; major++ {
		transport := issuer.Client().Transport.(*http.Transport).Clone()
		defer transport.CloseIdleConnections()
		transport.ForceAttemptHTTP2 = major == 2
		transport.DialContext = func(_ context.Context, network, addr string) (net.Conn, error) {
			c, err := net.Dial(network, addr)
			return &prefixed{c, proxyV2}, err
		}
		if resp, body := getBody(t, transport, "https://"+addr); resp.ProtoMajor != major || body != "from 203.0.113.7:4000" {
			t.Errorf("%s: %s", resp.Proto, body)
		}
	}
}

func TestServer_ClosesSilentConnections(t *testing.T) {
	t.Parallel()
	for sent, s := range map[string]*Server{
		"PROXY TCP4 203":                                 {Proxies: loopback, proxyTimeout: 20 * time.Millisecond},
		"GET / HTTP/1.1\r\nHost: a\r\n\r\n":              {IdleTimeout: 200 * time.Millisecond},
		preface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00": {IdleTimeout: 200 * time.Millisecond},
	} {
		c, err := net.Dial("tcp", startEchoingAddress(t, s))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		io.WriteString(c, sent)
		c.SetReadDeadline(time.Now().Add(30 * time.Second))
		if _, err := io.ReadAll(c); err != nil && err.(net.Error).Timeout() {
			t.Errorf("the connection stayed open after %q", sent)
		}
	}
}

func TestDrain_AsksClientsToLeave(t *testing.T) {
	t.Parallel()
	for _, http2 := range []bool{false, true} {
		s := new(Server)
		url := "http://" + startEchoingAddress(t, s)
		var dials atomic.Int32
		transport := &http.Transport{Protocols: new(http.Protocols), DialContext: func(_ context.Context, network, addr string) (net.Conn, error) {
			dials.Add(1)
			return net.Dial(network, addr)
		}}
		defer transport.CloseIdleConnections()
		transport.Protocols.SetHTTP1(!http2)
		transport.Protocols.SetUnencryptedHTTP2(http2)
		getBody(t, transport, url)
		s.Drain()
		for i := 0; dials.Load() < 2; i++ { // Every request is served, and the client has to connect again.
			if getBody(t, transport, url); i == 1000 {
				t.Fatalf("HTTP/2 %v: the client keeps its connection", http2)
			}
		}
	}
}

func TestProxyProtocol_UnexpectedHeaderNamesTheSetting(t *testing.T) {
	t.Parallel()
	issuer := httptest.NewTLSServer(nil)
	defer issuer.Close()
	for _, config := range []*tls.Config{nil, {Certificates: issuer.TLS.Certificates}} {
		addr := startEchoingAddress(t, &Server{TLS: config})
		for _, header := range []string{proxyV1, proxyV2} {
			if got := talk(t, addr, header+"GET / HTTP/1.0\r\n\r\n"); !strings.Contains(got, "gateway.proxy_protocol") {
				t.Errorf("after %q, with TLS %v: got %q", header, config != nil, got)
			}
		}
	}
}

package egress

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/lib/netx"
)

// network is a fake: it opens no socket, except to the listener in to.
type network struct {
	netx.Stack // A policy never listens.

	mu      sync.Mutex
	answers []string // of the resolver, one for each lookup
	dialled []string
	to      string // a loopback listener of the test that takes every connection; "": none
}

var errFake = errors.New("the fake network has no such host")

func (n *network) LookupIP(context.Context, string) (out []netip.Addr, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.answers) == 0 {
		return nil, errFake
	}
	for text := range strings.FieldsSeq(n.answers[0]) {
		out = append(out, netip.MustParseAddr(text))
	}
	n.answers = n.answers[1:]
	return out, nil
}

func (n *network) Dial(_ context.Context, _ *net.Dialer, _, address string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.dialled = append(n.dialled, address); n.to == "" {
		return nil, errFake
	}
	return net.Dial("tcp", n.to)
}

func (n *network) policy(p Policy) *http.Client {
	p.Network = netx.New(n)
	if p.Proxy == nil {
		p.Proxy = http.ProxyURL(nil)
	}
	return p.Client(time.Minute)
}

func post(c *http.Client, address string) (status int, refused bool) {
	resp, err := c.Post(address, "text/plain", nil)
	if err != nil {
		_, refused = errors.AsType[*Refused](err)
		return 0, refused
	}
	resp.Body.Close()
	return resp.StatusCode, false
}

func TestOnlyAllowedAddressesAreDialled(t *testing.T) {
	office := Policy{Private: prefixes("10.1.0.0/16", "169.254.0.0/16")}
	for _, c := range []struct {
		policy  Policy
		scheme  string
		address string
		allowed bool
	}{
		{office, "https", "203.0.113.9", true}, {office, "https", "10.1.2.3", true}, {office, "http", "127.0.0.1", true}, {office, "https", "::1", true},
		{office, "https", "10.2.0.1", false}, {office, "https", "192.168.1.1", false}, {office, "https", "100.64.0.1", false}, {office, "https", "fd00::1", false},
		{office, "https", "::ffff:10.2.0.1", false}, {office, "https", "64:ff9b::a02:1", false}, {office, "https", "64:ff9b::7f00:1", false}, {office, "https", "2002:a02:1::", false},
		{office, "https", "169.254.1.1", false}, {office, "https", "fe80::1", false}, {office, "https", "0.0.0.0", false}, {office, "https", "224.0.0.1", false},
		{office, "http", "10.1.2.3", false}, {office, "http", "203.0.113.9", false},
		{Policy{Configured: true}, "https", "10.2.0.1", true}, {Policy{Configured: true}, "https", "169.254.1.1", false}, {Policy{Configured: true}, "http", "10.2.0.1", false},
	} {
		for _, host := range []string{"hooks.acme.test:8443", net.JoinHostPort(c.address, "8443")} {
			n := &network{answers: []string{c.address}}
			_, refused := post(n.policy(c.policy), c.scheme+"://"+host)
			if refused == c.allowed || (len(n.dialled) > 0) != c.allowed {
				t.Errorf("%s://%s at %s: refused %v, dialled %v", c.scheme, host, c.address, refused, n.dialled)
			}
		}
	}
}

func TestANameIsCheckedForEachConnection(t *testing.T) {
	n := &network{answers: []string{"10.0.0.1 203.0.113.9", "10.0.0.1"}}
	c := n.policy(Policy{})
	_, first := post(c, "https://hooks.acme.test")
	_, second := post(c, "https://hooks.acme.test")
	if first || !second || !slices.Equal(n.dialled, []string{"203.0.113.9:443"}) {
		t.Errorf("refused %v and %v, dialled %v", first, second, n.dialled)
	}
}

func TestExampleNamesAreNotLookedUp(t *testing.T) {
	n := &network{answers: []string{"203.0.113.9"}}
	if _, refused := post(n.policy(Policy{}), "https://hooks.globex.example/andon"); !refused || len(n.answers) == 0 {
		t.Errorf("refused %v, answers left %v", refused, n.answers)
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	s := httptest.NewServer(http.RedirectHandler("https://10.0.0.1/", http.StatusTemporaryRedirect))
	defer s.Close()
	n := &network{to: s.Listener.Addr().String()}
	if status, _ := post(n.policy(Policy{Private: prefixes("10.0.0.0/8")}), s.URL); status != http.StatusTemporaryRedirect || len(n.dialled) != 1 {
		t.Errorf("status %d, dialled %v", status, n.dialled)
	}
}

func TestBehindAProxyTheReceiverIsChecked(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	asked := make(chan string, 10)
	go func() { // a proxy that connects to nothing
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			if req, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
				asked <- req.RequestURI
			}
			conn.Close()
		}
	}()
	for _, c := range []struct {
		configured bool
		answers    []string
		want       string
	}{
		{false, []string{"203.0.113.9"}, "hooks.acme.test:443"}, {false, []string{"10.0.0.1"}, ""}, {false, nil, "hooks.acme.test:443"},
		{false, []string{"203.0.113.9 10.0.0.1"}, ""},
		{true, []string{"10.0.0.1"}, "hooks.acme.test:443"}, {true, nil, "hooks.acme.test:443"}, {true, []string{"169.254.1.1"}, ""},
	} {
		n := &network{answers: c.answers, to: l.Addr().String()}
		post(n.policy(Policy{Configured: c.configured, Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: "10.9.9.9:3128"})}), "https://hooks.acme.test")
		got := ""
		if len(n.dialled) > 0 {
			got = <-asked
		}
		if got != c.want {
			t.Errorf("%+v: the proxy was asked for %q", c, got)
		}
	}
}

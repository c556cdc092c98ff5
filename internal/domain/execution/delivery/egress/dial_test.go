package egress

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/netx"
	"andon/internal/lib/testx/bubble"
)

var testProxy = &url.URL{Scheme: "http", Host: "127.0.0.1:3128", User: url.UserPassword("andon", "PASSWORD")}

func TestDial_ObeysThePolicy(t *testing.T) {
	t.Parallel()
	listed := prefixes("10.0.0.0/8")
	for _, proxy := range []*url.URL{nil, testProxy} {
		for _, test := range []struct {
			dial      func(Policy, context.Context, string, string) (net.Conn, error)
			private   []netip.Prefix
			isAllowed bool
		}{{Policy.DialTLS, nil, false}, {Policy.DialTLS, listed, true}, {Policy.DialPlain, listed, false}} {
			fake := &network{} // It makes no connection.
			policy := Policy{Private: test.private, Proxy: http.ProxyURL(proxy), Network: netx.New(fake)}
			_, err := test.dial(policy, t.Context(), "tcp", "10.0.0.1:443")
			hasDialed := len(fake.dialled) > 0
			if hasDialed != test.isAllowed {
				t.Errorf("%+v with proxy %v: dialed is %t, error %v", test, proxy, hasDialed, err)
			}
		}
	}
}

func TestDialTLS_VerifiesTheName(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	for host, isCertified := range map[string]bool{"example.com": true, "hooks.acme.test": false} {
		fake := &network{answers: []string{"127.0.0.1"}, to: server.Listener.Addr().String()}
		policy := Policy{Configured: true, Proxy: http.ProxyURL(nil), Network: netx.New(fake), TLS: &tls.Config{RootCAs: roots}}
		conn, err := policy.DialTLS(t.Context(), "tcp", host+":443")
		if (err == nil) != isCertified {
			t.Errorf("%s: got the error %v", host, err)
		}
		if err == nil {
			conn.Close()
		}
	}
}

func TestProxy_GetsNoAddressInAnotherSpelling(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"10.1", "167772161", "0xA000001", "012.0.0.1", "10.0.0.1.", "１０.0.0.1"} {
		fake := &network{}
		_, isRefused := post(fake.policy(Policy{Proxy: http.ProxyURL(testProxy)}), "https://"+host)
		if !isRefused || len(fake.dialled) > 0 {
			t.Errorf("%s: refused is %t, dialed %v", host, isRefused, fake.dialled)
		}
	}
}

func TestProxy_RefusalNamesTheProxy(t *testing.T) {
	t.Parallel()
	for status, remedy := range map[int]string{403: "hooks.acme.test:443", 407: "HTTPS_PROXY"} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		fake := &network{to: proxy.Listener.Addr().String()}
		_, err := fake.policy(Policy{Proxy: http.ProxyURL(testProxy)}).Get("https://hooks.acme.test")
		proxy.Close()
		if err == nil || !strings.Contains(err.Error(), "the proxy http://127.0.0.1:3128 ") || !strings.Contains(err.Error(), remedy) {
			t.Errorf("status %d: got the error %v", status, err)
		}
	}
}

// silentResolver is a fake network whose lookups get no answer.
type silentResolver struct{ network }

func (*silentResolver) LookupIP(ctx context.Context, _ string) ([]netip.Addr, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestProxy_IsAskedWhenLookupsHang(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		fake := &silentResolver{}
		post(Policy{Proxy: http.ProxyURL(testProxy), Network: netx.New(fake)}.Client(5*time.Second), "https://hooks.acme.test")
		if len(fake.dialled) != 1 {
			t.Errorf("dialed %v instead of the proxy", fake.dialled)
		}
	})
}

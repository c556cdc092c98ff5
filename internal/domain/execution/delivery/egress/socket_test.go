package egress

import (
	"net/http"
	"net/netip"
	"net/url"
	"testing"

	"andon/internal/lib/netx"
)

func TestSocketDialer_ObeysThePolicy(t *testing.T) {
	t.Parallel()
	listed := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	for _, proxy := range []*url.URL{nil, {Scheme: "http", Host: "127.0.0.1:3128"}} {
		for _, test := range []struct {
			scheme    string
			private   []netip.Prefix
			isAllowed bool
		}{{"https", nil, false}, {"https", listed, true}, {"http", listed, false}} {
			fake := &network{} // It makes no connection.
			dialer := Policy{Private: test.private, Proxy: http.ProxyURL(proxy), Network: netx.New(fake)}.NewSocketDialer()
			_, err := dialer.ChooseProxy(&http.Request{URL: &url.URL{Scheme: test.scheme, Host: "10.0.0.1"}})
			if err == nil {
				_, err = dialer.Dial(t.Context(), "tcp", "10.0.0.1:443")
			}
			hasDialed := len(fake.dialled) > 0
			if hasDialed != test.isAllowed {
				t.Errorf("%+v with proxy %v: dialed is %t, error %v", test, proxy, hasDialed, err)
			}
		}
	}
}

package identity_test

import (
	"net/http"
	"net/netip"
	"testing"

	"andon/internal/gateway/identity"
)

func TestProxies_FindCallerAddress(t *testing.T) {
	t.Parallel()
	proxies := identity.Proxies{netip.MustParsePrefix("10.0.0.0/8")}
	for _, tc := range []struct{ name, remote, forwarded, want string }{
		{"untrusted sender", "192.0.2.1:1", "192.0.2.2", "192.0.2.1"},
		{"one proxy", "10.0.0.1:1", "192.0.2.2", "192.0.2.2"},
		{"two proxies", "10.0.0.1:1", "192.0.2.2, 10.0.0.2", "192.0.2.2"},
		{"hop that the caller has written", "10.0.0.1:1", "192.0.2.3, 192.0.2.2", "192.0.2.2"},
		{"only proxies", "10.0.0.1:1", "10.0.0.2", "10.0.0.2"},
		{"hop with a port", "10.0.0.1:1", "192.0.2.2:443", "192.0.2.2"},
		{"hop in brackets", "10.0.0.1:1", "[2001:db8::1]", "2001:db8::1"},
		{"unreadable hop", "10.0.0.1:1", "192.0.2.2, unknown", "10.0.0.1"},
		{"no address", "pipe", "192.0.2.2", "invalid IP"},
	} {
		r := &http.Request{RemoteAddr: tc.remote, Header: http.Header{"X-Forwarded-For": {tc.forwarded}}}
		if got := proxies.FindCallerAddress(r).String(); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
	}
}

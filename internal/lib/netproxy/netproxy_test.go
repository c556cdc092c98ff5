package netproxy_test

import (
	"strings"
	"testing"

	"andon/internal/lib/netproxy"
)

func setProxyVariables(t *testing.T, proxy, exceptions string) {
	t.Setenv("http_proxy", proxy)
	t.Setenv("https_proxy", proxy)
	t.Setenv("no_proxy", exceptions)
}

func TestProxy_IsSelectedByTheEnvironment(t *testing.T) {
	setProxyVariables(t, "proxy.test:3128", ".internal.test,10.0.0.0/8")
	for base, proxied := range map[string]bool{"https://provider.test": true, "http://provider.test": true, "http://a.internal.test": false,
		"http://10.1.2.3:8000": false, "http://localhost:1": false, "http://127.0.0.1:1": false, "http://0.0.0.0:1": false, "http://[::]:1": false} {
		if proxy, err := netproxy.For(base); err != nil || (proxy != nil) != proxied {
			t.Errorf("%s: proxy %v, error %v", base, proxy, err)
		}
	}
	for _, malformed := range []string{"http://u:secret%zz@proxy.test", "http://u:1/secret@proxy.test", "ftp://u:secret@proxy.test", "http://"} {
		setProxyVariables(t, malformed, "other.test")
		if _, err := netproxy.For("https://provider.test"); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", malformed, err)
		}
	}
}

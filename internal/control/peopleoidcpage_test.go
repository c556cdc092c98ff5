package control

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestOIDC_BrowsersSeeFailuresOnTheLoginPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		o := newOffice(t)
		for _, path := range []string{"/oidc/callback?code=x", "/oidc/login?fresh=x"} {
			req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+o.addr+apiRoot+path, nil)
			must(t, err)
			req.Header.Set("Accept", "text/html")
			resp, err := bubble.Transport(t).RoundTrip(req)
			must(t, err)
			resp.Body.Close()
			if resp.Header.Get("Location") != "/login" || !strings.HasPrefix(resp.Header.Get("Set-Cookie"), "andon-login-failure=The") {
				t.Errorf("%s: %d %v", path, resp.StatusCode, resp.Header)
			}
		}
	})
}

func TestDeviceLogin_IssuerFailsAfterDiscovery(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		o := newOffice(t)
		o.good("", "POST", "/oidc/device", `{}`, nil)
		must(t, o.iss.Stop(t.Context()))
		if p := o.fails("oidc_unavailable", "", "POST", "/oidc/device", `{}`); strings.Contains(p.Hint, "--browser") {
			t.Errorf("the error suggests a browser, which cannot reach the provider either: %v", p)
		}
	})
}

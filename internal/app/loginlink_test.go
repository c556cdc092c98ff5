package app

import (
	"net/http"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// TestLoginLinks checks that a link logs in one browser, once, and that a program's token makes
// none.
func TestLoginLinks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		opens := func(path string, want int) {
			t.Helper()
			client := http.Client{Transport: bubble.Transport(t), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
			req, err := http.NewRequestWithContext(bounded(t), http.MethodGet, in.a.ControlURL()+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != want || (want == http.StatusSeeOther) != (len(resp.Cookies()) == 1) {
				t.Errorf("%s: %d with %d cookies, want %d", path, resp.StatusCode, len(resp.Cookies()), want)
			}
		}
		var l api.LoginLink
		in.command(in.a.OperatorToken, "POST", "/session/link", "", &l)
		opens(l.Path, http.StatusSeeOther)
		opens(l.Path, http.StatusUnauthorized)
		opens("/login?link=ol_unknown", http.StatusUnauthorized)

		lasting := in.a.control.LocalLink(firstOperator, true)
		opens(lasting, http.StatusSeeOther)
		opens(lasting, http.StatusSeeOther)

		var token api.Token
		in.command(in.a.OperatorToken, "POST", "/tokens", `{"name":"pager","roles":["responder"],"scopes":["session.*"],"expires_in":"1d"}`, &token)
		if code, _, text := in.do("POST", in.a.ControlURL()+"/api/v1/session/link", token.Token, ""); code != http.StatusForbidden {
			t.Errorf("a program's token makes a link: %d %s", code, text)
		}
	})
}

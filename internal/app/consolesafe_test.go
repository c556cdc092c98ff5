package app

import (
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	neturl "net/url"
	"regexp"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// window is a browser as far as cookies and redirects go.
type window struct {
	in  *installation
	jar http.CookieJar
}

func (in *installation) window(link string) *window {
	in.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		in.t.Fatal(err)
	}
	v := &window{in, jar}
	if status, at, _ := v.send("GET", link, nil); status != http.StatusSeeOther || at != "/" {
		in.t.Fatalf("log in: %d %s", status, at)
	}
	return v
}

// send sends a form, or asks for a page, and returns the answer without following a redirect.
func (v *window) send(method, path string, form neturl.Values, header ...string) (status int, at, text string) {
	v.in.t.Helper()
	req, err := http.NewRequestWithContext(bounded(v.in.t), method, v.in.a.ControlURL()+path, strings.NewReader(form.Encode()))
	if err != nil {
		v.in.t.Fatal(err)
	}
	if form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	client := http.Client{Transport: bubble.Transport(v.in.t), Jar: v.jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		v.in.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		v.in.t.Fatal(err)
	}
	return resp.StatusCode, resp.Header.Get("Location"), string(data)
}

var hidden = regexp.MustCompile(`<input type="hidden" name="([a-z0-9]+)" value="([^"]*)">`)

// form returns the fields of the stop page for a model, without a fallback.
func (v *window) form(model string) neturl.Values {
	v.in.t.Helper()
	_, _, text := v.send("GET", "/stop?edit=1&do=stop&stop_fallback=none&model="+model, nil)
	f := neturl.Values{"reason": {"wrong doses"}, "do": {"stop"}, "model": {model}, "stop_fallback": {"none"}, "apply": {"1"}}
	for _, m := range hidden.FindAllStringSubmatch(text, -1) {
		f.Add(m[1], m[2])
	}
	if f.Get("digest") == "" {
		v.in.t.Fatalf("there is nothing to confirm: %.500s", text)
	}
	return f
}

// TestTheConsoleObeysNobodyElse checks what a page of another site, a reader without the role, an old
// form and an ended session can do: nothing.
func TestTheConsoleObeysNobodyElse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(nil, map[string]string{"board-1": "viewer"})
		me := in.window(in.a.control.LocalLink(firstOperator, false))
		serves := func(what string) { t.Helper(); in.expect(what, 200, in.d.CallerKey, "sim-large") }

		form := me.form("sim-large")
		for _, h := range [][]string{{"Origin", "https://globex.example", "Sec-Fetch-Site", "cross-site"}, {"Origin", "null"}, {"Sec-Fetch-Site", "same-site"}} {
			if status, at, text := me.send("POST", "/stop", form, h...); status != http.StatusForbidden || at != "" {
				t.Errorf("a form of another site, %v: %d %s %.300s", h, status, at, text)
			}
		}
		serves("after forms of other sites")

		viewer := in.window(in.a.control.LocalLink("board-1", false))
		if status, at, text := viewer.send("POST", "/stop", form); status != http.StatusForbidden || at != "" {
			t.Errorf("a viewer stops a model: %d %s %.300s", status, at, text)
		}
		serves("after a viewer's form")

		other := neturl.Values{}
		maps.Copy(other, form)
		other["model"] = []string{"sim-large", "sim-small"} // more than was shown
		if status, at, text := me.send("POST", "/stop", other); at != "" || !strings.Contains(text, "has changed since its preview") {
			t.Errorf("a form for more than was shown: %d %s", status, at)
		}
		serves("after a form for more than was shown")

		for _, next := range []string{"https://globex.example/", "//globex.example", `/\globex.example`} {
			if _, at, _ := me.send("GET", in.a.control.LocalLink(firstOperator, false)+"&next="+neturl.QueryEscape(next), nil); at != "/" {
				t.Errorf("the log-in leads to %s", at)
			}
		}

		var list api.SessionList
		in.command(in.a.OperatorToken, "GET", "/sessions", "", &list)
		for _, s := range list.Sessions {
			if s.ID != "" {
				in.do("DELETE", in.a.ControlURL()+"/api/v1/sessions/"+s.ID, in.a.OperatorToken, "")
			}
		}
		if status, at, _ := me.send("GET", "/stop?model=sim-large", nil); status != http.StatusSeeOther || at != "/login?next=%2Fstop%3Fmodel%3Dsim-large" {
			t.Errorf("GET with an ended session: %d %s", status, at)
		}
		if status, _, _ := me.send("POST", "/stop?model=sim-large", form); status != http.StatusUnauthorized {
			t.Errorf("POST with an ended session: %d", status)
		}
		serves("after an ended session")

		again := in.window(in.a.control.LocalLink(firstOperator, false))
		form = again.form("sim-large")
		_, first, _ := again.send("POST", "/stop", form)
		_, second, _ := again.send("POST", "/stop", form) // a double click, or the browser's Back
		if first != "/corrections/c-1?applied=c-1" || second != first {
			t.Errorf("the same form, twice, makes %s and %s", first, second)
		}
		in.expect("after the confirmation", 503, in.d.CallerKey, "sim-large")
	})
}

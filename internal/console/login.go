package console

import (
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/internal/ops"
)

func loginRoutes() []route {
	return []route{
		{"GET /login", (*visit).login},
		{"POST /login", postLogin},
		{"POST /logout", postLogout},
		{"POST /theme", postTheme},
	}
}

const themeCookie = "andon-theme"

type loginData struct {
	Next, Name string
	Issuer     *api.Issuer
	Passkeys   *api.PasskeySettings // nil if they could not be read
	Notice     string
	Wrong      string
}

// login shows the log-in. A link in the address logs this browser in.
func (v *visit) login() error {
	d := loginData{Next: local(v.r.URL.Query().Get("next"))}
	if link := v.r.URL.Query().Get("link"); link != "" {
		return v.begin(api.LogIn{Link: link}, d)
	}
	if failure, err := v.r.Cookie("andon-login-failure"); err == nil { // The API sets it when single sign-on fails.
		d.Wrong, _ = url.QueryUnescape(failure.Value)
		http.SetCookie(v.w, &http.Cookie{Name: failure.Name, Path: "/login", MaxAge: -1})
	}
	// A browser withholds the session's cookie from a link on another site, such as an alert in a chat. It sends
	// the cookie when this page repeats the request, so an operator who is logged in need not log in again.
	if v.r.Header.Get("Sec-Fetch-Site") == "cross-site" && d.Wrong == "" && casePage.MatchString(d.Next) {
		v.w.Header().Set("Refresh", "0; url="+d.Next)
	}
	return askLogin(v, d)
}

// casePage matches the address of a case, to which alerts link.
var casePage = regexp.MustCompile(`^/triage/t-\d+$`)

func askLogin(v *visit, d loginData) error {
	if i, err := fetchPointer(v, ops.Call(ops.GetIssuer)); err == nil && i.Enabled {
		d.Issuer = i
	}
	d.Passkeys, _ = fetchPointer(v, ops.Call(ops.GetPasskeySettings)) // The other ways to log in do not depend on it.
	status := http.StatusOK
	if d.Wrong != "" {
		status = http.StatusUnauthorized
	}
	return v.write(status, "login", &page{Title: "Log in", Data: d})
}

func postLogin(v *visit) error {
	d := loginData{Next: local(v.r.PostFormValue("next")), Name: v.r.PostFormValue("name")}
	return v.begin(api.LogIn{Name: d.Name, Password: v.r.PostFormValue("password")}, d)
}

// begin opens a session, which is kept in a cookie.
func (v *visit) begin(who api.LogIn, d loginData) error {
	who.Cookie = true
	resp, err := ops.Send(ops.LogIn, who).Message.Open(v.r.Context(), v.client())
	if p := (*client.Problem)(nil); errors.As(err, &p) {
		d.Wrong = p.Error()
		return askLogin(v, d)
	} else if err != nil {
		return err
	}
	resp.Body.Close()
	v.cookies(resp)
	return v.goTo(d.Next)
}

func postLogout(v *visit) error {
	resp, err := ops.Call(ops.LogOut).Message.Open(v.r.Context(), v.client())
	if err != nil && !hasStatus(err, http.StatusUnauthorized) {
		return err
	}
	if resp != nil {
		resp.Body.Close()
		v.cookies(resp)
	}
	return v.goTo("/login")
}

// cookies passes the cookies of an answer on to the browser.
func (v *visit) cookies(resp *http.Response) {
	for _, c := range resp.Header.Values("Set-Cookie") {
		v.w.Header().Add("Set-Cookie", c)
	}
}

// local returns the address of one of the console's pages. Another site's address becomes "/".
func local(next string) string {
	u, err := url.Parse(next)
	if err != nil || u.Scheme != "" || u.Host != "" || !strings.HasPrefix(u.Path, "/") || strings.HasPrefix(next, "//") || strings.ContainsAny(next, "\\\r\n\t") {
		return "/"
	}
	return next
}

// back returns the page that a form was on.
func back(r *http.Request) string {
	u, err := url.Parse(r.Referer())
	if err != nil || u.Host != r.Host {
		return "/"
	}
	return local(u.RequestURI())
}

// postTheme keeps the choice between dark and light in a cookie, so that no page flashes.
func postTheme(v *visit) error {
	to := v.r.PostFormValue("to")
	if to != "dark" && to != "light" {
		to = ""
	}
	http.SetCookie(v.w, &http.Cookie{Name: themeCookie, Value: to, Path: "/", MaxAge: 365 * 24 * 3600, HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: v.r.TLS != nil})
	return v.goTo(back(v.r))
}

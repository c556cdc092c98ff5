package console

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"andon/api"
	"andon/api/client"
)

const themeCookie = "andon-theme"

type loginData struct {
	Next, Name string
	Issuer     *api.Issuer
	Wrong      string
}

// login shows the log-in. A link in the address logs this browser in.
func (v *visit) login() error {
	if link := v.r.URL.Query().Get("link"); link != "" {
		return v.begin(api.LogIn{Link: link}, loginData{Next: "/"})
	}
	d := loginData{Next: local(v.r.URL.Query().Get("next"))}
	if failure, err := v.r.Cookie("andon-login-failure"); err == nil { // The API sets it when single sign-on fails.
		d.Wrong, _ = url.QueryUnescape(failure.Value)
		http.SetCookie(v.w, &http.Cookie{Name: failure.Name, Path: "/login", MaxAge: -1})
	}
	return askLogin(v, d)
}

func askLogin(v *visit, d loginData) error {
	if i, err := get[*api.Issuer](v, "/oidc"); err == nil && i.Enabled {
		d.Issuer = i
	}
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
	resp, err := v.client().Send(v.r.Context(), http.MethodPost, "/session", nil, who)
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
	resp, err := v.client().Send(v.r.Context(), http.MethodDelete, "/session", nil, nil)
	if p := (*client.Problem)(nil); err != nil && !(errors.As(err, &p) && p.Status == http.StatusUnauthorized) {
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

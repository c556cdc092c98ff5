package console

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// secretField matches the names of the fields that a page must never show again.
var secretField = regexp.MustCompile(`^(password|current|repeated|token)$|_(secret|token|url)$`)

// unsentForm is what a reader wrote after their session had ended.
type unsentForm struct {
	Action string
	Values url.Values
}

// handleEndedSession leads to the login, and back afterward. It keeps what the reader has written into a form.
func (v *visit) handleEndedSession() error {
	next := v.r.URL.RequestURI()
	if v.r.Method == http.MethodGet {
		return v.goTo("/login?next=" + url.QueryEscape(next))
	}
	if !canOfferAgain(v.r) {
		return v.goTo("/login?next=" + url.QueryEscape(back(v.r)))
	}
	form := unsentForm{Action: local(next), Values: url.Values{}}
	for name, values := range v.r.PostForm {
		for _, value := range values {
			form.Values.Add(name, strings.ReplaceAll(value, "\r\n", "\n")) // Pages replace control characters.
		}
	}
	return v.write(http.StatusUnauthorized, "form-unsent", &page{Title: "Your session has ended", Data: form})
}

// canOfferAgain reports whether a page may offer to send a form again. Another site must not get its own form signed
// that way. Files and secrets are not kept.
func canOfferAgain(r *http.Request) bool {
	var origins http.CrossOriginProtection
	if origins.Check(r) != nil || r.MultipartForm != nil || r.ParseForm() != nil || len(r.PostForm) == 0 {
		return false
	}
	for name := range r.PostForm {
		if secretField.MatchString(name) {
			return false
		}
	}
	return true
}

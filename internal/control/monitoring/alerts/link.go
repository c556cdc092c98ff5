package alerts

import (
	"cmp"
	"fmt"
	"html"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/ops"
)

// When an alert is over, its endpoints get another message with the same key, so that a
// pager can close the incident it opened. Both have a link for a browser.

// keyOf returns the key of an alert, which is the same until it is over.
func keyOf(a *state.Alert, entry uint64) string {
	if about := cmp.Or(a.Key, a.Correction); about != "" {
		return a.Event + ":" + about
	}
	return fmt.Sprintf("entry:%d", entry)
}

// LinkTo returns the address of the page on which a person can act on an alert. Without a console
// it is that of the API's answer.
func (c *Service) LinkTo(a *state.Alert, entry uint64) string {
	at := ops.GetEntry.Spec.URL(strconv.FormatUint(entry, 10))
	switch page := c.Cfg.Pages != nil; {
	case a.Correction != "" && !page:
		at = ops.GetCorrection.Spec.URL(a.Correction)
	case !page:
	case a.Event == alertevent.Hold:
		at = "/holds?hold=" + url.QueryEscape(a.Key)
	case a.Correction != "":
		at = "/corrections/" + a.Correction
	case a.Event == alertevent.Actuator:
		at = "/actuators"
	case a.Event == alertevent.Page && a.About != "":
		at = "/triage/" + a.About
	case a.Event == alertevent.Page, a.Event == alertevent.Detector, strings.HasPrefix(a.Key, "m-"):
		at = "/triage"
	case a.Event == alertevent.Failover:
		at = "/models/" + url.PathEscape(a.Key)
	case a.Event == alertevent.Glass:
		at = "/reviews"
	case a.Event == alertevent.Gateway:
		at = "/gateways"
	default:
		at = pageOf(cmp.Or(a.About, a.Key))
	}
	return c.Base() + at
}

// Page returns the address of the console's page about an incident or a correction; "" if there is no
// console.
func (c *Service) Page(id string) string {
	if c.Cfg.Pages == nil {
		return ""
	}
	return c.Base() + pageOf(id)
}

// pageOf returns the console's page for the first id in a text such as "task i-1 k-1"; the
// overview if there is none.
func pageOf(about string) string {
	pages := map[string]string{"t": "/triage/", "i": "/incidents/", "a": "/approvals/", "d": "/decisions/", "f": "/filings/", "dr": "/drills/", "rs": "/restorations/", "c": "/corrections/"}
	ofReview := false
	for id := range strings.FieldsSeq(about) {
		ofReview = ofReview || id == afteraction.ItemReview || id == afteraction.ItemAction || id == afteraction.ItemDisclosure
		kind, number, _ := strings.Cut(id, "-")
		switch _, err := strconv.ParseUint(number, 10, 64); {
		case err != nil:
		case ofReview:
			return "/after-actions/" + id
		case kind == "v":
			return "/reviews"
		case pages[kind] != "":
			return pages[kind] + id
		}
	}
	return "/"
}

// Base returns the address of the API: the configured one, or else the one it listens on,
// with the machine's name if it listens on all addresses.
func (c *Service) Base() string {
	if c.Cfg.URL != "" {
		return c.Cfg.URL
	}
	host, port, err := net.SplitHostPort(c.Addr())
	if err != nil {
		return "" // it does not listen itself
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		if host, err = os.Hostname(); err != nil {
			host = "localhost"
		}
	}
	scheme := "http://"
	if c.Cfg.TLS != nil {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(host, port)
}

// Browsed answers a browser that opens a link without a session: it redirects to the log-in
// at the identity provider, which leads back, or shows the commands that print the same.
func (c *Service) Browsed(w http.ResponseWriter, r *http.Request) bool {
	if r.Method != http.MethodGet || !strings.Contains(r.Header.Get("Accept"), "text/html") || r.Header.Get("Authorization") != "" {
		return false
	}
	if c.operators.Logins.Issuer != nil && operators.LocalPath(r.URL.RequestURI()) {
		w.Header().Set("Location", ops.Call(ops.BeginLogIn).With("next", r.URL.RequestURI()).Message.URL())
		w.WriteHeader(http.StatusFound)
		return true
	}
	show := "andon status"
	id, isCorrection := strings.CutPrefix(r.URL.Path, ops.GetCorrection.Spec.URL(""))
	if isCorrection && !strings.Contains(id, "/") {
		show = "andon corrections " + id
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	w.WriteHeader(http.StatusUnauthorized)
	fmt.Fprintf(w, "<!doctype html><meta charset=\"utf-8\"><title>Andon</title><p>To see this page's content, log in on the command line:</p><pre>andon auth login\n%s</pre>\n", html.EscapeString(show))
	return true
}

package gateway

import (
	"net/http"
	"slices"
	"strings"

	"andon/internal/gateway/refusal"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
)

// serveCORS sets the CORS headers of the response to a request from a web page, before any other step can answer. It
// reports whether the request was a preflight that it has answered. Pages never get to send the browser's cookies.
func (g *Gateway) serveCORS(w http.ResponseWriter, r *http.Request) (answered bool) {
	allowed := g.allowedOrigin(r.Header.Get("Origin"))
	if allowed == "" {
		return false
	}
	h := w.Header()
	h.Set("Access-Control-Allow-Origin", allowed)
	if allowed != settings.AnyOrigin {
		h.Set("Vary", "Origin")
	}
	if !isPreflight(r) {
		h.Set("Access-Control-Expose-Headers", "*")
		// The page is allowed here, so the provider must not judge it again. Anthropic and Ollama refuse unknown pages.
		delete(r.Header, "Origin")
		return false
	}
	// The requested headers are repeated, because "*" does not cover Authorization.
	h["Access-Control-Allow-Headers"] = r.Header["Access-Control-Request-Headers"]
	h["Access-Control-Allow-Methods"] = r.Header["Access-Control-Request-Method"]
	h.Set("Access-Control-Max-Age", "7200")
	w.WriteHeader(http.StatusNoContent)
	return true
}

// allowedOrigin returns the value of Access-Control-Allow-Origin for a page, or "" if the page is not allowed.
func (g *Gateway) allowedOrigin(origin string) string {
	origins := g.cfg.CORS.Origins
	// In the other modes, a page would get the access of the network in which the browser runs.
	needsKey := g.cfg.Identity.Mode == "keys"
	if slices.Contains(origins, settings.AnyOrigin) || needsKey && slices.Contains(origins, settings.AutoOrigins) {
		return settings.AnyOrigin
	}
	if origin != settings.AutoOrigins && slices.ContainsFunc(origins, func(o string) bool { return strings.EqualFold(o, origin) }) {
		return origin
	}
	return ""
}

func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header["Origin"] != nil && r.Header["Access-Control-Request-Method"] != nil
}

// refusePreflight returns the error for a preflight that serveCORS has not answered.
func refusePreflight(r *http.Request) *wire.Problem {
	return &wire.Problem{Status: http.StatusForbidden, Code: "origin_not_allowed", Title: "Origin not allowed",
		Detail: "Web pages from " + refusal.Printable(r.Header.Get("Origin")) + " are not allowed to call this gateway. The gateway's operator can allow them in gateway.cors.origins."}
}

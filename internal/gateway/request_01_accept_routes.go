package gateway

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// Requests with a wrong path or model name get an answer that says what to use instead.

// mostPrefixes is how many leading segments of a path may be a mistake in the client's base
// URL.
const mostPrefixes = 5

// maxExplainedParameters is how many parameters of a refused query are searched for the cause.
const maxExplainedParameters = 32

// unknownRoute refuses a path that is not served. If the path is served without its first
// segments, or with a version in front, the client's base URL is wrong, and the answer states
// the right one.
func (x *exchange) unknownRoute(path string, header func(string) string) *wire.Problem {
	r := x.r
	if p := x.explainRefusedQuery(path, header); p != nil {
		return p
	}
	if why := wires.WhyUnserved(path); why != "" {
		return &wire.Problem{Status: http.StatusNotFound, Code: "route_not_served", Title: "Route not served",
			Detail: "This gateway does not serve " + refusal.Printable(r.Method+" "+path) + ", because " + why + "."}
	}
	p := &wire.Problem{Status: http.StatusNotFound, Code: "unknown_route", Title: "Unknown route",
		Detail: "This gateway does not serve " + refusal.Printable(r.Method+" "+path) + ", because only known paths are served. " +
			"Compare the method and the path with the provider's documentation. If the route is new, ask the gateway's " +
			"operator to upgrade Andon."}
	for i, at := 0, 0; i < mostPrefixes; i++ {
		for _, version := range [...]string{"", "/v1", "/v1beta"} {
			meant := version + path[at:]
			w, rt, ok := wires.Match(r.Method, meant, r.URL.RawQuery, header)
			if !ok || meant == "/" {
				continue
			}
			base := x.scheme() + "://" + r.Host
			if w.Traits().VersionInBase && !rt.Deployed && strings.HasPrefix(meant, "/v1/") {
				base += "/v1" // for these clients the version is part of the base URL
			}
			x.wr = w
			p.Detail = "This gateway does not serve " + refusal.Printable(r.Method+" "+path) + ". To reach " + refusal.Printable(meant) +
				", set the client's base URL to " + refusal.Printable(base) + " instead."
			return p
		}
		next := strings.IndexByte(path[min(at+1, len(path)):], '/')
		if next < 0 {
			break
		}
		at += 1 + next
	}
	return p
}

// explainRefusedQuery returns the error for a route that is served without its query, or nil for any other request.
func (x *exchange) explainRefusedQuery(path string, header func(string) string) *wire.Problem {
	r := x.r
	isServed := func(query string) bool {
		_, _, ok := wires.Match(r.Method, path, query, header)
		return ok && !strings.Contains(query, " ")
	}
	if path == "/" || !isServed("") {
		return nil
	}
	refused := "this query string"
	parameters := strings.SplitN(r.URL.RawQuery, "&", maxExplainedParameters+1)
	for _, parameter := range parameters[:min(len(parameters), maxExplainedParameters)] {
		if !isServed(parameter) {
			name, _, _ := strings.Cut(parameter, "=") // The value may be a secret.
			refused = "the query parameter " + strconv.Quote(refusal.Printable(name))
			break
		}
	}
	p := &wire.Problem{Status: http.StatusNotFound, Code: "unknown_route", Title: "Unsupported query parameter",
		Detail: "This gateway serves " + refusal.Printable(r.Method+" "+path) + ", but does not accept " + refused +
			" as it was sent, because the gateway cannot tell how that changes the request. Remove it from the URL."}
	if wires.WhyUnserved(path) != "" { // Clients know this code for all refusals below such a path.
		p.Code = "route_not_served"
	}
	return p
}

// scheme returns the scheme of the address that the caller used.
func (x *exchange) scheme() string {
	if x.r.TLS != nil || strings.EqualFold(x.r.Header.Get("X-Forwarded-Proto"), "https") && x.g.proxies.HaveSent(x.r) {
		return "https"
	}
	return "http"
}

// missingServer refuses a route that no upstream has; it returns nil for any other route.
func (x *exchange) missingServer() *wire.Problem {
	if x.rt.Servers == 0 || slices.ContainsFunc(x.catalog.Hosted, x.reaches) {
		return nil
	}
	return &wire.Problem{Status: http.StatusNotFound, Code: "unknown_route", Title: "Unknown route",
		Detail: "This gateway does not serve " + refusal.Printable(x.r.Method+" "+x.r.URL.Path) +
			", because none of its model servers has that route" + x.serverAdvice()}
}

// servesOllamaRoot reports whether the path "/" is Ollama's route. Browsers and health checks ask for it too, so an
// upstream that only may be Ollama counts only for Ollama's own clients.
func (x *exchange) servesOllamaRoot() bool {
	isOllamaClient := strings.HasPrefix(x.r.UserAgent(), wire.Ollama)
	return slices.ContainsFunc(x.catalog.Hosted, func(m *catalog.Model) bool {
		return m.Servers() == wire.OnOllama || isOllamaClient && x.reaches(m)
	})
}

func (x *exchange) serverAdvice() string {
	return ". Ask the gateway's operator for an upstream with the setting server: " + strings.Join(x.rt.Servers.Names(), " or ") + "."
}

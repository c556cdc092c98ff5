package gateway

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"andon/internal/gateway/extproc"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/upstream"
	"andon/internal/gateway/warning"
	"andon/internal/wire"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
)

// envoyEndpoint answers Envoy's ext_proc filter. Envoy chooses the provider and adds its credentials, so the
// settings of an upstream do not apply, except for Vertex AI's project and location.
type envoyEndpoint struct {
	listener net.Listener // nil: gateway.ext_proc is off
	server   *extproc.Server
	warning  warning.Recent // about the settings of the filter
}

// listenForEnvoy opens the address gateway.ext_proc.listen, if there is one.
func (g *Gateway) listenForEnvoy(ctx context.Context) (err error) {
	if g.cfg.ExtProc.Listen == "" {
		return nil
	}
	if g.envoy.listener, err = g.cfg.Network.Listen(ctx, g.cfg.ExtProc.Listen); err != nil {
		return fmt.Errorf("cannot start the gateway's listener for Envoy: %w", err)
	}
	return nil
}

// startEnvoyServer serves that address until Stop.
func (g *Gateway) startEnvoyServer(ctx context.Context) {
	e := &g.envoy
	if e.listener == nil {
		return
	}
	e.server = extproc.NewServer(extproc.Config{Serve: g.serveEnvoy, PrivateHeaders: g.findPrivateHeaders,
		MaxBody: int(g.cfg.MaxBody), TLS: g.cfg.ExtProcTLS, Log: g.log})
	g.servers = append(g.servers, e.server)
	g.keep(ctx, "listener for Envoy", func() { g.serve(e.server, e.listener) })
}

// ExtProcAddr is the address of the listener for Envoy, once started. It is empty if there is none.
func (g *Gateway) ExtProcAddr() string {
	if g.envoy.listener == nil {
		return ""
	}
	return g.envoy.listener.Addr().String()
}

// serveEnvoy serves one request that Envoy asks about.
func (g *Gateway) serveEnvoy(s *extproc.Stream, r *http.Request) {
	g.agent.NoteEnvoyMode(s.Observes())
	defer func() {
		if wrong := s.Misconfigured(); wrong != nil {
			g.warn(&g.envoy.warning, r, func() string { return wrongFilter + wrong.Error() })
		}
	}()
	switch {
	case s.Observes() && !g.cfg.Observes(): // The records would show refusals that never happened.
		g.warn(&g.envoy.warning, r, func() string {
			return "Envoy is in observability mode, so its requests are neither checked nor recorded. Remove observability_mode from its filter, or set gateway.mode: observe"
		})
	case s.Misconfigured() != nil:
		if !s.Observes() {
			g.refuseFilter(s, r)
		}
	case r.Header["Origin"] == nil || g.cfg.Observes() || !g.serveCORS(s, r):
		g.handle(s, r, s, nil)
	}
}

const wrongFilter = "Envoy's ext_proc filter is configured wrongly for Andon, because "

// refuseFilter refuses a request from a filter with which the gateway could not enforce corrections.
func (g *Gateway) refuseFilter(s *extproc.Stream, r *http.Request) {
	x := g.beginExchange(s, r, s.Capabilities())
	defer x.end()
	x.wr = wires.Guess(r.URL.EscapedPath(), r.Header.Get)
	x.fail(x.filterProblem())
}

// filterProblem returns the error for a request that has shown a mistake in Envoy's filter, or nil.
func (x *exchange) filterProblem() *wire.Problem {
	s, ok := x.w.(*extproc.Stream)
	if !ok || s.Misconfigured() == nil {
		return nil
	}
	return &wire.Problem{Status: http.StatusInternalServerError, Code: "envoy_misconfigured", Title: "Envoy misconfigured",
		Detail: wrongFilter + s.Misconfigured().Error() + "."}
}

// findPrivateHeaders returns the headers of a request that Envoy must not send to the provider: the caller's Andon
// key and identity, its choice of an account, and those that would keep the gateway from reading the response.
func (g *Gateway) findPrivateHeaders(r *http.Request) (names []string) {
	issuesKeys := g.cfg.Identity.Mode == "keys"
	var secrets []string
	if issuesKeys {
		secrets = identity.ListKeys(r)
	}
	hasSecret := func(value string) bool {
		return slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(value, secret) })
	}
	for name, values := range r.Header {
		describesBody := name == "Content-Length" || name == "Content-Encoding"
		if upstream.IsNeverForwarded(name) && !describesBody && (issuesKeys || !wires.IsKeyHeader(name)) ||
			g.accountBehindEnvoy().Withholds(name) || name == g.countryHeader || g.identityHeaders.IsPrivate(name) || slices.ContainsFunc(values, hasSecret) {
			names = append(names, name)
		}
	}
	return names
}

// isBehindEnvoy reports whether Envoy carries the request to the provider.
func (x *exchange) isBehindEnvoy() bool {
	_, is := x.w.(*extproc.Stream)
	return is
}

// newOutboundForEnvoy returns the caller's request with only the changes that its corrections and its model require.
func (x *exchange) newOutboundForEnvoy(c *call, body []byte) *upstream.Outbound {
	req, url := upstream.NewOutbound(), x.r.URL
	name := x.providersName(c) // empty: the request has it already
	if x.env.Model == name {
		name = ""
	}
	req.Method, req.Body = x.r.Method, body
	path := x.rt.Path(url.EscapedPath(), name)
	if from := c.model.Endpoint; x.wr.Name() == wires.Vertex && from.Project != "" && !x.g.cfg.Observes() {
		path = vertex.Path(x.rt, url.EscapedPath(), from.Project, from.Location, name)
	}
	req.Path = append(req.Path, path...)
	if url.RawQuery != "" {
		req.Query = x.rt.Query(x.g.accountBehindEnvoy().CleanQuery(&x.rt, url.RawQuery), name)
	}
	if x.secret != "" { // Otherwise a key in the query is the provider's.
		req.Query = wires.WithoutKey(req.Query, x.secret)
	}
	if x.r.Header["Content-Type"] == nil && len(body) > 0 && x.rt.Body != wire.BodyAny {
		req.AddHeader("Content-Type", "application/json")
	}
	return req
}

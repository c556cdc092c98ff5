package gateway

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/acknowledge"
	"andon/internal/gateway/extproc"
	"andon/internal/gateway/front"
	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/probing"
	"andon/internal/gateway/ratings"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/hook"
	"andon/internal/wire/route"
	"andon/internal/wire/wires"
	"andon/order"
)

// ServeHTTP serves the callers' listener: the APIs of all providers, below one root. Nothing in
// it waits for the control plane, a database or the bus, except on acknowledge.Path.
func (g *Gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/readyz" {
		g.serveReadiness(w, r)
		return
	}
	if probing.Asked(r) {
		g.probes.ServeHTTP(w, r)
		return
	}
	if r.URL.Path == guardrail.Path {
		g.serveGuardrail(w, r)
		return
	}
	if r.Header["Origin"] != nil && g.serveCORS(w, r) {
		return
	}
	r = collapseSlashes(r)
	if strings.HasPrefix(r.URL.Path, hook.PathPrefix) {
		g.serveHookAtPath(w, r)
		return
	}
	g.handle(w, r, upstream.HTTP{}, nil)
}

// serveHookAtPath is not inlined, because its variables would stay on the stack of every waiting stream.
//
//go:noinline
func (g *Gateway) serveHookAtPath(w http.ResponseWriter, r *http.Request) {
	g.serveHook(w, r, hook.Find(r.URL.Path), nil)
}

// handle serves a call, and reaches its provider through transport. probe is nil, except in the sandbox
// of a probe and for an evaluation.
func (g *Gateway) handle(w http.ResponseWriter, r *http.Request, transport upstream.Transport, probe *order.Probe) {
	x := g.beginExchange(w, collapseSlashes(r), transport.Capabilities())
	x.probe, x.provider.transport = probe, transport
	defer x.end()
	if p := x.serve(x.call); p != nil {
		x.fail(p)
	}
	x.early.abortAfterError()
}

// beginExchange starts a call at an endpoint with these capabilities. The caller must defer its method end.
func (g *Gateway) beginExchange(w http.ResponseWriter, r *http.Request, can upstream.Capabilities) *exchange {
	x := exchanges.Get().(*exchange)
	x.g, x.w, x.r, x.catalog = g, w, r, g.catalog()
	x.id = g.boot + strconv.FormatUint(g.requests.Add(1), 36)
	w.Header()["Andon-Request-Id"] = []string{x.id}
	can.Reroute = can.Reroute && !g.cfg.Observes()
	x.call = &call{id: x.id, began: time.Now(), can: can}
	x.beginTrace(x.call)
	return x
}

// end finishes the call, also after a panic.
func (x *exchange) end() {
	g, c := x.g, x.call
	x.early.stopKeepAlives()
	if p := recover(); p != nil {
		// The exchange is not reused: after a panic its state is unknown.
		abort := x.gaveUp(c, p)
		g.live.remove(c)
		g.guard.Do("end of a request", x.finish)
		x.claim.Release()
		if abort != nil {
			panic(abort)
		}
		return
	}
	g.live.remove(c)
	x.finish()
	if s := x.signals.sample; s != nil {
		s.End()
	}
	x.signals.endShadowChecks()
	x.claim.Release()
	x.free()
}

// collapseSlashes returns the request with each run of slashes in its path replaced by one, so that the
// path that is decided on is the path that is sent.
func collapseSlashes(r *http.Request) *http.Request {
	if !strings.Contains(r.URL.Path, "//") {
		return r
	}
	path := route.Clean(r.URL.EscapedPath())
	plain, err := url.PathUnescape(path)
	if err != nil {
		return r
	}
	c, u := *r, *r.URL
	u.Path, u.RawPath = plain, path
	c.URL = &u
	return &c
}

// serve prepares the request and runs it. The caller still has to be sent a problem that it returns.
func (x *exchange) serve(c *call) *wire.Problem {
	p := x.prepare(c)
	if c.asked != nil && x.blocked == nil {
		x.run(c, c.asked)
	}
	return p
}

// prepare reads the request, and identifies its caller and its model. It sets c.asked, answers the request, or
// returns a problem. It has returned before a stream waits, so that its large
// stack frame does not add to the memory of each stream.
func (x *exchange) prepare(c *call) *wire.Problem {
	g, r := x.g, x.r
	path := r.URL.EscapedPath()
	header := func(name string) string { return r.Header.Get(name) }
	rl := g.findServing()
	if rl != nil {
		x.w.Header()["Andon-Revision"] = rl.Header
	}
	if isPreflight(r) {
		x.wr = wires.Guess(path, header)
		return refusePreflight(r)
	}
	if r.RemoteAddr == front.UnknownAddress && x.probe == nil {
		x.wr = wires.Guess(path, header)
		return missingProxyHeader()
	}
	if path == acknowledge.Path {
		return x.serveAcknowledgements(c, rl)
	}
	if path == ratings.Path {
		return x.serveRatings(c, rl)
	}
	unserved := x.findRoute(path, header)
	if unserved != nil && !g.cfg.Observes() {
		return unserved
	}
	if rl == nil {
		return x.g.noPolicy()
	}
	now, _ := g.clock.Span()
	var p *wire.Problem
	if x.probe != nil {
		c.caller = x.probeCaller()
	} else if c.caller, p = g.identify(r, rl, now, &x.secret); p != nil {
		x.noteRefusedSender(c, rl, p)
		return p
	}
	if p = g.identityHeaders.CheckUserNames(r.Header); p != nil {
		return p
	}
	x.claim = g.openClaim(r, c.caller)
	if s, ok := x.w.(*extproc.Stream); ok {
		s.DrawOn(&x.claim)
	}
	c.wire, c.route, c.userAgent = x.wr, x.rt, first(r.Header["User-Agent"])
	c.client = *http.NewResponseController(x.w)
	if p = x.upgrade(c); p != nil {
		return p
	}
	if (x.rt.Op == wire.OpListModels || x.rt.Op == wire.OpGetModel) && !(g.cfg.Observes() && x.isBehindEnvoy()) {
		return x.list(c, rl)
	}
	m, p := x.receive(c, unserved)
	if x.blocked != nil {
		x.refuseUnread(c)
		return nil
	}
	g.describe(&c.req, x, c.caller)
	if p == nil {
		x.sessions.identifySession(c)
		x.sessions.noteRequestModel(c)
		x.noteProxyUse(c)
	}
	x.sessions.noteSessions(c, m)
	x.sayUnknownUses()
	if p == nil {
		m.Prompts.Note(x.rt.API, x.body, x.env.System, c.req.Org, c.req.Users...)
		x.samplePrompt(c, m)
		p = x.job.begins(c, m)
	}
	if g.cfg.Observes() {
		x.env.Tally = wire.Fix{} // The stream would get an event that the caller has not asked for.
		if p != nil {
			if m = x.passThrough(c, p); m != nil {
				p = nil
			}
		}
	}
	if p != nil {
		if why := x.shutOut(c, rl); why != nil && (p.Code != codeOverloaded || !effect.MayDependOnBody(why.refused[0])) {
			x.refuse(c, why)
			return nil
		}
		x.noteUnlistedModel(p)
		return p
	}
	c.asked = m
	return nil
}

// findRoute sets the request's API and route. If the gateway does not serve the route, it returns the error for
// that. In observe mode, such a route takes any body and has no name.
func (x *exchange) findRoute(path string, header func(string) string) (p *wire.Problem) {
	var ok bool
	if x.wr, x.rt, ok = wires.Match(x.r.Method, path, x.r.URL.RawQuery, header); !ok || strings.Contains(x.r.URL.RawQuery, " ") ||
		path == "/" && !x.servesOllamaRoot() {
		x.wr, x.rt = wires.Guess(path, header), wire.Route{}
		p = x.unknownRoute(path, header)
	} else {
		p = x.missingServer()
	}
	if p != nil && x.g.cfg.Observes() {
		x.rt = wire.Route{Op: wire.OpAccount, Body: wire.BodyAny}
	}
	return p
}

func (g *Gateway) noPolicy() *wire.Problem {
	if g.agent.IsRevoked() {
		return &wire.Problem{Status: gatewayRevoked.status, Code: gatewayRevoked.code, Title: "Gateway revoked", Detail: gatewayRevoked.detail, Retry: true}
	}
	return &wire.Problem{Status: http.StatusServiceUnavailable, Code: "andon_no_order", Title: "Not ready",
		Detail: "This gateway is not ready, because it has not received its access policy yet. Send the request again shortly.", Retry: true}
}

// shutOut returns the access corrections that refuse the caller whichever model it names; nil if
// there are none. It is asked before other errors of a request are reported: otherwise a blocked
// caller would look for a mistake in its settings, since many clients try other models after a
// refusal, which may not be served here.
func (x *exchange) shutOut(c *call, rl *ruleset.Ruleset) *reason {
	now, _ := x.g.clock.Span()
	q := c.req
	var out []*correction.Rule // that refuse on every model so far
	some := false
	for _, m := range x.catalog.Models {
		if !x.reaches(m) {
			continue
		}
		m.Describe(&q)
		rl.Policy.Decide(&q, now, &x.verdict)
		if !some {
			some = true
			for _, r := range x.verdict.Refused {
				if r.Correction.Kind == correction.Access {
					out = append(out, r)
				}
			}
		} else {
			out = slices.DeleteFunc(out, func(r *correction.Rule) bool { return !slices.Contains(x.verdict.Refused, r) })
		}
		if len(out) == 0 {
			return nil
		}
	}
	if len(out) == 0 {
		return nil
	}
	return &reason{ruleset: rl, refused: out, alone: true}
}

// missingProxyHeader refuses a request whose caller's address a load balancer should have given.
func missingProxyHeader() *wire.Problem {
	return &wire.Problem{Status: http.StatusBadRequest, Code: "proxy_header_missing", Title: "PROXY header missing",
		Detail: "This connection came from a network in gateway.proxy_protocol, but no PROXY header named a TCP client. " +
			"Enable the PROXY protocol on the load balancer, or remove its network from that setting."}
}

// gaveUp ends a request whose handler has panicked with p, and closes the connection to the
// provider. A caller that has received nothing yet gets an error. Otherwise the caller's
// connection has to be broken off: then gaveUp returns what to panic with.
func (x *exchange) gaveUp(c *call, p any) (abort any) {
	if p == http.ErrAbortHandler {
		return p
	}
	x.g.guard.Caught("request", p)
	c.state.CompareAndSwap(running, done)
	if conn := c.conn.Load(); conn != nil {
		conn.Close()
	}
	if x.outcome.hasResponded() {
		return http.ErrAbortHandler
	}
	if x.g.guard.Do("error answer", func() {
		if x.wr == nil {
			x.wr = wires.Guess(x.r.URL.EscapedPath(), x.r.Header.Get)
		}
		x.fail(&wire.Problem{Status: http.StatusInternalServerError, Code: "internal_error", Title: "Internal error",
			Detail: "The gateway could not serve this request because of an internal error. Give the request ID to the gateway's operator, who can find the cause in the log."})
	}) != nil {
		return http.ErrAbortHandler
	}
	return nil
}

package gateway

import (
	"io"
	"net/http"
	"strings"

	"andon/internal/domain/record"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// In observe mode, a request that the configuration does not cover is recorded for the gateway's report, and goes to
// the upstream gateway.passthrough.

// unknownRequest says what the gateway does not know about a request.
type unknownRequest struct {
	code string // record.UnknownModel, record.UnknownRoute or record.Unreadable
	name string // of the model or the route
}

// isUnread reports whether neither the request nor its response is parsed. u may be nil.
func (u *unknownRequest) isUnread() bool { return u != nil && u.code != record.UnknownModel }

// noteUnknown marks the request for the report, and returns the name under which it is recorded.
func (x *exchange) noteUnknown(code, name string) string {
	names := &x.g.unknownRoutes
	if code == record.UnknownModel {
		names = &x.g.unknownModels
	}
	x.unknown = &unknownRequest{code, names.Admit(strings.Clone(refusal.Printable(name)))}
	return x.unknown.name
}

// passThrough returns the model that takes a request which an enforcing gateway would answer with p. It returns
// nil if the request is refused all the same.
func (x *exchange) passThrough(c *call, p *wire.Problem) *catalog.Model {
	name, needsAccount := "", false
	switch known := x.findModel(x.env.Model); {
	case p.Status == http.StatusRequestEntityTooLarge && p.Code == tooLarge("").Code, p.Code == brokenBody().Code, p.Code == signedRequest().Code,
		p.Code == codeOverloaded:
		return nil
	case x.rt.API == "", p.Code == "account_route":
		needsAccount = true
		x.noteUnknown(record.UnknownRoute, x.r.Method+" "+x.r.URL.EscapedPath())
	case p.Code == "model_not_found" && x.env.Model != "" && (known == nil || !x.reaches(known)):
		name = x.noteUnknown(record.UnknownModel, x.env.Model)
	default:
		needsAccount = x.rt.ID != "" || x.rt.Upgrade || !substitutes(x.rt) && x.rt.Op != wire.OpEmbed
		x.unknown = &unknownRequest{record.Unreadable, "(unreadable)"}
	}
	to := x.catalog.Endpoints[x.g.cfg.Passthrough]
	if x.isBehindEnvoy() { // Envoy chooses the provider, and decides who may use its account.
		to = catalog.NoUpstream
	} else if to == nil || needsAccount && !to.PassesAccount {
		if to != nil && p.Code == "unknown_route" {
			p.Detail = "This gateway does not know " + refusal.Printable(x.r.Method+" "+x.r.URL.EscapedPath()) + ", which may go to the provider's account. " + accountAdvice
		}
		return nil
	}
	m := x.catalog.NewUnconfigured(name, to)
	c.others, x.job = nil, jobStage{x: x}
	if w := wires.ByName(to.Wire); w != nil && x.rt.API == "" {
		x.wr, c.wire = w, w // It decides how the provider's key is sent.
	}
	if !m.Serves(x.wr.Name()) || !to.IsIn(x.callersLocation()) {
		return nil
	}
	if m.UpstreamModel = strings.Clone(x.env.Model); x.unknown.isUnread() {
		x.env.Reset()
		m.UpstreamModel, m.IsAccount, x.rt.Body, x.rt.Servers = "", true, wire.BodyAny, 0
		if p.Code != "content_type" { // Only then has the body not been read yet.
			return m
		}
		if failed := x.read(); failed != nil {
			*p = *failed
			return nil
		}
	}
	return m
}

// relayUnread passes on each part of a response as soon as it arrives. It returns what forward returns.
func (x *exchange) relayUnread(c *call, conn upstream.Body, resp *http.Response) bool {
	defer conn.Close()
	x.sendHead(c, resp, resp.ContentLength)
	x.grow(bufferSize)
	for buf := x.buf[:cap(x.buf)]; ; {
		n, err := conn.Read(buf)
		x.deadline(c)
		if _, err := x.w.Write(buf[:n]); err != nil || c.client.Flush() != nil {
			c.depart()
		}
		switch {
		case err == io.EOF && c.state.CompareAndSwap(running, done):
			x.outcome.end(resultOK)
			return true
		case err != nil || c.state.Load() != running:
			(&plainAnswer{x: x, c: c}).broken()
			panic(http.ErrAbortHandler)
		}
	}
}

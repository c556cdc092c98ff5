package gateway

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
)

var contentJSON = []string{"application/json"}

// newOutbound returns the request to the provider. The caller has to free it.
func (x *exchange) newOutbound(c *call, body []byte) *upstream.Outbound {
	m, r := c.model, x.r
	req := upstream.NewOutbound()
	req.Host, req.Method, req.Body, req.Upgrade = m.Endpoint.Host, r.Method, body, x.rt.Upgrade
	req.Credentials = m.Endpoint.Credentials
	account := &m.Endpoint.AccountRules
	name := x.providersName(c) // empty: the request has it already
	if x.env.Model == name {
		name = ""
	}
	if path := r.URL.EscapedPath(); x.rt.Servers != 0 {
		req.Path = m.Endpoint.Host.AppendServerPath(req.Path, path, m.Servers())
	} else if x.wr.Name() == wires.Vertex && m.Endpoint.Project != "" {
		req.Path = m.Endpoint.Host.AppendPath(req.Path, vertex.Path(x.rt, path, m.Endpoint.Project, m.Endpoint.Location, name))
	} else {
		req.Path = m.Endpoint.Host.AppendPath(req.Path, x.rt.Path(path, name))
	}
	if q := r.URL.RawQuery; q != "" {
		req.Query = m.Endpoint.Host.Query(r.URL.Path, x.rt.Query(account.CleanQuery(&x.rt, wires.WithoutKey(q, x.secret)), name))
	}
	named, own := r.Header["Connection"], m.SendsCredentials()
	rules := upstream.HeaderRules{Pass: m.Endpoint.PassHeaders, Drop: m.Endpoint.DropHeaders}
	x.trace.addHeaders(req, rules)
	for k, vs := range r.Header {
		if x.trace.replacesHeader(k) || account.Withholds(k) {
			continue
		}
		if !rules.Forwards(k) || k == x.g.countryHeader || x.g.identityHeaders.IsPrivate(k) ||
			own && (slices.Contains(wires.AccountHeaders[:], k) || wires.IsSigningHeader(k) || k == m.Endpoint.KeyHeader) || len(named) > 0 && upstream.IsHopByHop(named, k) {
			continue
		}
		for _, v := range vs {
			if x.secret == "" || !strings.Contains(v, x.secret) { // some clients send the key in two headers
				req.AddHeader(k, v)
			}
		}
	}
	account.AddHeaders(req, x.wr, &x.rt)
	if r.Header["Content-Type"] == nil && len(body) > 0 && x.rt.Body != wire.BodyAny {
		req.AddHeader("Content-Type", "application/json")
	}
	if m.Endpoint.Key != "" {
		m.Endpoint.AddKey(req, x.wr, r.URL.Path)
	} else if !own && x.g.cfg.Identity.Mode != "keys" {
		req.AddCallerKeys(r)
	}
	return req
}

// copyHead copies the head of the provider's answer to the caller, without what concerns only
// the provider's connection or address; n is the length of the body, -1 if it is not known.
func (x *exchange) copyHead(c *call, resp *http.Response, n int64) {
	x.beginResponse(resp.StatusCode)
	h := x.w.Header()
	named := resp.Header["Connection"]
	for k, vs := range resp.Header {
		switch k {
		case "Connection", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "Content-Length":
			continue
		}
		routes := !x.isBehindEnvoy() // Otherwise Envoy decides where callers may be sent, and may have added the header.
		if strings.HasPrefix(k, "Andon-") || routes && upstream.LeadsElsewhere(k) || len(named) > 0 && upstream.IsHopByHop(named, k) {
			continue
		}
		if is, absolute := upstream.HoldsAddress(k); is && routes {
			if at, ok := x.localAddress(c.model.Endpoint.Host, vs[0], absolute); ok && len(vs) == 1 {
				if wires.IsUploadHeader(k) {
					at = x.addUploadToken(c, at)
				}
				h[k] = []string{at}
			}
			continue
		}
		if k == "Vary" && h[k] != nil { // set by serveCORS
			vs = append(h[k], vs...)
		}
		h[k] = vs
	}
	x.limits.rateHeaders(h)
	if h["Content-Type"] == nil {
		h["Content-Type"] = nil // keeps net/http from guessing one
	}
	if n >= 0 {
		h["Content-Length"] = []string{strconv.FormatInt(n, 10)}
	}
	if resp.StatusCode != http.StatusOK {
		x.w.WriteHeader(resp.StatusCode)
	}
}

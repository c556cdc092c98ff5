package gateway

import (
	"slices"
	"strings"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
)

// newOutbound returns the request to the provider. The caller has to free it.
func (x *exchange) newOutbound(c *call, body []byte) *upstream.Outbound {
	m, r, moved := c.model, x.r, x.provider.claude
	req := upstream.NewOutbound()
	req.Host, req.Method, req.Body, req.Upgrade = m.Endpoint.Host, r.Method, body, x.rt.Upgrade
	req.Credentials = m.Endpoint.Credentials
	if moved.isConverted() {
		req.Path = m.Endpoint.Host.AppendPath(req.Path, moved.address.Path)
	} else {
		x.setAddress(c, req)
	}
	x.addCallersHeaders(m, req)
	if moved != nil && moved.isRewritten {
		moved.options.AddHeaders(moved.to.Seller, req.AddHeader)
	}
	api, route := x.findOutgoingRoute()
	m.Endpoint.AccountRules.AddHeaders(req, api, route)
	if r.Header["Content-Type"] == nil && len(body) > 0 && x.rt.Body != wire.BodyAny {
		req.AddHeader("Content-Type", "application/json")
	}
	if m.Endpoint.HasKey() {
		x.provider.key = m.Endpoint.ChooseKey(x.provider.otherKey)
		m.Endpoint.AddKey(req, x.provider.key, api, r.URL.Path)
	} else if !x.ownKey(c) {
		req.AddCallerKeys(r)
	}
	return req
}

// setAddress gives a request the caller's path and query, with the provider's name for the model.
func (x *exchange) setAddress(c *call, req *upstream.Outbound) {
	e, url := c.model.Endpoint, x.r.URL
	name := x.providersName(c) // empty: the request has it already
	if x.env.Model == name {
		name = ""
	}
	if path := url.EscapedPath(); x.rt.Servers != 0 {
		req.Path = e.Host.AppendServerPath(req.Path, path, c.model.Servers())
	} else if x.wr.Name() == wires.Vertex && e.Project != "" {
		req.Path = e.Host.AppendPath(req.Path, vertex.Path(x.rt, path, e.Project, e.Location, name))
	} else {
		req.Path = e.Host.AppendPath(req.Path, x.rt.Path(path, name))
	}
	if q := url.RawQuery; q != "" {
		req.Query = e.Host.Query(url.Path, x.rt.Query(e.AccountRules.CleanQuery(&x.rt, wires.WithoutKey(q, x.secret)), name))
	}
}

// addCallersHeaders adds the caller's headers that a model's provider may get.
func (x *exchange) addCallersHeaders(m *catalog.Model, req *upstream.Outbound) {
	rules := upstream.HeaderRules{Pass: m.Endpoint.PassHeaders, Drop: m.Endpoint.DropHeaders}
	x.trace.addHeaders(req, rules)
	connection := x.r.Header["Connection"]
	for k, vs := range x.r.Header {
		if !rules.Forwards(k) || x.withholdsHeader(m, k) || len(connection) > 0 && upstream.IsHopByHop(connection, k) {
			continue
		}
		for _, v := range vs {
			if x.secret == "" || !strings.Contains(v, x.secret) { // some clients send the key in two headers
				req.AddHeader(k, v)
			}
		}
	}
}

// withholdsHeader reports whether the gateway replaces a caller's header, or must not show it to a model's provider.
func (x *exchange) withholdsHeader(m *catalog.Model, name string) bool {
	switch {
	case x.trace.replacesHeader(name), x.provider.claude.replacesHeader(name):
		return true
	case name == x.g.countryHeader, x.g.identityHeaders.IsPrivate(name), m.Endpoint.AccountRules.Withholds(name):
		return true
	case m.SendsCredentials():
		return slices.Contains(wires.AccountHeaders[:], name) || wires.IsSigningHeader(name) || name == m.Endpoint.KeyHeader
	}
	return false
}

// The accounts behind Envoy, which adds the provider's credentials and the operator's selectors by itself.
var callersAccount, envoysAccount = &upstream.Account{}, &upstream.Account{IsShared: true}

// accountBehindEnvoy returns whose account Envoy's requests use. A caller with an Andon key has no other credentials.
func (g *Gateway) accountBehindEnvoy() *upstream.Account {
	if g.cfg.Identity.Mode == "keys" && !g.cfg.Observes() {
		return envoysAccount
	}
	return callersAccount
}

// cleanBody returns the body for the provider with the operator's selectors instead of the caller's, or why the
// request must not be sent.
func (x *exchange) cleanBody(c *call, body []byte) ([]byte, *wire.Problem) {
	account := &c.model.Endpoint.AccountRules
	if x.isBehindEnvoy() {
		account = x.g.accountBehindEnvoy()
	}
	_, route := x.findOutgoingRoute()
	cleaned, p := account.CleanBody(route, body, x.env.HasSelector)
	if p != nil && x.g.cfg.Observes() && account.InferenceGeo == "" {
		return body, nil // Observe mode refuses only what would leave a configured location.
	}
	return cleaned, p
}

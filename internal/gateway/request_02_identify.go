package gateway

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/gateway/geo"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/agenttool"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/internal/wire/instruct"
	"andon/internal/wire/wires"
	"andon/order"
)

// headerUnknownUse lists, in a response, the declared use cases that are not in the taxonomy.
const headerUnknownUse = "Andon-Unknown-Use-Case"

// identify returns the caller. In mode keys it is the owner of the API key or the token, in mode header the one whom a
// trusted proxy names, and in mode open an empty one. What the body claims is added later and
// never replaces what is verified here. *key is set to that key or token, which must not reach a provider.
//
// A caller that comes with a problem must not be served. It is the sender of a token that its issuer has signed.
func (g *Gateway) identify(r *http.Request, rl *ruleset.Ruleset, now correction.Span, key *string) (*identity.Caller, *wire.Problem) {
	switch g.cfg.Identity.Mode {
	case "open":
		return &anyone, nil
	case "header":
		if !g.proxies.HaveSent(r) {
			return nil, &wire.Problem{Status: http.StatusUnauthorized, Code: outcomes.CauseUntrustedSource, Title: "Unknown caller",
				Detail: "This gateway accepts requests only through its trusted proxies, which identify the caller. Ask the gateway's operator which address to use."}
		}
		c, p := g.identityHeaders.ReadCaller(r.Header)
		if p == nil && c.IsAnonymous() && r.Method == http.MethodPost { // Proxies such as LiteLLM list the models for themselves.
			g.warn(&g.anonymous, r, g.identityHeaders.DescribeAnonymous)
		}
		return c, p
	}
	if wires.IsSigV4(first(r.Header["Authorization"])) {
		return nil, signedRequest()
	}
	secret, ok := identity.FindKey(r)
	if !ok {
		secret, ok = g.findOwnKey(r, rl)
	}
	if !ok {
		return nil, &wire.Problem{Status: http.StatusUnauthorized, Code: "ambiguous_key", Title: "Ambiguous API key",
			Detail: "The request contains several different API keys. Send only one, in Authorization, x-api-key, api-key, x-goog-api-key, the WebSocket subprotocols or the query string."}
	}
	if secret == "" {
		if c := g.findUploader(r, rl, now); c != nil {
			return c, nil
		}
		return nil, &wire.Problem{Status: http.StatusUnauthorized, Code: "missing_api_key", Title: "No API key",
			Detail: "The request has no API key. Send your key as a bearer token in the Authorization header, or in x-api-key, api-key or x-goog-api-key."}
	}
	if c := g.issuers.FindKnown(secret); c != nil {
		*key = secret
		return c, nil
	}
	c := rl.Keys.Find(secret)
	if c == nil && g.issuers.IsToken(secret) {
		*key = secret
		caller, refusal := g.issuers.Verify(r.Context(), secret, g.proxies.FindCallerAddress(r))
		return cmp.Or(caller, refusal.Sender), refusal.Problem
	}
	if c == nil {
		return nil, badKey("This API key is unknown or was revoked. Check the key, or ask whoever issued it for a new one.")
	}
	if c.HasExpired(now) {
		return nil, badKey("This API key has expired. Ask whoever issued it for a new one.")
	}
	*key = secret
	return c, nil
}

// findOwnKey returns the only one of a request's credentials that is Andon's. A client may also send a provider's key
// that is left in its environment, which goes nowhere.
func (g *Gateway) findOwnKey(r *http.Request, rl *ruleset.Ruleset) (secret string, ok bool) {
	own := slicesx.Filter(identity.ListKeys(r), func(secret string) bool {
		return strings.HasPrefix(secret, order.KeyPrefix) || rl.Keys.Find(secret) != nil || g.issuers.IsToken(secret)
	})
	if len(own) != 1 {
		return "", false
	}
	return own[0], true
}

func badKey(detail string) *wire.Problem {
	return &wire.Problem{Status: http.StatusUnauthorized, Code: "invalid_api_key", Title: "Invalid API key", Detail: detail}
}

var anyone identity.Caller

// admits reports whether the key of an identified caller is still valid. A token has to be valid only when its
// request arrives, because many last for a shorter time than a stream.
func (g *Gateway) admits(rl *ruleset.Ruleset, c *identity.Caller, now correction.Span) bool {
	if g.cfg.Identity.Mode != "keys" || c.IsSigned || c.HasToken {
		return true
	}
	return rl.Keys.Admits(c, now)
}

// describeCaller fills in what is verified about the sender of a request. It needs no body.
func (g *Gateway) describeCaller(q *correction.Request, x *exchange, c *identity.Caller) {
	q.Org, q.Key, q.Tier, q.Attributes = c.Org, c.Key, c.Tier, c.Attributes
	q.Surface = c.Surface
	if q.Surface == "" {
		q.Surface = g.cfg.Surface
	}
	q.IP = g.proxies.FindCallerAddress(x.r)
	q.Country = g.countryOf(x.r, q.IP)
	if x.probe != nil {
		x.describeProbe(q)
	}
	x.addVerifiedUser(q, c.User)
}

// describe fills in the request that the policy decides on. It copies strings that would
// otherwise keep the body in memory.
func (g *Gateway) describe(q *correction.Request, x *exchange, c *identity.Caller) {
	r, e := x.r, &x.env
	g.describeCaller(q, x, c)
	x.sessions.claims = x.sessions.claims[:0]
	headers := &g.identityHeaders
	for _, name := range headers.Sessions {
		x.sessions.addClaim(first(r.Header[name]))
	}
	x.sessions.claims = append(x.sessions.claims, e.Claimed...)
	for i, u := range e.Users {
		x.sessions.addClaim(q.AddUser(strings.Clone(u)))
		if i == 0 { // The body's user stays first, but an end user who controls the body must not fill every place.
			headers.AddUsers(q, r.Header)
		}
	}
	for _, h := range wires.UserHeaders {
		for _, u := range r.Header[h] {
			x.sessions.addClaim(q.AddUser(u))
		}
	}
	if len(e.Users) == 0 {
		headers.AddUsers(q, r.Header)
	}
	headers.AddAliases(q, r.Header)
	x.sessions.readSessions(q)
	q.UseCases = c.UseCases
	if declared := headers.ReadUseCases(r.Header); len(declared) > 0 {
		q.UseCases = append(slices.Clip(q.UseCases), declared...)
		q.ClaimedUses = len(declared)
	}
	q.ClaimedTools = true
	q.Tools = slices.Grow(q.Tools, len(e.Tools))
	q.OptionalTools = slices.Grow(q.OptionalTools, len(e.OptionalTools))
	for _, t := range e.Tools {
		q.Tools = append(q.Tools, strings.Clone(t))
	}
	for _, t := range e.OptionalTools {
		q.OptionalTools = append(q.OptionalTools, strings.Clone(t))
	}
	q.Features, q.Optional = e.Features|x.rt.Features, e.Optional&^x.rt.Features
	if e.SingleTools {
		q.Optional |= correction.SingleTools
	}
	if e.HasTools && agenttool.JoinsNames(r.Header) {
		q.Optional |= correction.JoinedToolNames
	}
	if e.HasTools || e.Stored { // a prompt or agent stored at the provider may have tools, which the gateway cannot see
		q.Features |= correction.Tools
	}
	if e.Stream || x.rt.Stream {
		q.Features |= correction.Streaming
	}
	switch x.rt.Op {
	case wire.OpGenerate, wire.OpRun, wire.OpBatch, wire.OpRealtime, wire.OpTranscribe, wire.OpSpeech, wire.OpImage:
		q.Generates = true
	}
	q.Prompt = instruct.FindAccess(&x.rt, e)
	q.Brings = q.Generates || x.brings()
	if x.unseen() {
		q.Features |= wire.StoredPrompt
	}
	q.OutputTokens, q.Choices, q.Messages, q.Temperature, q.Reasoning = e.MaxTokens, e.Choices, e.Messages, e.HighestTemperature(), e.Reasoning
	q.Effort = e.Effort
	q.InputTokens = x.env.InputTokens(len(x.body))
}

// unseen reports whether the call runs a model on data that the gateway does not read: on what
// is stored at the provider, or on a body of which only the model names are read. Such a call
// may use any feature.
func (x *exchange) unseen() bool {
	return x.rt.Op == wire.OpRun && x.rt.Features&correction.CodeExecution == 0 // else it only runs code in a sandbox
}

// brings reports whether the body of a call that generates nothing holds texts for a model: to
// embed, count or moderate now, or to use in a later run.
func (x *exchange) brings() bool {
	switch x.rt.Op {
	case wire.OpEmbed, wire.OpCountTokens, wire.OpModerate, wire.OpStored, wire.OpFile:
		return len(x.body) > 0 && !x.env.Form && (x.rt.Body == wire.BodyJSON || x.rt.Body == wire.BodyEither)
	}
	return false
}

// sayUnknownUses tells the caller, in a header, which of its declared use cases are not in the
// taxonomy. Only corrections that name such a use case apply to it.
func (x *exchange) sayUnknownUses() {
	declared := x.g.identityHeaders.ReadUseCases(x.r.Header)
	unknown := slices.DeleteFunc(declared, correction.KnownUse)
	if len(unknown) > 0 {
		x.w.Header()[headerUnknownUse] = []string{refusal.Printable(strings.Join(unknown, ", "))}
	}
}

// addUploadToken adds the caller to the address of an upload, if callers are identified by keys.
func (x *exchange) addUploadToken(c *call, address string) string {
	if x.g.cfg.Identity.Mode != "keys" || x.rt.Op != wire.OpFile {
		return address
	}
	return x.g.uploads.AddToken(address, c.model.Endpoint.Key(), c.caller, x.g.clock.Now())
}

// findUploader returns the caller whose upload the request continues, or nil.
func (g *Gateway) findUploader(r *http.Request, rl *ruleset.Ruleset, now correction.Span) *identity.Caller {
	for _, w := range wires.All {
		if !w.Traits().UploadsByURL {
			continue
		}
		account := g.catalog().Accounts[w.Name()]
		if account == nil {
			continue
		}
		for _, key := range account.Endpoint.ListKnownKeys() { // The upload may have begun before a rotation.
			if caller := g.uploads.FindUploader(r, key, &rl.Keys, now); caller != nil && !g.lacksIssuerOf(caller) {
				return caller
			}
		}
		return nil
	}
	return nil
}

// lacksIssuerOf reports whether a caller has had a token of an issuer that this gateway does not accept.
func (g *Gateway) lacksIssuerOf(c *identity.Caller) bool {
	isOfCaller := func(issuer order.Issuer) bool { return issuer.HasKey(c.Key) && issuer.HasOrg(c.Org) }
	return c.HasToken && !slices.ContainsFunc(g.issuers.Describe(), isOfCaller)
}

// countryOf returns the caller's country: from the configured header if the connection comes
// from a trusted proxy, else from the database, else "". What a caller states about itself
// never counts.
func (g *Gateway) countryOf(r *http.Request, ip netip.Addr) string {
	if g.countryHeader != "" && g.proxies.HaveSent(r) {
		if v := r.Header[g.countryHeader]; len(v) == 1 {
			if code := strings.ToUpper(strings.TrimSpace(v[0])); geo.IsCountry(code) {
				return code
			}
			return ""
		}
	}
	return g.geo.Country(ip)
}

// addVerifiedUser adds a user whom an API key, a token or a proxy confirms. Someone who names their account like an exact
// pseudonym must not get the exceptions of its owner, so only signed probes can use one.
func (x *exchange) addVerifiedUser(q *correction.Request, user string) {
	if x.probe == nil && correction.IsExactPseudonym(user) {
		user = "~" + user
	}
	q.AddVerified(user)
}

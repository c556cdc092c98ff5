package gateway

import (
	"crypto/sha256"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/instruct"
	"andon/internal/wire/wires"
)

// Headers about use cases.
const (
	headerUseCase = "Andon-Use-Case" // "node, node"

	headerUnknownUse = "Andon-Unknown-Use-Case" // in an answer: declared use cases that are not in the taxonomy
)

// identify returns the caller. In mode keys it is the key's owner, in mode header the one whom a
// trusted proxy names, and in mode open an empty one. What the body claims is added later and
// never replaces what is verified here. *key is set to the Andon key that the caller sent.
func (g *Gateway) identify(r *http.Request, rl *ruleset, now correction.Span, key *string) (*caller, *wire.Problem) {
	switch g.cfg.Identity.Mode {
	case "open":
		return &anyone, nil
	case "header":
		if !g.trusted(peer(r)) {
			return nil, &wire.Problem{Status: http.StatusUnauthorized, Code: "untrusted_source", Title: "Unknown caller",
				Detail: "This gateway accepts requests only through its trusted proxies, which identify the caller. Ask the gateway's operator which address to use."}
		}
		c, p := g.identityHeaders.readCaller(r.Header)
		anonymous := p == nil && c.org == "" && c.user == "" && c.key == "" && c.tier == "" && len(c.attributes) == 0
		if anonymous && r.Method == http.MethodPost { // Proxies such as LiteLLM list the models for themselves.
			g.warn(&g.anonymous, r, g.describeAnonymous)
		}
		return c, p
	}
	if wires.IsSigV4(first(r.Header["Authorization"])) {
		return nil, signedRequest()
	}
	secret, ok := credential(r)
	if !ok {
		return nil, &wire.Problem{Status: http.StatusUnauthorized, Code: "ambiguous_key", Title: "Ambiguous API key",
			Detail: "The request contains several different API keys. Send only one, in Authorization, x-api-key, api-key, x-goog-api-key, the WebSocket subprotocols or the query string."}
	}
	if secret == "" {
		if c := g.uploader(r, rl, now); c != nil {
			return c, nil
		}
		return nil, &wire.Problem{Status: http.StatusUnauthorized, Code: "missing_api_key", Title: "No API key",
			Detail: "The request has no API key. Send your key as a bearer token in the Authorization header, or in x-api-key, api-key or x-goog-api-key."}
	}
	c := rl.keys[sha256.Sum256([]byte(secret))]
	if c == nil {
		return nil, badKey("This API key is unknown or was revoked. Check the key, or ask whoever issued it for a new one.")
	}
	if c.expired(now) {
		return nil, badKey("This API key has expired. Ask whoever issued it for a new one.")
	}
	*key = secret
	return c, nil
}

func badKey(detail string) *wire.Problem {
	return &wire.Problem{Status: http.StatusUnauthorized, Code: "invalid_api_key", Title: "Invalid API key", Detail: detail}
}

var anyone caller

// admits reports whether the key of an identified caller is still valid.
func (g *Gateway) admits(rl *ruleset, c *caller, now correction.Span) bool {
	if g.cfg.Identity.Mode != "keys" || c.signed {
		return true
	}
	k := rl.keys[c.hash]
	return k != nil && !k.expired(now)
}

func (c *caller) expired(now correction.Span) bool {
	return !c.expires.IsZero() && now.Late >= c.expires.UnixNano()
}

// credential finds the caller's key. ok is false if the request has two different ones: that is
// a mistake or an attempt to use another identity, and the gateway does not choose.
func credential(r *http.Request) (secret string, ok bool) {
	ok = true
	add := func(v string) {
		ok = ok && (secret == "" || v == secret)
		secret = v
	}
	for _, h := range wires.KeyHeaders {
		for _, v := range r.Header[h] {
			if h == "Authorization" && len(v) > 7 && strings.EqualFold(v[:7], "bearer ") {
				v = strings.TrimSpace(v[7:])
			}
			add(v)
		}
	}
	for _, v := range r.Header["Sec-Websocket-Protocol"] {
		for p := range strings.SplitSeq(v, ",") {
			if v, is := strings.CutPrefix(strings.TrimSpace(p), keyProtocol); is {
				add(v)
			}
		}
	}
	if r.URL.RawQuery != "" {
		for name, v := range wires.Credentials(r.URL.RawQuery) {
			if name == "key" || name == "api-key" {
				add(v)
			}
		}
	}
	return secret, ok
}

func (g *Gateway) trusted(ip netip.Addr) bool {
	for _, p := range g.proxies {
		if p.Contains(ip) {
			return true
		}
	}
	return false
}

// peer is the remote address of the connection.
func peer(r *http.Request) netip.Addr {
	ap, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr().Unmap().WithZone("")
}

// address is the caller's address. Forwarding headers count only as far as trusted proxies wrote
// them: it is the nearest address that is not a trusted proxy's.
func (g *Gateway) address(r *http.Request) netip.Addr {
	ip := peer(r)
	if len(g.proxies) == 0 || !g.trusted(ip) {
		return ip
	}
	hops := strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")
	for i := len(hops) - 1; i >= 0; i-- {
		hop := strings.TrimSpace(hops[i])
		a, err := netip.ParseAddr(strings.Trim(hop, "[]"))
		if err != nil {
			at, err := netip.ParseAddrPort(hop) // some proxies add the port
			if err != nil {
				return ip
			}
			a = at.Addr()
		}
		if ip = a.Unmap().WithZone(""); !g.trusted(ip) {
			return ip
		}
	}
	return ip
}

// describe fills in the request that the policy decides on. It copies strings that would
// otherwise keep the body in memory.
func (g *Gateway) describe(q *correction.Request, x *exchange, c *caller) {
	r, e := x.r, &x.env
	q.Org, q.Key, q.Tier, q.Attributes = c.org, c.key, c.tier, c.attributes
	q.Surface = c.surface
	if q.Surface == "" {
		q.Surface = g.cfg.Surface
	}
	q.IP = g.address(r)
	q.Country = g.countryOf(r, q.IP)
	if x.probe != nil {
		x.describeProbe(q)
	}
	q.AddVerified(c.user)
	x.sessions.claims = x.sessions.claims[:0]
	headers := &g.identityHeaders
	for _, name := range headers.sessions {
		x.sessions.addClaim(first(r.Header[name]))
	}
	x.sessions.claims = append(x.sessions.claims, e.Claimed...)
	for i, u := range e.Users {
		x.sessions.addClaim(q.AddUser(strings.Clone(u)))
		if i == 0 { // The body's user stays first, but an end user who controls the body must not fill every place.
			headers.addUsers(q, r.Header)
		}
	}
	for _, h := range wires.UserHeaders {
		for _, u := range r.Header[h] {
			x.sessions.addClaim(q.AddUser(u))
		}
	}
	if len(e.Users) == 0 {
		headers.addUsers(q, r.Header)
	}
	headers.addAliases(q, r.Header)
	x.sessions.readSessions(q)
	q.UseCases = c.useCases
	if h := x.useCaseHeaders(); len(h) > 0 {
		q.UseCases = append(q.UseCases[:len(q.UseCases):len(q.UseCases)], declaredUses(h)...)
		q.ClaimedUses = len(q.UseCases) - len(c.useCases)
	}
	q.ClaimedTools = true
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
	declared := x.useCaseHeaders()
	if len(declared) == 0 {
		return
	}
	unknown := slices.DeleteFunc(declaredUses(declared), correction.KnownUse)
	if len(unknown) > 0 {
		x.w.Header()[headerUnknownUse] = []string{refusal.Printable(strings.Join(unknown, ", "))}
	}
}

// declaredUses returns the use cases that a caller's headers name. They are separated by commas,
// semicolons or the commas of other scripts.
func declaredUses(headers []string) []string {
	s := strings.Join(headers, ",")
	if strings.ContainsAny(s, ";，；、") {
		s = strings.NewReplacer(";", ",", "，", ",", "；", ",", "、", ",").Replace(s)
	}
	return split(s)
}

func split(s string) (parts []string) {
	for p := range strings.SplitSeq(s, ",") {
		if p = strings.TrimSpace(p); p != "" {
			parts = append(parts, p)
		}
	}
	return parts
}

// nextKeyExpiry is the earliest expiry of a key after the given time, zero if there is none. A
// sweep then ends the calls of that key.
func (r *ruleset) nextKeyExpiry(after time.Time) (next time.Time) {
	for _, c := range r.keys {
		if c.expires.After(after) && (next.IsZero() || c.expires.Before(next)) {
			next = c.expires
		}
	}
	return next
}

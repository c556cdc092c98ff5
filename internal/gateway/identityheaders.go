package gateway

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// identityHeaders has the canonical names of the headers that identify a caller. An empty name is not read.
type identityHeaders struct {
	org, user, key, tier, attributes string   // A trusted proxy verifies these, in identity mode header.
	claimedUsers, sessions, useCases []string // Any caller can claim these.
	configured                       []string // All names from the settings. Providers do not get these headers.
}

func newIdentityHeaders(id settings.Identity) (h identityHeaders) {
	add := func(name string) string {
		if name == "" || name == settings.HeaderOff {
			return ""
		}
		name = http.CanonicalHeaderKey(name)
		if !strings.HasPrefix(name, "Andon-") { // Those never reach a provider anyway.
			h.configured = append(h.configured, name)
		}
		return name
	}
	addAll := func(names []string) (canonical []string) {
		for _, name := range names {
			canonical = append(canonical, add(name))
		}
		return canonical
	}
	s := id.Headers
	h.org, h.user = add(cmp.Or(s.Org, "Andon-Org")), add(cmp.Or(s.User, "Andon-User"))
	h.key, h.tier = add(cmp.Or(s.Key, "Andon-Key")), add(cmp.Or(s.Tier, "Andon-Tier"))
	h.attributes = add(cmp.Or(s.Attributes, "Andon-Attributes"))
	h.claimedUsers, h.sessions, h.useCases = addAll(s.ClaimedUsers), addAll(s.Sessions), addAll(s.UseCases)
	if id.Mode != "header" && s.User != "" {
		h.claimedUsers = append(h.claimedUsers, h.user)
	}
	return h
}

// readCaller returns the caller that the headers of a trusted proxy name.
func (h *identityHeaders) readCaller(header http.Header) (*caller, *wire.Problem) {
	for _, name := range [...]string{h.org, h.user, h.key, h.tier, h.attributes} {
		if len(header[name]) > 1 {
			return nil, &wire.Problem{Status: http.StatusBadRequest, Code: "ambiguous_identity", Title: "Ambiguous identity",
				Detail: "the header " + strings.ToLower(name) + " is given more than once", Param: strings.ToLower(name)}
		}
	}
	c := &caller{org: first(header[h.org]), user: first(header[h.user]), key: first(header[h.key]), tier: first(header[h.tier]),
		attributes: split(first(header[h.attributes]))}
	if order.ReservedOrg(c.org) {
		return nil, &wire.Problem{Status: http.StatusForbidden, Code: "reserved_org", Title: "Reserved organisation",
			Detail: c.org + " is reserved for Andon's own calls; the proxy must name another organisation", Param: strings.ToLower(h.org)}
	}
	return c, nil
}

// addFrontEndClaims adds the end user and the session that a front end, such as Open WebUI, names in headers. Call it
// before the claims of the body are added: the end user may control the body, and could fill every place with them.
func (x *exchange) addFrontEndClaims(q *correction.Request) {
	header, names := x.r.Header, &x.g.identityHeaders
	verified := len(q.Users) > 0
	for _, list := range [...][]string{names.claimedUsers, wires.FrontEndUserHeaders[:]} {
		for _, name := range list {
			for _, user := range header[name] {
				if verified { // As one more user, it would void an exception for the verified one.
					addAlias(q, user)
				} else {
					q.AddUser(user)
				}
			}
		}
	}
	for _, name := range names.sessions {
		x.sessions.addClaim(first(header[name]))
	}
}

// addDisplayName lets corrections match the display name that Open WebUI sends. Users choose that name themselves, and
// two can have the same. So it counts in limits per user only if the request names its user in no other way.
func (x *exchange) addDisplayName(q *correction.Request) {
	name := first(x.r.Header[wires.DisplayNameHeader])
	if name == "" {
		return
	}
	if decoded, err := url.PathUnescape(name); err == nil {
		name = decoded
	}
	if len(q.Users) == 0 {
		q.AddUser(name)
	} else {
		addAlias(q, name)
	}
}

// addAlias adds another name of the request's user. Scopes match it, but exceptions and limits per user ignore it.
func addAlias(q *correction.Request, name string) {
	q.Folded = append(q.Folded, name, correction.FoldUser(name))
}

// useCaseHeaders returns the values of all headers in which the request declares use cases.
func (x *exchange) useCaseHeaders() []string {
	values := x.r.Header[headerUseCase]
	for _, name := range x.g.identityHeaders.useCases {
		values = append(slices.Clip(values), x.r.Header[name]...)
	}
	return values
}

// anonymousWarningTime is how long operators see the warning about a request without an identity.
const anonymousWarningTime = 15 * time.Minute

// noteAnonymous warns operators that a trusted proxy has sent a request without an identity. Only the first such
// request of each minute writes to shared memory.
func (g *Gateway) noteAnonymous(r *http.Request) {
	now, last := time.Now(), g.lastAnonymous.Load()
	if last != nil && now.Sub(*last) < time.Minute {
		return
	}
	if g.lastAnonymous.CompareAndSwap(last, new(now)) {
		g.log.Warn(g.anonymousWarning(now), "proxy", peer(r).String())
		g.agent.Announce()
	}
}

// anonymousWarning returns the warning about recent requests without an identity, or "" if there were none.
func (g *Gateway) anonymousWarning(now time.Time) string {
	if last := g.lastAnonymous.Load(); last == nil || now.Sub(*last) > anonymousWarningTime {
		return ""
	}
	return "requests arrive without an identity, so corrections for an organization, key or user miss them. " +
		"Make the proxy set the headers of gateway.identity.headers, such as " + cmp.Or(g.identityHeaders.org, g.identityHeaders.user, "Andon-Org")
}

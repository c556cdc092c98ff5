package gateway

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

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
	userNames                        []string // All headers that can have an unverified name of the end user.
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
	h.userNames = append(slices.Clone(h.claimedUsers), wires.UserEmailHeader, wires.UserIDHeader, wires.DisplayNameHeader)
	return h
}

// readCaller returns the caller that the headers of a trusted proxy name.
func (h *identityHeaders) readCaller(header http.Header) (*caller, *wire.Problem) {
	for _, name := range [...]string{h.org, h.user, h.key, h.tier, h.attributes} {
		if len(header[name]) > 1 {
			return nil, &wire.Problem{Status: http.StatusBadRequest, Code: "ambiguous_identity", Title: "Ambiguous identity",
				Detail: "The header " + strings.ToLower(name) + " appears more than once. Send it only once.", Param: strings.ToLower(name)}
		}
	}
	c := &caller{org: first(header[h.org]), user: first(header[h.user]), key: first(header[h.key]), tier: first(header[h.tier]),
		attributes: split(first(header[h.attributes]))}
	if order.ReservedOrg(c.org) {
		return nil, &wire.Problem{Status: http.StatusForbidden, Code: "reserved_org", Title: "Reserved organization",
			Detail: "The organization name " + c.org + " is reserved for the gateway's own test requests. Make the proxy send another name in " +
				strings.ToLower(h.org) + ".", Param: strings.ToLower(h.org)}
	}
	return c, nil
}

// maxUserNames is how many different names a request may have in the headers of identityHeaders.userNames.
const maxUserNames = 8

// readUserNames returns the different names that headers claim for the end user, but at most one more than maxUserNames.
func (h *identityHeaders) readUserNames(header http.Header) (names []string) {
	for _, key := range h.userNames {
		for _, name := range header[key] {
			if key == wires.DisplayNameHeader {
				name = decodeDisplayName(name)
			}
			if name != "" && len(names) <= maxUserNames && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

func decodeDisplayName(name string) string {
	if decoded, err := url.PathUnescape(name); err == nil {
		return decoded
	}
	return name
}

// checkUserNames refuses a request with too many names, because ignoring some of them could hide a blocked user.
func (h *identityHeaders) checkUserNames(header http.Header) *wire.Problem {
	if len(h.readUserNames(header)) <= maxUserNames {
		return nil
	}
	return &wire.Problem{Status: http.StatusBadRequest, Code: "ambiguous_identity", Title: "Ambiguous identity",
		Detail: "The request's headers have too many different names for its end user. Send each user header only once."}
}

// addUsers adds the end users that headers claim. Open WebUI's email address and ID are one person, who is added once.
// It adds nobody beside a verified user, because one more user would void an exception for the verified one.
func (h *identityHeaders) addUsers(q *correction.Request, header http.Header) {
	if len(q.Users) > q.ClaimedUsers {
		return
	}
	for _, key := range h.claimedUsers {
		for _, user := range header[key] {
			q.AddUser(user)
		}
	}
	if id := first(header[wires.UserIDHeader]); !slices.Contains(q.Users, id) {
		q.AddUser(cmp.Or(first(header[wires.UserEmailHeader]), id))
	}
}

// addAliases adds the remaining names from headers. Scopes match them, but exceptions and limits per user ignore them.
// A display name, which two people can share, becomes the user only if the request has no other.
func (h *identityHeaders) addAliases(q *correction.Request, header http.Header) {
	for _, name := range h.readUserNames(header) {
		if len(q.Users) == 0 {
			q.AddUser(name)
		}
		for _, alias := range [...]string{name, correction.FoldUser(name)} {
			if !slices.Contains(q.Users, alias) && !slices.Contains(q.Folded, alias) {
				q.Folded = append(q.Folded, alias)
			}
		}
	}
}

// useCaseHeaders returns the values of all headers in which the request declares use cases.
func (x *exchange) useCaseHeaders() []string {
	values := x.r.Header[headerUseCase]
	for _, name := range x.g.identityHeaders.useCases {
		values = append(slices.Clip(values), x.r.Header[name]...)
	}
	return values
}

// describeAnonymous returns the warning for a trusted proxy that sends requests without an identity.
func (g *Gateway) describeAnonymous() string {
	return "requests arrive without an identity, so corrections for an organization, key or user miss them. " +
		"Make the proxy set the headers of gateway.identity.headers, such as " + cmp.Or(g.identityHeaders.org, g.identityHeaders.user, "Andon-Org")
}

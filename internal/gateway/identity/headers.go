package identity

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

const useCaseHeader = "Andon-Use-Case"

// MaxUserNames is how many different names for its end user a request may claim in headers.
const MaxUserNames = 8

// Headers has the canonical names of the headers that identify a caller. An empty name is not read.
type Headers struct {
	Sessions []string // Any caller can claim an agent session in these.

	org, user, key, tier, attributes string   // A trusted proxy verifies these, in identity mode header.
	claimedUsers, useCases           []string // Any caller can claim these.
	userNames                        []string // All headers that can have an unverified name of the end user.
	configured                       []string // The names from the settings.
}

// NewHeaders returns the headers that the settings name, and the defaults for the others.
func NewHeaders(id settings.Identity) (h Headers) {
	names := id.Headers
	h.org = h.register(cmp.Or(names.Org, "Andon-Org"))
	h.user = h.register(cmp.Or(names.User, "Andon-User"))
	h.key = h.register(cmp.Or(names.Key, "Andon-Key"))
	h.tier = h.register(cmp.Or(names.Tier, "Andon-Tier"))
	h.attributes = h.register(cmp.Or(names.Attributes, "Andon-Attributes"))
	h.claimedUsers = slicesx.Map(names.ClaimedUsers, h.register)
	h.Sessions = slicesx.Map(names.Sessions, h.register)
	h.useCases = slicesx.Map(names.UseCases, h.register)
	if id.Mode != "header" && names.User != "" {
		h.claimedUsers = append(h.claimedUsers, h.user)
	}
	h.userNames = append(slices.Clone(h.claimedUsers), wires.UserEmailHeader, wires.UserIDHeader, wires.DisplayNameHeader)
	return h
}

// register notes a name from the settings, and returns its canonical form.
func (h *Headers) register(name string) string {
	if name == "" || name == settings.HeaderOff {
		return ""
	}
	name = http.CanonicalHeaderKey(name)
	if !strings.HasPrefix(name, "Andon-") { // Those never reach a provider anyway.
		h.configured = append(h.configured, name)
	}
	return name
}

// IsPrivate reports whether the settings name a header, so that providers must not get it.
func (h *Headers) IsPrivate(name string) bool { return slices.Contains(h.configured, name) }

// firstValue is header.Get for a name that is already canonical.
func firstValue(header http.Header, name string) string {
	if values := header[name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// ReadCaller returns the caller that the headers of a trusted proxy name.
func (h *Headers) ReadCaller(header http.Header) (*Caller, *wire.Problem) {
	for _, name := range [...]string{h.org, h.user, h.key, h.tier, h.attributes} {
		if len(header[name]) > 1 {
			name = strings.ToLower(name)
			return nil, refuseAmbiguous(name, "The header "+name+" appears more than once. Send it only once.")
		}
	}
	c := &Caller{
		Org:        firstValue(header, h.org),
		User:       firstValue(header, h.user),
		Key:        firstValue(header, h.key),
		Tier:       firstValue(header, h.tier),
		Attributes: splitList(firstValue(header, h.attributes)),
	}
	if order.ReservedOrg(c.Org) {
		name := strings.ToLower(h.org)
		return nil, &wire.Problem{Status: http.StatusForbidden, Code: "reserved_org", Title: "Reserved organization", Param: name,
			Detail: "The organization name " + c.Org + " is reserved for the gateway's own test requests. Make the proxy send another name in " + name + "."}
	}
	return c, nil
}

func refuseAmbiguous(param, detail string) *wire.Problem {
	return &wire.Problem{Status: http.StatusBadRequest, Code: "ambiguous_identity", Title: "Ambiguous identity", Param: param, Detail: detail}
}

// DescribeAnonymous returns the warning for a trusted proxy that sends requests without an identity.
func (h *Headers) DescribeAnonymous() string {
	return "requests arrive without an identity, so corrections for an organization, key or user miss them. " +
		"Make the proxy set the headers of gateway.identity.headers, such as " + cmp.Or(h.org, h.user, "Andon-Org")
}

// readUserNames returns the different names that headers claim for the end user, but at most one more than MaxUserNames.
func (h *Headers) readUserNames(header http.Header) (names []string) {
	for _, key := range h.userNames {
		for _, name := range header[key] {
			if key == wires.DisplayNameHeader {
				name = decodeDisplayName(name)
			}
			if name != "" && len(names) <= MaxUserNames && !slices.Contains(names, name) {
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

// CheckUserNames refuses a request with too many names, because ignoring some of them could hide a blocked user.
func (h *Headers) CheckUserNames(header http.Header) *wire.Problem {
	if len(h.readUserNames(header)) <= MaxUserNames {
		return nil
	}
	return refuseAmbiguous("", "The request's headers have too many different names for its end user. Send each user header only once.")
}

// AddUsers adds the end users that headers claim. Open WebUI's email address and ID are one person, who is added once.
// It adds nobody beside a verified user, because one more user would void an exception for the verified one.
func (h *Headers) AddUsers(q *correction.Request, header http.Header) {
	if len(q.Users) > q.ClaimedUsers {
		return
	}
	for _, key := range h.claimedUsers {
		for _, user := range header[key] {
			q.AddUser(user)
		}
	}
	if id := firstValue(header, wires.UserIDHeader); !slices.Contains(q.Users, id) {
		q.AddUser(cmp.Or(firstValue(header, wires.UserEmailHeader), id))
	}
}

// AddAliases adds the remaining names from headers. Scopes match them, but exceptions and limits per user ignore them.
// A display name, which two people can share, becomes the user only if the request has no other.
func (h *Headers) AddAliases(q *correction.Request, header http.Header) {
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

// toCommas replaces the other separators of use cases, including the commas of other scripts.
var toCommas = strings.NewReplacer(";", ",", "，", ",", "；", ",", "、", ",")

// ReadUseCases returns the use cases that a request declares, in a new slice.
func (h *Headers) ReadUseCases(header http.Header) []string {
	values := header[useCaseHeader]
	for _, name := range h.useCases {
		values = append(slices.Clip(values), header[name]...)
	}
	if len(values) == 0 {
		return nil
	}
	list := strings.Join(values, ",")
	if strings.ContainsAny(list, ";，；、") {
		list = toCommas.Replace(list)
	}
	return splitList(list)
}

func splitList(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		if trimmed := strings.TrimSpace(item); trimmed != "" {
			items = append(items, trimmed)
		}
	}
	return items
}

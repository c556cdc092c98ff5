package issuers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"andon/internal/gateway/identity"
	"andon/internal/gateway/settings"
	"andon/internal/lib/field"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
)

// maxAttributes limits the values of all attributes of a caller, as it does for an API key.
const maxAttributes = 64

// identify returns the caller that the claims of a valid token describe. It refuses a value that it cannot use, because
// a caller without that value would escape the corrections that name it.
func (i *issuer) identify(c claims, pseudonym func(string) string) (*identity.Caller, *wire.Problem) {
	if p := i.checkPermission(c); p != nil {
		return nil, p
	}
	org, orgProblem := i.readOrg(c)
	user, userProblem := readRequired(c, cmp.Or(i.Claims.User, "sub"))
	key, keyProblem := i.readKey(c, pseudonym)
	tier, tierProblem := readOptional(c, i.Claims.Tier)
	attributes, attributesProblem := i.readAttributes(c)
	if p := cmp.Or(orgProblem, userProblem, keyProblem, tierProblem, attributesProblem); p != nil {
		return nil, p
	}
	return &identity.Caller{Key: key, Org: org, User: user, Tier: tier, Attributes: attributes, HasToken: true}, nil
}

// describeSender returns those of a refused token's client and organization that can be read.
func (i *issuer) describeSender(c claims, pseudonym func(string) string) *identity.Caller {
	var sender identity.Caller
	if key, p := i.readKey(c, pseudonym); p == nil {
		sender.Key = key
	}
	if org, p := i.readOrg(c); p == nil {
		sender.Org = org
	}
	return &sender
}

func (i *issuer) checkPermission(c claims) *wire.Problem {
	for _, name := range slices.Sorted(maps.Keys(i.Require)) {
		isAccepted := func(value string) bool { return matchesAny(i.Require[name], value) }
		if !slices.ContainsFunc(c.listValues(name), isAccepted) {
			return refuseUnpermitted("its claim " + name + " is missing or has none of the required values")
		}
	}
	return nil
}

func matchesAny(patterns []string, value string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		return value == pattern || isPrefix && strings.HasPrefix(value, prefix)
	})
}

func (i *issuer) readOrg(c claims) (string, *wire.Problem) {
	if i.Claims.Org == "" {
		return i.Org, nil
	}
	org, p := readOptional(c, i.Claims.Org)
	if p == nil && !i.described.HasOrg(org) {
		p = refuseUnpermitted("its claim " + i.Claims.Org + " is missing or names an organization that is not allowed")
	}
	return org, p
}

// readKey returns the ID of the token's client.
func (i *issuer) readKey(c claims, pseudonym func(string) string) (string, *wire.Problem) {
	name := i.Claims.Client
	if name == "" {
		name = findClientClaim(c)
	}
	client, p := readRequired(c, name)
	switch {
	case p != nil:
		return "", p
	case name == "sub" || name == "/sub":
		// It differs from the user's pseudonym, because key IDs stay in records and in the ledger after an erasure.
		client = pseudonym("client\x00" + i.Name + "\x00" + client)
	case strings.HasPrefix(client, "~"):
		client = "~" + client // A client must not be able to name itself like another's pseudonym.
	}
	key := i.described.NameClient(client)
	return key, checkValue(name, key)
}

func findClientClaim(c claims) string {
	for _, name := range [...]string{"azp", "client_id", "cid", "appid"} { // The last two are those of Okta and of Entra ID's first version.
		if len(c.listValues(name)) > 0 {
			return name
		}
	}
	return "sub"
}

func (i *issuer) readAttributes(c claims) (attributes []string, p *wire.Problem) {
	for _, name := range i.described.Attributes {
		claim := i.Claims.Attributes[name]
		for _, value := range c.listValues(claim) {
			attribute := name + "=" + value
			if p := checkValue(claim, attribute); p != nil {
				return nil, p
			}
			attributes = append(attributes, attribute)
		}
	}
	attributes = slicesx.SortUnique(attributes)
	if len(attributes) > maxAttributes {
		return nil, refuseInvalid(fmt.Sprintf("its claims give the caller more than %d attributes. Ask the issuer for a token with fewer values", maxAttributes))
	}
	return attributes, nil
}

// readOptional returns the only value of a claim, or "" if the token lacks the claim or name is empty.
func readOptional(c claims, name string) (string, *wire.Problem) {
	if name == "" {
		return "", nil
	}
	values := c.listValues(name)
	switch len(values) {
	case 0:
		return "", nil
	case 1:
		return values[0], checkValue(name, values[0])
	}
	return "", refuseInvalid("its claim " + name + " has several values, and the gateway needs one")
}

func readRequired(c claims, name string) (string, *wire.Problem) {
	value, p := readOptional(c, name)
	if p == nil && value == "" {
		p = refuseInvalid("it lacks the claim " + name + ", which identifies the caller. Ask the issuer for a token with that claim")
	}
	return value, p
}

func checkValue(claim, value string) *wire.Problem {
	if field.Name(value, settings.MaxClaimBytes) == "" {
		return nil
	}
	return refuseInvalid("its claim " + claim + " is too long, has a control character, or begins or ends with a space")
}

package settings

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"andon/internal/lib/field"
	"andon/internal/lib/netproxy"
	"andon/order"
)

// Issuer is an identity provider whose JSON Web Tokens identify callers.
type Issuer struct {
	// A short name, with letters, digits, `-` and `_`. The key ID of one of the issuer's clients is `NAME:CLIENT`, so
	// corrections on a client stop matching if you change the name.
	Name string `yaml:"name"`
	// The issuer's URL, exactly as in the claim `iss` of its tokens. It must use HTTPS, except on loopback.
	Issuer string `yaml:"issuer"`
	// The value that the claim `aud` must have.
	Audience string `yaml:"audience"`
	// The claim that is compared with `audience`. The default is `aud`. Amazon Cognito's access tokens have none, so
	// choose `client_id` there.
	AudienceClaim string `yaml:"audience_claim"`
	// The address of the issuer's public keys. By default, the gateway finds it in the issuer's OpenID configuration.
	JWKSURL string `yaml:"jwks_url"`
	// A file with the issuer's public keys as a JSON Web Key Set, instead of `jwks_url`. You can change the file while
	// Andon runs.
	JWKSFile string `yaml:"jwks_file"`
	// A PEM file with the certificate authorities that the gateway trusts when it fetches the keys, instead of the
	// system's.
	CA string `yaml:"ca"`
	// The claims that permit a caller to use the gateway, such as `{roles: [andon.use]}`. Each named claim must have one
	// of its values, and a final `*` matches a prefix. It is required, unless you set `allow_all`.
	Require map[string][]string `yaml:"require"`
	// Accepts every valid token for the audience. Many issuers let any client choose its audience, so prefer `require`.
	AllowAll bool `yaml:"allow_all"`
	// The organization of all the issuer's callers. Set either this or `claims.org`.
	Org string `yaml:"org"`
	// The organizations that `claims.org` may name, or `["*"]` for any.
	Orgs []string `yaml:"orgs"`
	// The claims that identify a caller. A claim's name is tried as it is, and then as a path with dots. A name that
	// begins with `/` is a JSON Pointer, such as `/kubernetes.io/namespace`.
	Claims Claims `yaml:"claims"`
}

// Claims names the claims of a token that identify a caller.
type Claims struct {
	// The claim with the caller's organization. It needs `orgs`.
	Org string `yaml:"org"`
	// The claim with the verified user. The default is `sub`.
	User string `yaml:"user"`
	// The claim with the client, which plays the part of the API key. The default is the first of `azp`, `client_id`,
	// `cid`, `appid` and `sub` that the token has. Andon replaces a client from `sub` with a pseudonym.
	Client string `yaml:"client"`
	// The claim with the caller's service tier.
	Tier string `yaml:"tier"`
	// The claim for each of the caller's attributes, such as `{team: department}`. A list gives several values.
	Attributes map[string]string `yaml:"attributes"`
}

// MaxClaimBytes limits each value that identifies the caller of a token, as it limits those of an API key.
const MaxClaimBytes = 256

// Describe returns which values the issuer's callers can have.
func (i *Issuer) Describe() order.Issuer {
	described := order.Issuer{Name: i.Name, Orgs: i.Orgs, HasTiers: i.Claims.Tier != "", Attributes: slices.Sorted(maps.Keys(i.Claims.Attributes))}
	if i.Org != "" {
		described.Orgs = []string{i.Org}
	}
	return described
}

var issuerName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,31}$`)

func (k *checker) checkIssuers() {
	all := k.Identity.JWT
	if len(all) > 0 && k.Identity.Mode != "keys" {
		k.fail("identity.jwt", "is only read in mode keys. Set gateway.identity.mode to keys, or remove this setting")
	}
	if len(all) > order.MaxIssuers {
		k.fail("identity.jwt", fmt.Sprintf("lists %d issuers, but a gateway can have at most %d", len(all), order.MaxIssuers))
	}
	for n := range all {
		i := &all[n]
		at := fmt.Sprintf("identity.jwt[%d]", n)
		if !issuerName.MatchString(i.Name) {
			k.fail(at+".name", "an issuer needs a name of 1 to 32 letters, digits, - and _, such as corp")
		} else if slices.ContainsFunc(all[:n], func(other Issuer) bool { return strings.EqualFold(other.Name, i.Name) }) {
			k.fail(at+".name", "another issuer has this name. Give each issuer its own")
		}
		if i.Issuer != "" && slices.ContainsFunc(all[:n], func(other Issuer) bool { return other.Issuer == i.Issuer }) {
			k.fail(at+".issuer", "another entry has this issuer, so the gateway could not tell their tokens apart. Merge the two entries")
		}
		if i.Audience == "" {
			k.fail(at+".audience", "is required. Write the value that the claim aud has in tokens for this gateway")
		}
		k.checkKeySource(at, i)
		k.checkPermission(at, i)
		k.checkIssuerOrgs(at, i)
		k.checkClaimedAttributes(at+".claims.attributes", i.Claims.Attributes)
	}
}

func (k *checker) checkKeySource(at string, i *Issuer) {
	checkAddress := func(setting, address string) {
		u, err := url.Parse(address)
		if err != nil || !netproxy.IsSecure(u) || u.User != nil {
			k.fail(at+"."+setting, "must be an https:// URL without credentials. Only an address on loopback may use http://")
		}
	}
	checkAddress("issuer", i.Issuer)
	if i.JWKSURL != "" {
		checkAddress("jwks_url", i.JWKSURL)
	}
	if i.JWKSFile != "" && i.JWKSURL+i.CA != "" {
		k.fail(at+".jwks_file", "cannot be combined with jwks_url or ca, because the gateway then fetches nothing. Remove one of them")
	}
}

func (k *checker) checkPermission(at string, i *Issuer) {
	switch {
	case len(i.Require) == 0 && !i.AllowAll:
		k.fail(at+".require", "is required, because many issuers give any client a token for any audience. "+
			"Name a claim that permits the use of this gateway, such as {roles: [andon.use]}, or set allow_all: true")
	case len(i.Require) > 0 && i.AllowAll:
		k.fail(at+".allow_all", "cannot be combined with require. Remove one of them")
	}
	for _, claim := range slices.Sorted(maps.Keys(i.Require)) {
		values := i.Require[claim]
		if claim == "" || len(values) == 0 || slices.Contains(values, "") {
			k.fail(at+".require", fmt.Sprintf("the claim %q needs a name and at least one value, and no value may be empty", claim))
		}
	}
}

func (k *checker) checkIssuerOrgs(at string, i *Issuer) {
	switch {
	case (i.Org == "") == (i.Claims.Org == ""):
		k.fail(at+".org", "set either org, if all callers belong to one organization, or claims.org")
	case i.Claims.Org != "" && len(i.Orgs) == 0:
		k.fail(at+".orgs", `is required with claims.org. List the organizations that the claim may name, or write ["*"] for any`)
	case i.Org != "" && len(i.Orgs) > 0:
		k.fail(at+".orgs", "is only read with claims.org. Remove it, or replace org with claims.org")
	case i.Org == order.AnyOrg:
		k.fail(at+".org", `must name one organization. To allow any, set claims.org and orgs: ["*"]`)
	case len(i.Orgs) > order.MaxIssuerOrgs:
		k.fail(at+".orgs", fmt.Sprintf(`can list at most %d organizations. To allow any, write ["*"]`, order.MaxIssuerOrgs))
	}
	checkName := func(setting, org string) {
		if wrong := field.Name(org, MaxClaimBytes); wrong != "" {
			k.fail(at+"."+setting, wrong)
		} else if org == "" || order.ReservedOrg(org) {
			k.fail(at+"."+setting, fmt.Sprintf("the name %q is empty or reserved for Andon's own test requests. Choose another name", org))
		}
	}
	if i.Org != "" {
		checkName("org", i.Org)
	}
	for n, org := range i.Orgs {
		checkName(fmt.Sprintf("orgs[%d]", n), org)
	}
}

func (k *checker) checkClaimedAttributes(at string, attributes map[string]string) {
	if len(attributes) > order.MaxIssuerAttributes {
		k.fail(at, fmt.Sprintf("can have at most %d attributes", order.MaxIssuerAttributes))
	}
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		if name == "" || strings.ContainsAny(name, "=,") || field.Name(name, MaxClaimBytes) != "" || attributes[name] == "" {
			k.fail(at, fmt.Sprintf("the attribute %q needs a name without = or a comma, and a claim, as in {team: department}", name))
		}
	}
}

package settings

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpguts"

	"andon/internal/wire/wires"
)

// IdentityHeaders names the request headers that identify a caller. None of them is sent to a provider.
type IdentityHeaders struct {
	// The header that contains the organization, in mode `header`. The default is `Andon-Org`. Set it to `off` if your
	// proxy neither sets nor removes that header. `off` also works for `user`, `key`, `tier` and `attributes`.
	Org string `yaml:"org"`
	// The header that contains the verified end user, in mode `header`. The default is `Andon-User`. In the other
	// modes, Andon treats the value of this header as an unverified claim.
	User string `yaml:"user"`
	// The header that contains the ID of the caller's API key, in mode `header`. The default is `Andon-Key`.
	Key string `yaml:"key"`
	// The header that contains the caller's service tier, in mode `header`. The default is `Andon-Tier`.
	Tier string `yaml:"tier"`
	// The header that contains the caller's attributes as `name=value, name=value`, in mode `header`. The default is
	// `Andon-Attributes`.
	Attributes string `yaml:"attributes"`
	// Additional headers in which any caller can name an unverified end user. Open WebUI's headers are always read.
	ClaimedUsers []string `yaml:"claimed_users"`
	// More headers in which any caller can name its agent session, in addition to `Andon-Session`.
	Sessions []string `yaml:"sessions"`
	// More headers in which any caller can declare use cases, in addition to `Andon-Use-Case`.
	UseCases []string `yaml:"use_cases"`
}

// HeaderOff is the value of a setting in IdentityHeaders for which no header is read.
const HeaderOff = "off"

// CORS says which web pages may call the gateway from a browser.
type CORS struct {
	// The origins of allowed web pages, such as `https://app.example.com`, or `*` for all. `auto` allows all pages in
	// identity mode `keys`, where every request needs an API key, and none in the other modes. An empty list
	// switches CORS off.
	Origins []string `yaml:"origins"`
}

// The values in CORS.Origins that are not origins.
const (
	AnyOrigin   = "*"
	AutoOrigins = "auto"
)

func (k *checker) checkIdentityHeaders() {
	h := &k.Identity.Headers
	check := func(setting string, names ...string) {
		for _, name := range names {
			switch field := "identity.headers." + setting; {
			case name == "":
			case !httpguts.ValidHeaderFieldName(name):
				k.fail(field, fmt.Sprintf("%q is not the name of a header. Write a name such as X-User-Id", name))
			case wires.IsKeyHeader(http.CanonicalHeaderKey(name)) || strings.EqualFold(name, "Cookie"):
				k.fail(field, name+" carries secrets, which Andon would then record as names. Choose another header")
			}
		}
	}
	check("org", h.Org)
	check("user", h.User)
	check("key", h.Key)
	check("tier", h.Tier)
	check("attributes", h.Attributes)
	check("claimed_users", h.ClaimedUsers...)
	check("sessions", h.Sessions...)
	check("use_cases", h.UseCases...)
	for _, s := range [][2]string{{"org", h.Org}, {"key", h.Key}, {"tier", h.Tier}, {"attributes", h.Attributes}} {
		if setting, name := s[0], s[1]; name != "" && name != HeaderOff && k.Identity.Mode != "header" {
			k.fail("identity.headers."+setting, "is only read in mode header. Set gateway.identity.mode, or remove this setting")
		}
	}
}

func (k *checker) checkOrigins() {
	for i, origin := range k.CORS.Origins {
		if origin == AnyOrigin || origin == AutoOrigins {
			continue
		}
		u, err := url.Parse(origin)
		if err != nil || u.Host == "" || strings.Contains(origin, "*") || !strings.EqualFold(origin, u.Scheme+"://"+u.Host) {
			k.fail(fmt.Sprintf("cors.origins[%d]", i), fmt.Sprintf("%q is not an origin. Write the scheme and the host "+
				"without a path or a wildcard, such as https://app.example.com. To switch CORS off, write origins: []", origin))
		}
	}
}

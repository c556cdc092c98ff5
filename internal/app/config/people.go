package config

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/controlconfig"
	"andon/internal/domain/people"
	"andon/internal/gateway/settings"
	"andon/internal/ops"
)

// OIDC is an OpenID Connect provider with which operators log in. Without one there are local
// accounts only.
type OIDC struct {
	// The identity provider's `https://` issuer URL, exactly as it appears in its tokens. Set it to turn on single
	// sign-on.
	Issuer string `yaml:"issuer"`
	// The client ID of the application that you registered for Andon with the identity provider.
	ClientID string `yaml:"client_id"`
	// The application's client secret. Omit it for a public client.
	ClientSecret string `yaml:"client_secret"`
	// The URL to which the provider redirects browsers after login. It must end in `/api/v1/oidc/callback`. The
	// default is that path at `control.url`, or else at `control.listen`.
	RedirectURL string `yaml:"redirect_url"`
	// The claim that determines an operator's roles. Use dots for a nested claim. Andon reads it from the ID token,
	// or else from UserInfo. For Microsoft Entra, use `roles`, because Entra omits `groups` for users in more than
	// 200 groups.
	RoleClaim string `yaml:"role_claim"`
	// The Andon roles to grant for each value of `role_claim`, such as `{sre: [responder]}`.
	Roles RoleMap `yaml:"roles"`
	// Scopes to request in addition to `openid`, `profile` and `email`. For example, some providers send groups only
	// with the scope `groups`.
	Scopes []string `yaml:"scopes"`
	// Your organization's email domains. Set them if the provider identifies users by email address, because only
	// addresses in these domains are matched to team members in the plan.
	NameDomains []string `yaml:"name_domains"`
	// The authentication class (`acr`) to require when operators authenticate again for a sensitive action, for
	// example to enforce a second factor. By default, any recent login is accepted.
	StepUpACR string `yaml:"step_up_acr"`
}

// Sessions says how long log-ins last.
type Sessions struct {
	// How long a login session can be idle before it expires, 5m to 24h.
	Idle time.Duration `yaml:"idle"`
	// The maximum lifetime of a login session, even while it is in use, 15m to 168h.
	Absolute time.Duration `yaml:"absolute"`
}

// RoleMap gives roles to the values of a claim.
type RoleMap map[string][]string

// String returns the map as YAML.
func (m RoleMap) String() string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, quoted(k)+": "+flow(m[k]))
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// Redirect returns the address to which the OpenID Connect provider sends browsers back.
func (c *Control) Redirect() string {
	base := c.URL
	switch {
	case c.OIDC.RedirectURL != "":
		return c.OIDC.RedirectURL
	case base == "":
		base = "http://" + c.Listen
	}
	return strings.TrimRight(base, "/") + ops.EndLogIn.Spec.URL()
}

// Issuer returns the OpenID Connect settings in the form that the control plane uses, or nil if
// there are none.
func (c *Control) Issuer() *controlconfig.OIDC {
	o := &c.OIDC
	if o.Issuer == "" {
		return nil
	}
	return &controlconfig.OIDC{Issuer: o.Issuer, ClientID: o.ClientID, ClientSecret: o.ClientSecret, RedirectURL: c.Redirect(), RoleClaim: o.RoleClaim, Roles: o.Roles, Scopes: o.Scopes,
		NameDomains: o.NameDomains, StepUpACR: o.StepUpACR}
}

// Proxies returns the networks in control.trusted_proxies.
func (c *Control) Proxies() []netip.Prefix { return settings.Networks(c.TrustedProxies) }

// people checks the settings of log-ins.
func (k *checker) people() {
	c := &k.c.Control
	if i := c.Issuer(); i != nil {
		wrong := controlconfig.CheckOIDC(i)
		for _, field := range slices.Sorted(maps.Keys(wrong)) {
			k.fail("control.oidc."+field, wrong[field].Error())
		}
	} else if c.OIDC.ClientID != "" || len(c.OIDC.Roles) > 0 {
		k.fail("control.oidc.issuer", "the identity provider's URL is missing. Set it to the https:// issuer URL, exactly as it appears in the provider's tokens")
	}
	for _, s := range []struct {
		path               string
		value, least, most time.Duration
	}{
		{"control.sessions.idle", c.Sessions.Idle, people.LeastSpan.Idle, people.MostSpan.Idle},
		{"control.sessions.absolute", c.Sessions.Absolute, people.LeastSpan.Absolute, people.MostSpan.Absolute},
	} {
		if s.value < s.least || s.value > s.most {
			k.fail(s.path, "the duration "+span(s.value)+" is out of range", span(s.least)+" to "+span(s.most))
		}
	}
	if c.StepUp != controlconfig.StepUpFactor && c.StepUp != controlconfig.StepUpAlways {
		k.fail("control.step_up", fmt.Sprintf("unknown value %q", c.StepUp), controlconfig.StepUpFactor, controlconfig.StepUpAlways)
	}
	for i, text := range c.TrustedProxies {
		if _, err := settings.ParseNetwork(text); err != nil {
			k.fail(fmt.Sprintf("control.trusted_proxies[%d]", i), err.Error())
		}
	}
}

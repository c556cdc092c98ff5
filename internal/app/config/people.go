package config

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/operators"
	"andon/internal/domain/people"
	"andon/internal/gateway/settings"
)

// OIDC is an OpenID Connect provider with which operators log in. Without one there are local
// accounts only.
type OIDC struct {
	// The provider's `https://` address, exactly as it appears in its tokens.
	Issuer string `yaml:"issuer"`
	// The client ID under which the provider knows this control plane.
	ClientID string `yaml:"client_id"`
	// The client secret. Leave it out for a public client.
	ClientSecret string `yaml:"client_secret"`
	// The address to which the provider sends browsers back. It ends in
	// `/api/v1/oidc/callback`. Left out, it is that path at `control.url`, or else at
	// `control.listen`.
	RedirectURL string `yaml:"redirect_url"`
	// The claim that determines an operator's roles, with dots where it is nested. It is read
	// from the ID token, or else from UserInfo. For Microsoft Entra, use `roles`: it leaves
	// `groups` out for users with more than 200.
	RoleClaim string `yaml:"role_claim"`
	// Which roles each value of the claim gives, such as `{sre: [responder]}`.
	Roles RoleMap `yaml:"roles"`
	// The scopes that are requested besides `openid`, `profile` and `email`, such as `groups`.
	Scopes []string `yaml:"scopes"`
	// Your organization's email domains. If the provider names users by address, only an address
	// in these domains gets the name of a team member in the plan.
	NameDomains []string `yaml:"name_domains"`
	// The authentication class (`acr`) that is required when operators confirm their identity.
	// Left out, any recent log-in counts.
	StepUpACR string `yaml:"step_up_acr"`
}

// Sessions says how long log-ins last.
type Sessions struct {
	// How long a session lasts without being used, 5m to 24h.
	Idle time.Duration `yaml:"idle"`
	// How long a session lasts at most, 15m to 168h.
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
	return strings.TrimRight(base, "/") + "/api/v1/oidc/callback"
}

// Issuer returns the OpenID Connect settings in the form that the control plane uses, or nil if
// there are none.
func (c *Control) Issuer() *core.OIDC {
	o := &c.OIDC
	if o.Issuer == "" {
		return nil
	}
	return &core.OIDC{Issuer: o.Issuer, ClientID: o.ClientID, ClientSecret: o.ClientSecret, RedirectURL: c.Redirect(), RoleClaim: o.RoleClaim, Roles: o.Roles, Scopes: o.Scopes,
		NameDomains: o.NameDomains, StepUpACR: o.StepUpACR}
}

// Proxies returns the networks in control.trusted_proxies.
func (c *Control) Proxies() []netip.Prefix { return settings.Networks(c.TrustedProxies) }

// people checks the settings of log-ins.
func (k *checker) people() {
	c := &k.c.Control
	if i := c.Issuer(); i != nil {
		wrong := operators.CheckOIDC(i)
		for _, field := range slices.Sorted(maps.Keys(wrong)) {
			k.fail("control.oidc."+field, wrong[field].Error())
		}
	} else if c.OIDC.ClientID != "" || len(c.OIDC.Roles) > 0 {
		k.fail("control.oidc.issuer", "missing: its https:// address, exactly as it appears in its tokens")
	}
	for _, s := range []struct {
		path               string
		value, least, most time.Duration
	}{
		{"control.sessions.idle", c.Sessions.Idle, people.LeastSpan.Idle, people.MostSpan.Idle},
		{"control.sessions.absolute", c.Sessions.Absolute, people.LeastSpan.Absolute, people.MostSpan.Absolute},
	} {
		if s.value < s.least || s.value > s.most {
			k.fail(s.path, "is "+span(s.value), span(s.least)+" to "+span(s.most))
		}
	}
	if c.StepUp != operators.StepUpFactor && c.StepUp != operators.StepUpAlways {
		k.fail("control.step_up", fmt.Sprintf("unknown value %q", c.StepUp), operators.StepUpFactor, operators.StepUpAlways)
	}
	for i, text := range c.TrustedProxies {
		if _, err := settings.ParseNetwork(text); err != nil {
			k.fail(fmt.Sprintf("control.trusted_proxies[%d]", i), err.Error())
		}
	}
}

package controlconfig

import (
	"errors"
	"fmt"
	"net/url"

	"andon/authority"
	"andon/internal/lib/netproxy"
	"andon/internal/ops"
)

// When a step-up is needed, in addition to irreversible actions.
const (
	StepUpFactor = "factor" // for accounts with more than a token
	StepUpAlways = "always"
)

// OIDC configures an identity provider whose users may log in.
type OIDC struct {
	Issuer       string // its URL, exactly as in its tokens
	ClientID     string
	ClientSecret string              // "": a public client
	RedirectURL  string              // of ops.EndLogIn, as browsers reach it and as registered with the issuer
	RoleClaim    string              // the claim with the user's roles, in the ID token or else from UserInfo; dots reach into objects: realm_access.roles
	Roles        map[string][]string // value of the claim → roles in Andon
	Scopes       []string            // requested in addition to openid
	NameDomains  []string            // email domains whose addresses can give a name that is in the plan
	StepUpACR    string              // authentication class that a step-up needs; "": any recent log-in
}

// CheckOIDC returns what is wrong with the settings of an identity provider, by field.
func CheckOIDC(o *OIDC) map[string]error {
	out := map[string]error{}
	for field, raw := range map[string]string{"issuer": o.Issuer, "redirect_url": o.RedirectURL} {
		u, err := url.Parse(raw)
		switch {
		case err != nil || u.Host == "" || u.User != nil || u.Fragment != "" || u.RawQuery != "" || u.Scheme != "https" && u.Scheme != "http":
			out[field] = errors.New("must be an https:// URL without credentials, a query or a fragment")
		case u.Scheme == "http" && !netproxy.IsLoopback(u.Hostname()):
			out[field] = errors.New("must use https://, because http:// is allowed only on a loopback address")
		}
	}
	callback := ops.EndLogIn.Spec.URL()
	redirect, err := url.Parse(o.RedirectURL)
	if out["redirect_url"] == nil && err == nil && redirect.Path != callback {
		out["redirect_url"] = errors.New("must end in " + callback)
	}
	if o.ClientID == "" {
		out["client_id"] = errors.New("is required; set it to the client ID that your identity provider assigned to Andon")
	}
	if o.RoleClaim == "" {
		out["role_claim"] = errors.New("is required; set it to the token claim that lists a user's roles, such as groups")
	}
	if len(o.Roles) == 0 {
		out["roles"] = errors.New("is required; map each value of the role claim to Andon roles")
	}
	for value, roles := range o.Roles {
		if value == "" {
			out["roles"] = errors.New("has an empty value; use the values of the role claim as keys")
		} else if _, err := authority.ParseRoles(roles...); err != nil {
			out["roles"] = fmt.Errorf("%q: %w", value, err)
		}
	}
	return out
}

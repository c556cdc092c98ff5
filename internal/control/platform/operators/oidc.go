package operators

import (
	"bytes"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"andon/api"
	"andon/authority"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/syncx"
)

// Bounds of data from the identity provider.
const (
	issuerSkew    = time.Minute // largest difference of the clocks
	issuerTimeout = 10 * time.Second
	issuerRest    = 2 * time.Second // pause before its configuration is fetched again
	maxIssuerBody = 1 << 20
	maxSubject    = 255 // OpenID Connect Core, section 2
	maxClaimRoles = 1000
)

// signatures are the accepted algorithms for tokens, all with key pairs. "none" and
// algorithms with a shared secret are never accepted, whatever the provider's configuration
// lists.
var signatures = []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA}

// issuer is an OpenID Connect provider. Its configuration is fetched when it is first
// needed, so the control plane can start without it.
type issuer struct {
	controlconfig.OIDC
	http *http.Client

	mu       syncx.LongMutex
	provider *oidc.Provider
	offers   discovery // set with provider
	failed   time.Time // when fetching the configuration last failed
}

// discovery is the part of a provider's configuration that package oidc does not return.
type discovery struct {
	JWKS        string   `json:"jwks_uri"`
	Scopes      []string `json:"scopes_supported"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
}

func newIssuer(network netx.Network, o *controlconfig.OIDC) (*issuer, error) {
	for field, err := range controlconfig.CheckOIDC(o) {
		return nil, fmt.Errorf("the single sign-on setting %s is not valid: %w", field, err)
	}
	return &issuer{OIDC: *o, http: &http.Client{
		Transport: bounded{&http.Transport{DialContext: network.DialContext, ForceAttemptHTTP2: true,
			Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSHandshakeTimeout: issuerTimeout}},
		// Only the endpoints in the provider's configuration are used, so that no redirect
		// can send the client secret elsewhere.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// bounded reads each response completely, with a limit on size and time, and closes it.
type bounded struct{ http.RoundTripper }

// RoundTrip returns a response whose body is in memory.
func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(r.Context(), issuerTimeout)
	defer cancel()
	resp, err := b.RoundTripper.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxIssuerBody+1))
	if err == nil && len(data) > maxIssuerBody {
		err = errors.New("the identity provider's response is larger than 1 MiB")
	}
	if err != nil {
		return nil, err
	}
	resp.Body = io.NopCloser(bytes.NewReader(data))
	return resp, nil
}

// reach returns the provider's endpoints, and a context for requests to it.
func (i *issuer) reach(ctx context.Context, now time.Time) (*oidc.Provider, *oauth2.Config, context.Context, error) {
	ctx = oidc.ClientContext(ctx, i.http)
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.provider == nil {
		if rest := issuerRest - now.Sub(i.failed); rest > 0 && rest <= issuerRest {
			return nil, nil, nil, errors.New("the identity provider was unreachable a moment ago; try again shortly")
		}
		p, err := oidc.NewProvider(oidc.ClientContext(context.Background(), i.http), i.Issuer) // used after this request ends
		if err == nil {
			err = p.Claims(&i.offers)
		}
		if err == nil {
			err = i.endpoints(p)
		}
		if err != nil {
			i.failed = now
			return nil, nil, nil, err
		}
		i.provider = p
	}
	scopes := []string{oidc.ScopeOpenID}
	for _, scope := range []string{"profile", "email"} { // for the user's name
		if len(i.offers.Scopes) == 0 || slices.Contains(i.offers.Scopes, scope) {
			scopes = append(scopes, scope)
		}
	}
	return i.provider, &oauth2.Config{ClientID: i.ClientID, ClientSecret: i.ClientSecret, Endpoint: i.provider.Endpoint(), RedirectURL: i.RedirectURL,
		Scopes: slicesx.AppendUnique(scopes, i.Scopes...)}, ctx, nil
}

// endpoints returns an error if the configuration has endpoints that would send secrets
// unencrypted.
func (i *issuer) endpoints(p *oidc.Provider) error {
	e := p.Endpoint()
	for at, raw := range []string{e.AuthURL, e.TokenURL, i.offers.JWKS, e.DeviceAuthURL, p.UserInfoEndpoint()} {
		u, err := url.Parse(raw)
		if raw == "" && at >= 3 { // the last two are optional
			continue
		}
		if err != nil || !netproxy.IsSecure(u) {
			return fmt.Errorf("the identity provider's configuration lists the endpoint %q, which is not an https:// URL", raw)
		}
	}
	return nil
}

// identity is a user as the identity provider describes them. Clients only get it
// encrypted.
type identity struct {
	Subject  string    `json:"s"` // hash of issuer and subject
	Name     string    `json:"n"`
	Verified bool      `json:"v,omitzero"` // the provider controls the name; see nameOf
	Outsider bool      `json:"o,omitzero"` // see isOutsider
	Roles    []string  `json:"r"`
	Proved   time.Time `json:"p,omitzero"` // when the person last confirmed their identity there
}

// verify checks the ID token raw, which came with the access token tok. nonce is "" for the
// device flow, which has none. fresh requires that the person confirmed their identity
// within StepUpFor.
func (c *Service) verify(ctx context.Context, p *oidc.Provider, tok *oauth2.Token, raw, nonce string, fresh bool) (identity, error) {
	i, now := c.Logins.Issuer, c.Cfg.Now()
	t, err := p.VerifierContext(ctx, &oidc.Config{ClientID: i.ClientID, SupportedSigningAlgs: signatures, Now: func() time.Time { return now.Add(-issuerSkew) }}).Verify(ctx, raw)
	if err != nil {
		return identity{}, err
	}
	var claims struct {
		AZP      string `json:"azp"`
		AuthTime *int64 `json:"auth_time"`
		ACR      string `json:"acr"`
	}
	all := map[string]any{}
	if err := errors.Join(t.Claims(&claims), t.Claims(&all)); err != nil {
		return identity{}, err
	}
	switch {
	case nonce != "" && subtle.ConstantTimeCompare([]byte(nonce), []byte(t.Nonce)) != 1:
		return identity{}, errors.New("the ID token's nonce does not match this login")
	case t.Subject == "" || len(t.Subject) > maxSubject:
		return identity{}, errors.New("the ID token's subject is missing or too long")
	case claims.AZP != "" && claims.AZP != i.ClientID, len(t.Audience) > 1 && claims.AZP == "":
		return identity{}, errors.New("the ID token was issued for another client (azp)")
	case t.IssuedAt.After(now.Add(issuerSkew)):
		return identity{}, errors.New("the ID token was issued in the future, so the clocks of Andon and the identity provider differ by more than " + issuerSkew.String())
	}
	who := identity{Subject: c.Logins.subjectHash(t.Issuer, t.Subject)}
	if claims.AuthTime != nil {
		at := time.Unix(*claims.AuthTime, 0).UTC()
		if at.After(now.Add(issuerSkew)) {
			return identity{}, errors.New("the ID token's auth_time is in the future")
		}
		if at.After(now) {
			at = now.UTC().Round(0)
		}
		if i.StepUpACR == "" || claims.ACR == i.StepUpACR {
			who.Proved = at
		}
	}
	if fresh && (who.Proved.IsZero() || now.Sub(who.Proved) >= state.StepUpFor) {
		return identity{}, errNotFresh
	}
	if err := i.addUserInfo(ctx, p, tok, all); err != nil {
		return identity{}, err
	}
	who.Name, who.Verified = i.nameOf(all)
	who.Outsider = i.isOutsider(who)
	v := i.claimed(all)
	if v == nil && i.isOverage(all) {
		return identity{}, &errUnsaid{i.RoleClaim, errors.New("the user is in too many groups")}
	}
	roles, err := i.rolesOf(v)
	if err != nil {
		return identity{}, err
	}
	who.Roles = roles.Names()
	return who, nil
}

var errNotFresh = errors.New("the ID token does not show that the user has just authenticated (auth_time, acr)")

// errUnsaid means that the user's roles are unknown, so the account keeps those that it has. A claim that is missing
// without a cause means no roles: providers such as Keycloak leave out an empty list.
type errUnsaid struct {
	claim string
	cause error
}

func (e *errUnsaid) Error() string {
	return "the claim " + e.claim + " is missing, because " + e.cause.Error()
}

// addUserInfo adds the claims from UserInfo to those of an ID token that lacks the roles or the user name, since some
// providers only have them there.
func (i *issuer) addUserInfo(ctx context.Context, p *oidc.Provider, tok *oauth2.Token, claims map[string]any) error {
	hasRoles := i.claimed(claims) != nil
	if hasRoles && claims["preferred_username"] != nil || p.UserInfoEndpoint() == "" {
		return nil
	}
	more := map[string]any{}
	info, err := p.UserInfo(ctx, oauth2.StaticTokenSource(tok))
	if err == nil {
		err = info.Claims(&more)
	}
	switch {
	case err != nil && hasRoles:
		return nil // A later log-in adds the name.
	case err != nil:
		return &errUnsaid{i.RoleClaim, fmt.Errorf("the UserInfo request to the identity provider failed (%w)", withoutBody(err))}
	case claims["sub"] != info.Subject: // OpenID Connect Core, section 5.3.2
		return errors.New("the identity provider's UserInfo response describes a different user")
	}
	if email, ok := claims["email"].(string); ok && more["email"] != email {
		delete(more, "email_verified") // It is about another address.
	}
	roles := i.claimed(claims)
	if !hasRoles {
		roles = i.claimed(more)
	}
	claims[i.RoleClaim] = roles // also if the claim is nested
	for name, value := range more {
		if claims[name] == nil {
			claims[name] = value
		}
	}
	return nil
}

// isOverage reports whether the provider says that it has left out the claim with the roles because of its size
// (OpenID Connect Core, section 5.6.2, and Microsoft Entra's hasgroups).
func (i *issuer) isOverage(claims map[string]any) bool {
	elsewhere, _ := claims["_claim_names"].(map[string]any)
	outermost, _, _ := strings.Cut(i.RoleClaim, ".")
	hasGroups := claims["hasgroups"] == true || claims["hasgroups"] == "true"
	return elsewhere[i.RoleClaim] != nil || elsewhere[outermost] != nil || hasGroups && i.RoleClaim == "groups"
}

// withoutBody returns only the first part of an error, without the text of a response,
// which may contain data that does not belong in a log.
func withoutBody(err error) error {
	text, _, _ := strings.Cut(strings.TrimPrefix(redacted(err).Error(), "oidc: "), ": ")
	return errors.New(api.Short(text))
}

// claimed returns the claim with the user's roles; nil if it is missing.
func (i *issuer) claimed(claims map[string]any) any {
	if v, ok := claims[i.RoleClaim]; ok {
		return v
	}
	var v any = claims
	for _, name := range strings.Split(i.RoleClaim, ".") {
		m, _ := v.(map[string]any)
		v = m[name]
	}
	return v
}

// rolesOf returns the roles for the claim's values. Values without a mapping give none.
func (i *issuer) rolesOf(v any) (authority.Set, error) {
	var values []string
	switch v := v.(type) {
	case nil:
	case string:
		values = []string{v}
	case []any:
		if len(v) > maxClaimRoles {
			return 0, fmt.Errorf("the role claim %s has %d values, but the limit is %d", i.RoleClaim, len(v), maxClaimRoles)
		}
		for _, x := range v {
			if s, ok := x.(string); ok {
				values = append(values, s)
			}
		}
	default:
		return 0, fmt.Errorf("the role claim %s must be a string or a list of strings", i.RoleClaim)
	}
	var out authority.Set
	for value, names := range i.Roles {
		if slices.Contains(values, value) {
			s, err := authority.ParseRoles(names...)
			if err != nil {
				return 0, err
			}
			out |= s
		}
	}
	return out, nil
}

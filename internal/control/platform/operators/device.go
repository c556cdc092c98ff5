package operators

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/ops"
)

// deviceTrip is the state of a device log-in. The waiting program keeps it, encrypted.
type deviceTrip struct {
	Code     string           `json:"c"`
	Verifier string           `json:"v"`
	Interval int64            `json:"i"`
	Fresh    bool             `json:"f,omitempty"`
	Until    time.Time        `json:"u"`
	Style    oauth2.AuthStyle `json:"s"` // how the provider has accepted the client secret
}

const (
	deviceTripPurpose = "oidc device"
	pollFor           = 20 * time.Second // how long a poll waits
	maxPolls          = 256              // at the same time
	MaxPollsBySource  = 8                // of these, from one address
	maxDeviceTrip     = 30 * time.Minute
)

func (c *Service) deviceRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.BeginDevice, c.beginDevice),
		core.HandleBody(ops.EndDevice, c.endDevice),
	}
}

// beginDevice starts a device log-in. Each uses resources of the identity provider, so they
// are limited per address.
func (c *Service) beginDevice(cl *core.Call, b api.BeginDevice) (api.Device, error) {
	_, conf, ctx, err := c.atIssuer(cl)
	if err != nil {
		return api.Device{}, err
	}
	if conf.Endpoint.DeviceAuthURL == "" {
		return api.Device{}, suggestBrowser(b.Fresh, "not_found", "The identity provider does not support logging in with a device code.")
	}
	if wait := c.Logins.devices.Take(c.Logins.Source(cl.R), c.Cfg.Now()); wait > 0 {
		return api.Device{}, c.tooMany(cl, wait, "Too many device code logins were started from your address. Try again in "+core.Seconds(wait)+"s.")
	}
	verifier := oauth2.GenerateVerifier()
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(verifier)}
	if b.Fresh {
		options = append(options, c.Logins.Issuer.stepUpOptions()...)
	}
	d, style, err := c.Logins.Issuer.beginDevice(ctx, conf, options)
	if _, unanswered := errors.AsType[*url.Error](err); unanswered {
		return api.Device{}, c.reportUnreachable(err)
	}
	if err != nil {
		c.Log.Warn("the identity provider refused to start a device code login", "error", redacted(err))
		return api.Device{}, suggestBrowser(b.Fresh, "oidc_unavailable", "The identity provider refused to start a device code login. The control plane's server log has the cause.")
	}
	until := c.LatestNow().Add(maxDeviceTrip)
	if !d.Expiry.IsZero() && d.Expiry.Before(until) {
		until = d.Expiry.UTC()
	}
	return api.Device{
		UserCode:  d.UserCode,
		URL:       d.VerificationURI,
		Complete:  d.VerificationURIComplete,
		ExpiresAt: until,
		Handle:    c.Logins.Seal(deviceTripPurpose, deviceTrip{d.DeviceCode, verifier, d.Interval, b.Fresh, until, style}),
	}, nil
}

func suggestBrowser(stepUp bool, code, detail string) error {
	p := api.NewProblem(code, detail)
	p.Hint = "Use a browser on this machine instead: andon auth login --browser"
	if stepUp {
		p.Hint = "Use a browser on this machine instead: andon auth step-up --browser"
	}
	return p
}

// beginDevice sends the device authorization request with the client secret, which RFC 8628 (section 3.1) requires and
// package oauth2 leaves out. It tries the form and then Basic authentication, and returns the one that has worked.
func (i *issuer) beginDevice(ctx context.Context, conf *oauth2.Config, options []oauth2.AuthCodeOption) (*oauth2.DeviceAuthResponse, oauth2.AuthStyle, error) {
	if i.ClientSecret == "" {
		d, err := conf.DeviceAuth(ctx, options...)
		return d, oauth2.AuthStyleInParams, err
	}
	if methods := i.offers.AuthMethods; len(methods) == 0 || slices.Contains(methods, "client_secret_post") {
		d, err := conf.DeviceAuth(ctx, append(options, oauth2.SetAuthURLParam("client_secret", i.ClientSecret))...)
		if _, refused := errors.AsType[*oauth2.RetrieveError](err); !refused {
			return d, oauth2.AuthStyleInParams, err
		}
	}
	client := *i.http
	client.Transport = basicAuth{i}
	d, err := conf.DeviceAuth(oidc.ClientContext(ctx, &client), options...)
	return d, oauth2.AuthStyleInHeader, err
}

// basicAuth adds the client's ID and secret to requests (RFC 6749, section 2.3.1).
type basicAuth struct{ issuer *issuer }

// RoundTrip sends a copy of the request with the Authorization header.
func (b basicAuth) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.SetBasicAuth(url.QueryEscape(b.issuer.ClientID), url.QueryEscape(b.issuer.ClientSecret))
	return b.issuer.http.Transport.RoundTrip(r)
}

// endDevice waits up to 20 s for the person to log in, and then opens the session.
func (c *Service) endDevice(cl *core.Call, b api.DevicePoll) (api.Session, error) {
	var t deviceTrip
	if !c.Logins.open(deviceTripPurpose, b.Handle, &t) || !c.LatestNow().Before(t.Until) {
		return api.Session{}, api.NewProblem("login_failed", "This login attempt is unknown or has expired. Start the login again.")
	}
	done := c.Logins.poll(c.Logins.Source(cl.R))
	if done == nil {
		return api.Session{}, c.tooMany(cl, pollFor, "Too many device code logins are in progress. Use a password, a token or a browser ("+ops.BeginLogIn.Spec.Pattern()+") instead.")
	}
	defer done()
	p, conf, ctx, err := c.atIssuer(cl)
	if err != nil {
		return api.Session{}, err
	}
	conf.Endpoint.AuthStyle = t.Style // Otherwise package oauth2 repeats each pending poll in the other style.
	waiting, cancel := context.WithTimeout(ctx, pollFor)
	defer cancel()
	tok, err := conf.DeviceAccessToken(waiting, &oauth2.DeviceAuthResponse{DeviceCode: t.Code, Interval: t.Interval}, oauth2.VerifierOption(t.Verifier))
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return api.Session{}, &core.OtherResponse{Status: http.StatusAccepted, Body: api.DevicePending{State: "pending"}}
	}
	fail := func(err error) (identity, error) {
		c.Log.Warn("rejected the identity provider's response to a device code login", "error", err)
		c.Metrics.Logins.WithLabelValues("failed").Inc()
		return identity{}, suggestBrowser(t.Fresh, "oidc_failed", "The identity provider refused the login or sent an invalid response. Try again, or check the control plane's server log for the cause.")
	}
	if err != nil {
		_, err = fail(redacted(err))
		return api.Session{}, err
	}
	who, err := c.fromToken(ctx, p, tok, "", t.Fresh, fail)
	if err != nil {
		return api.Session{}, err
	}
	return c.loginAs(cl.R.Context(), who)
}

package app

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/record"
	"andon/internal/lib/credential"
	"andon/internal/lib/timex"
	"andon/internal/ops"
)

// Times for a gateway that joins a control plane.
const (
	joinTime        = 15 * time.Second // for one request
	dialControlTime = 5 * time.Second
	joinAgain       = 500 * time.Millisecond
	renewLook       = time.Minute         // between checks; short, since the clock may jump and the authority may be replaced
	renewAlarm      = 14 * 24 * time.Hour // how long before a certificate expires failed renewals raise an alarm
)

// joinNow makes sure that the gateway has its own credentials, if it has a join token or has
// joined before. If a new token fails, the gateway keeps using the credentials it has: a bad
// token must not stop it from enforcing.
func (a *App) joinNow(ctx context.Context) error {
	c := &a.cfg.Gateway
	name := a.cfg.JoinedAs()
	var token credential.Token
	if c.Join != "" {
		var err error
		if token, err = credential.ParseToken(c.Join); err != nil {
			return fmt.Errorf("gateway.join: %w", err)
		}
		if a.cfg.Given("gateway.name") && c.Name != token.Gateway {
			return fmt.Errorf("the token in gateway.join is for gateway %s, but gateway.name is %s. Remove gateway.name, or create a join token for that name", token.Gateway, c.Name)
		}
		name = token.Gateway
	}
	if name == "" {
		return nil
	}
	c.Name = name
	dir := a.cfg.Layout().Gateway(name)
	j, err := credential.OpenJoined(dir)
	missing := errors.Is(err, fs.ErrNotExist)
	if c.Join != "" && (missing || err == nil && !j.By(token)) {
		fresh, joinErr := a.join(ctx, dir, token)
		switch {
		case joinErr == nil:
			j, err = fresh, nil
		case missing:
			return joinErr
		default:
			a.log.Error("cannot join the control plane with the new join token, so the gateway keeps using its previous certificate", "error", joinErr)
		}
	}
	if err != nil {
		return err
	}
	a.joined = j
	a.applyGrant(j.Grant())
	return nil
}

// applyGrant applies the grant's values to settings that the configuration leaves out, and adds its
// keys to the trusted ones.
func (a *App) applyGrant(g credential.Grant) {
	c := &a.cfg.Gateway
	c.Bus = cmp.Or(c.Bus, g.Bus)
	if lease, err := time.ParseDuration(g.Lease); err == nil && lease > 0 && !a.cfg.Given("gateway.lease") {
		c.Lease = lease
	}
	c.Trust = append(c.Trust, g.Trust...)
	c.EmergencyTrust = append(c.EmergencyTrust, g.EmergencyTrust...)
	if c.PseudonymKey == "" {
		c.PseudonymKey = g.PseudonymKey
		if len(g.Pseudonyms) > 0 {
			a.pseudonyms = record.PseudonymsOf(g.Pseudonyms)
		}
	}
}

// join exchanges a join token for credentials. It retries while the control plane cannot be
// reached, until ctx ends. A refusal is final.
func (a *App) join(ctx context.Context, dir string, t credential.Token) (*credential.Joined, error) {
	key, err := credential.OpenKey(dir)
	if err != nil {
		return nil, err
	}
	body, err := prepareJoin(key, t.Gateway, t.Secret)
	if err != nil {
		return nil, err
	}
	var vouched []*x509.Certificate
	dial := credential.Trusted{Pin: t.Pin}.Client(nil, func(chain []*x509.Certificate) { vouched = chain })
	for {
		var g credential.Grant
		err := a.callControl(ctx, t.Control, ops.JoinGateway.Spec, dial, body, &g)
		if err == nil {
			j, err := credential.Keep(dir, g, key, t, vouched)
			if err == nil {
				a.log.Info("joined the control plane", "gateway", g.Gateway, "credential", g.Credential, "control", g.Control, "bus", g.Bus)
			}
			return j, err
		}
		var op *net.OpError
		if !errors.As(err, &op) || op.Op != "dial" {
			return nil, fmt.Errorf("cannot join the control plane at %s: %w", t.Control, err)
		}
		a.log.Warn("cannot reach the control plane to join it; retrying", "error", err)
		if timex.Sleep(ctx, joinAgain) != nil {
			return nil, fmt.Errorf("cannot join the control plane at %s: %w", t.Control, err)
		}
	}
}

// prepareJoin returns the body of a gateway's request to join.
func prepareJoin(key *ecdsa.PrivateKey, gateway, secret string) ([]byte, error) {
	request, err := credential.NewRequest(key)
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(map[string]string{"gateway": gateway, "secret": secret, "request": request})
	if err != nil {
		return nil, fmt.Errorf("cannot prepare the request to join the control plane: %w", err)
	}
	return body, nil
}

// keepJoined renews the gateway's certificate before it expires, or when the installation's
// authority is replaced. It returns when ctx ends.
func (a *App) keepJoined(ctx context.Context) {
	said := ""
	for {
		cert, _ := a.joined.Certificate() // never fails after joining
		due := !time.Now().Before(credential.RenewAt(cert.Leaf))
		moves, err := a.followAuthorities(ctx)
		if a.cfg.Gateway.Ephemeral() && isCredentialRefused(err) {
			err = a.rejoin(ctx)
		} else if due || moves {
			if err = a.renew(ctx); err == nil {
				a.followAuthorities(ctx) // confirms to the control plane that the new certificate works
			}
		}
		left := time.Until(cert.Leaf.NotAfter)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			said = ""
		case due && left < renewAlarm:
			a.log.Error("ALARM: this gateway's certificate expires soon and cannot be renewed", "ends", cert.Leaf.NotAfter, "error", err)
		case refusesUs(err):
			if said != err.Error() {
				a.log.Error("ALARM: this gateway can no longer connect to its control plane, and keeps enforcing the last policy that it received", "error", err)
			}
			said = err.Error()
		case said != err.Error(): // log each error once: an old or unreachable control plane would repeat it every minute
			a.log.Warn("cannot get certificate updates from the control plane; retrying", "ends", cert.Leaf.NotAfter, "error", err)
			said = err.Error()
		}
		mayHelp := a.cfg.Gateway.Ephemeral() || !due && !refusesUs(err) && !isCredentialRefused(err)
		if a.awaitCredentialCheck(ctx, mayHelp) != nil {
			return
		}
	}
}

// followAuthorities fetches the list of authorities that may sign the control plane's certificate, and keeps
// it. moves reports whether the gateway can get a certificate from another authority than its
// current one.
func (a *App) followAuthorities(ctx context.Context) (moves bool, err error) {
	var now api.JoinAuthorities
	if err := a.callAnyControl(ctx, ops.ListJoinAuthorities.Spec, []byte("{}"), &now); err != nil {
		return false, a.withAdvice(fmt.Errorf("cannot get the current CA certificates from the control plane: %w", err))
	}
	if len(now.Buses) > 0 && !a.gateway.HasLease() { // The gateway may know only the bus of a standby.
		a.tryBuses(now.Buses)
	}
	if err := a.joined.Learn(now.Authorities); err != nil {
		return false, err
	}
	return now.Issuer != a.joined.Issuer() && slices.Contains(a.joined.Knows(), now.Issuer), nil
}

func (a *App) renew(ctx context.Context) error {
	g := a.joined.Grant()
	body, err := json.Marshal(api.Renew{Knows: a.joined.Knows()})
	if err != nil {
		return fmt.Errorf("cannot renew the gateway's certificate: %w", err)
	}
	if err := a.callAnyControl(ctx, ops.RenewCredential.Spec, body, &g); err != nil {
		return a.withAdvice(fmt.Errorf("cannot renew the gateway's certificate: %w", err))
	}
	if err := a.joined.Renewed(g); err != nil {
		return err
	}
	a.log.Info("renewed this gateway's certificate", "credential", g.Credential, "authority", a.joined.Issuer())
	return nil
}

// refusesUs reports whether the gateway or the control plane rejected the other's certificate.
// Retrying does not fix that.
func refusesUs(err error) bool {
	var op *net.OpError
	return errors.Is(err, credential.ErrAuthority) || errors.As(err, &op) && op.Op == "remote error"
}

// withAdvice adds advice to an error that means that the gateway cannot connect any more.
func (a *App) withAdvice(err error) error {
	if !refusesUs(err) {
		return err
	}
	name := a.joined.Grant().Gateway
	return fmt.Errorf("%w. Either the certificate authority was replaced while this gateway was offline, or the address now belongs to another installation. Let the gateway join again with a new token: andon gateways join-tokens create --gateway %s", err, name)
}

// callControl sends one request and decodes the answer into out. It does not follow redirects.
func (a *App) callControl(ctx context.Context, base string, operation *ops.Spec, c *tls.Config, body []byte, out any) error {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	transport := &http.Transport{TLSClientConfig: c, DisableKeepAlives: true, DialContext: a.Network.Dialer(net.Dialer{Timeout: dialControlTime})}
	return sendToControl(ctx, transport, base, operation, body, 1<<20, out)
}

// sendToControl is callControl with a given transport, and a limit on the bytes of the response.
func sendToControl(ctx context.Context, transport *http.Transport, base string, operation *ops.Spec, body []byte, limit int64, out any) error {
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	req, err := http.NewRequestWithContext(ctx, operation.Method(), base+operation.URL(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, limit))
	if err != nil {
		return fmt.Errorf("cannot read the control plane's response: %w", err)
	}
	if resp.StatusCode/100 != 2 {
		p := controlRefusal{status: resp.StatusCode}
		if json.Unmarshal(data, &p, json.MatchCaseInsensitiveNames(true)) == nil && p.Detail != "" {
			return &p
		}
		return fmt.Errorf("the control plane responded with status %s", resp.Status)
	}
	if out == nil {
		return nil
	}
	if kind := resp.Header.Get("Content-Type"); !strings.HasPrefix(kind, "application/json") {
		return fmt.Errorf("the response has content type %q instead of JSON, so check that the address belongs to the control plane", kind)
	}
	return json.Unmarshal(data, out)
}

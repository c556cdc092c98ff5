package control

import (
	"context"
	"crypto/x509"
	"encoding/json/jsontext"
	"fmt"
	"net/http"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/statuspages"
	"andon/internal/control/monitoring/peers"
	"andon/internal/control/monitoring/reports"
	"andon/internal/control/platform/operators"
	"andon/internal/control/recovery/appeals"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/order"
)

// Methods for the program that runs the control plane in its own process.

// EnsureOperator creates an operator with the role administrator if there is none of that
// name. See operators.Service.
func (c *Control) EnsureOperator(name string) (token string, created bool, err error) {
	return c.operators.EnsureOperator(name)
}

// EnsureOperatorWithToken is EnsureOperator with a token that the caller has chosen.
func (c *Control) EnsureOperatorWithToken(name, token string) (created bool, err error) {
	return c.operators.EnsureOperatorWithToken(name, token)
}

// ReplaceToken gives an operator a new token. The old one becomes invalid.
func (c *Control) ReplaceToken(name string) (token string, err error) {
	return c.operators.ReplaceToken(name)
}

// Configure replaces the models that the configuration names, and their names at the providers.
func (c *Control) Configure(models []api.Model, upstreamNames map[string][]string) {
	c.registry.Configure(models)
	c.Update(func(*state.State) {
		c.Cfg.UpstreamNames = upstreamNames
	})
}

// ConfigureAlerts replaces the alert destinations of the configuration file. They must be valid.
func (c *Control) ConfigureAlerts(destinations []controlconfig.AlertEndpoint) {
	c.alerts.Configure(destinations)
}

// ConfigureMail replaces the mail server for notices. With nil, no mail is sent.
func (c *Control) ConfigureMail(server *channel.SMTP) error { return c.notices.ConfigureMail(server) }

// TokenValid reports whether a token is an operator's valid token.
func (c *Control) TokenValid(token string) bool { return c.operators.TokenValid(token) }

// LocalLink returns the path of a console page that logs a browser on this machine in; "" if
// there is no such operator. With many it works more than once, until Stop.
func (c *Control) LocalLink(name string, many bool) string {
	secret := c.operators.LocalLink(name, many)
	if secret == "" {
		return ""
	}
	return "/login?link=" + secret
}

// Readmit gives an operator who has lost their credentials a new token.
func (c *Control) Readmit(name string) (id, token string, err error) {
	return c.operators.Readmit(name)
}

// EnsureKey returns a caller's key with the data in spec, and creates it if there is none.
// See callers.Service.
func (c *Control) EnsureKey(spec order.Key) (key order.Key, text string, created bool, err error) {
	return c.callers.EnsureKey(spec)
}

// RevokeKey revokes the API key with a hash, if there is a valid one.
func (c *Control) RevokeKey(hash, reason string) error {
	_, err := c.Execute(context.Background(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		key := s.KeyHashes[hash]
		if key == nil {
			return nil, nil
		}
		return callers.DraftRevocation(s, nil, key.ID, reason, "")
	})
	if err != nil {
		return fmt.Errorf("cannot revoke an API key: %w", err)
	}
	return nil
}

// Admits returns the gateway that a client certificate belongs to, or an error.
func (c *Control) Admits(cert *x509.Certificate) (gateway string, err error) {
	return c.trust.Admits(cert)
}

// AddErasures takes signed erasures and revocations from a standby, and repeats those that the ledger lacks.
func (c *Control) AddErasures(ctx context.Context, signed []jsontext.Value) (err error) {
	if len(signed) > 0 {
		_, err = c.reconcile.CompareErasures(ctx, &order.ErasedSet{Signed: signed})
	}
	return err
}

// OrderKey returns the public key that orders are verified with.
func (c *Control) OrderKey() order.PublicKey { return c.trust.OrderKey() }

// Anchor returns the oldest key from which gateways can be led to the current one.
func (c *Control) Anchor() order.PublicKey { return c.trust.Anchor() }

// Reports returns the store behind the public report form.
func (c *Control) Reports() *reports.Service { return c.reports }

// Peers returns the service behind the inbox for peers.
func (c *Control) Peers() *peers.Service { return c.peers }

// Appeals returns the store behind the public form for appeals.
func (c *Control) Appeals() *appeals.Service { return c.appeals }

// StatusPages returns the writer of the status page.
func (c *Control) StatusPages() *statuspages.Service { return c.statusPages }

// Source returns the address or network that a request comes from, behind the trusted proxies.
func (c *Control) Source(r *http.Request) string { return c.operators.Logins.Source(r) }

// OperatorRemoved reports whether an operator with the name was removed, and no other has it.
func (c *Control) OperatorRemoved(name string) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		return operators.Removed(s, name)
	})
}

// NoteStartingNode tells gateways of a control plane that is still rebuilding its state.
func (c *Control) NoteStartingNode(n order.Node) { c.fleet.NoteStartingNode(n) }

package trust

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/control/state/certs"
	"andon/internal/lib/credential"
)

const (
	maxJoinTokens    = 1000 // open at the same time
	maxJoinHosts     = 16
	defaultJoinToken = time.Hour
	minJoinToken     = time.Minute
	maxJoinToken     = 7 * 24 * time.Hour
)

// Certified returns an error if operators need a client certificate and the request has
// none. A gateway's certificate does not count.
func (c *Service) Certified(r *http.Request) error {
	if !c.Cfg.ClientCerts {
		return nil
	}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		if _, err := credential.Of(r.TLS.PeerCertificates[0]); err != nil {
			return nil
		}
	}
	return api.NewProblem("unauthenticated", "This control plane requires a TLS client certificate in addition to your token. Use a certificate issued by the authority in control.tls.client_ca.")
}

// Admits checks a certificate of the installation that is used on the bus or the API. It
// returns the gateway that it belongs to, or an error.
func (c *Service) Admits(cert *x509.Certificate) (gateway string, err error) {
	j := c.Cfg.Joining
	if j == nil {
		return "", api.NewProblem("join_unavailable", "This control plane has no certificate authority, so it does not accept gateway certificates.")
	}
	id, _, err := j.CA.Holder(cert)
	if err != nil {
		return "", api.NewProblem("credential_refused", err.Error())
	}
	key := credential.KeyPrint(cert.RawSubjectPublicKeyInfo)
	if err := c.inForce(id, key); err != nil {
		if credential.IsEphemeral(id.ID) {
			c.registry.ListReturned(id.Name)
		} else {
			c.listUnknown(id, key)
		}
		return "", err
	}
	return id.Name, nil
}

// inForce returns an error unless the ledger has this credential as the gateway's current one.
func (c *Service) inForce(id credential.Identity, key string) error {
	return core.Read(c.Core, func(s *state.State) error {
		cr := s.Join.Credentials[id.Name]
		switch {
		case cr == nil || cr.ID != id.ID && cr.Active():
			return api.NewProblem("credential_refused", fmt.Sprintf("This control plane does not recognize credential %s of gateway %s. Join the gateway again with a new join token.", api.Short(id.ID), id.Name))
		case !cr.Active():
			p := api.NewProblem("credential_refused", fmt.Sprintf("The credential of gateway %s was revoked. Join the gateway again with a new join token.", id.Name))
			p.Revoked = cr.ID == id.ID // A restored backup may know only an earlier credential of that name.
			return p
		case cr.Key != key:
			return api.NewProblem("credential_refused", fmt.Sprintf("Credential %s of gateway %s was issued for a different private key. Join the gateway again with a new join token.", id.ID, id.Name))
		}
		return nil
	})
}

// listUnknown lists a refused gateway as stale if the installation has issued its certificate and
// the ledger has no record of that: it joined after the backup that was restored. It still serves
// callers, so no correction may count as enforced everywhere. It stays refused, since it may also
// have been revoked after the backup.
//
// A gateway is listed once for each start, so that an operator can remove it.
func (c *Service) listUnknown(id credential.Identity, key string) {
	known := core.Read(c.Core, func(s *state.State) bool {
		return c.unknown[id.Name] || slices.ContainsFunc(s.Join.CredList, func(cr *certs.Credential) bool { return cr.ID == id.ID && cr.Key == key })
	})
	if known {
		return
	}
	c.Update(func(*state.State) { c.markUnknown(id) })
}

// markUnknown lists a gateway as one that the audit log does not know. Call it inside Update.
func (c *Service) markUnknown(id credential.Identity) {
	p := c.registry.Points[id.Name]
	switch {
	case p == nil && len(c.registry.Points) >= core.MaxPoints:
		return
	case p == nil:
		p = &registry.Point{Gateway: id.Name, Known: true} // there is no description to record
		c.registry.Add(p)
	case !p.Seen.IsZero(): // another process has connected under this name
		return
	}
	c.unknown[id.Name], p.Unrecorded, p.Returned = true, true, time.Time{}
	p.Err = "the gateway gets no policy updates, because it joined after the restored backup was taken and may have been revoked since. If you still trust the gateway, let it join again: andon gateways join-tokens create --gateway " + id.Name
}

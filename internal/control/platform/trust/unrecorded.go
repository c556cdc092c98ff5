package trust

import (
	"crypto/subtle"
	"net/http"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/credential"
)

// A pod that joins while the ledger cannot be written gets a certificate that the ledger lacks. That is good for
// check-ins and for leaving. For the bus and a lease, the pod must join again once the ledger can record it.

// Gateway is the sender of a request.
type Gateway struct {
	Name       string
	Credential string // its ID
	IsRecorded bool   // The ledger has this credential as the gateway's current one.
}

// IdentifyGateway returns the gateway whose certificate a request has. If the ledger lacks that credential, the gateway
// must also know the current join secret, so a rotation of the secret shuts out former pods.
func (c *Service) IdentifyGateway(r *http.Request, secret string) (Gateway, error) {
	j, err := c.joining()
	if err != nil {
		return Gateway{}, err
	}
	if !hasCertificate(r) {
		return Gateway{}, refuseWithoutCertificate()
	}
	cert := r.TLS.PeerCertificates[0]
	id, _, err := j.CA.Holder(cert)
	if err != nil {
		return Gateway{}, api.NewProblem("credential_refused", err.Error())
	}
	gateway := Gateway{Name: id.Name, Credential: id.ID}
	refusal := c.inForce(id, credential.KeyPrint(cert.RawSubjectPublicKeyInfo))
	if refusal == nil {
		gateway.IsRecorded = true
		return gateway, nil
	}
	knowsSecret := j.Secret != "" && subtle.ConstantTimeCompare([]byte(secret), []byte(j.Secret)) == 1
	if !credential.IsEphemeral(id.ID) || !knowsSecret {
		return Gateway{}, refusal
	}
	mayJoin := core.Read(c.Core, func(s *state.State) bool {
		token := s.Join.Hashes[c.secretHash()]
		holder := s.Join.Credentials[id.Name]
		isNameFree := holder == nil || holder.Ephemeral() && holder.Active()
		return token != nil && token.Revoked.IsZero() && isNameFree
	})
	if !mayJoin {
		return Gateway{}, refusal
	}
	return gateway, nil
}

// HasGatewayCertificate reports whether a request has a certificate that this installation has issued.
func (c *Service) HasGatewayCertificate(r *http.Request) bool {
	if c.Cfg.Joining == nil || !hasCertificate(r) {
		return false
	}
	_, _, err := c.Cfg.Joining.CA.Holder(r.TLS.PeerCertificates[0])
	return err == nil
}

func hasCertificate(r *http.Request) bool { return r.TLS != nil && len(r.TLS.PeerCertificates) > 0 }

func refuseWithoutCertificate() error {
	return api.NewProblem("credential_refused", "The request has no client certificate. Send it over TLS with the gateway's certificate.")
}

// Package credential manages the TLS credentials of an installation: its own certificate
// authority, the certificates that this issues, the sources of certificates for TLS listeners,
// and the one-time join tokens of gateways.
//
// It guarantees:
//
//   - A certificate of the installation says what its holder is (the control plane, or one
//     gateway), and clients check that. A gateway's certificate is never accepted as the
//     control plane's, whatever hosts it names.
//   - Private keys are created where they are used, are stored in files of mode 0600, and are
//     never sent, logged or included in an error.
//   - A certificate is renewed after a third of its life, and changed files are loaded without
//     a restart. If new files cannot be used, the old certificate stays in use, and the alarm
//     function is called.
//   - Certificates are valid from a day before they were issued, so that a machine whose clock
//     is behind by less than that accepts them.
//
// All functions and types are safe for concurrent use, except where noted.
package credential

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// The roles in certificates.
const (
	RoleControl = "control" // the control plane
	RoleGateway = "gateway" // one gateway: client of the bus and the control plane, server for its callers
)

// Identity is the holder that a certificate of the installation names, in the URI
// andon://ROLE/NAME/ID.
type Identity struct {
	Role string
	Name string // the gateway's name; "" for the control plane
	ID   string // id of a gateway's credential, by which it is revoked; "": the certificate is only for serving callers
}

func (i Identity) uri() *url.URL {
	u := &url.URL{Scheme: "andon", Host: i.Role}
	if i.Name != "" {
		u.Path = "/" + i.Name + "/" + i.ID
	}
	return u
}

// ErrIdentity means that a certificate does not name a valid holder.
var ErrIdentity = errors.New("the certificate belongs to neither the control plane nor a gateway")

// Of returns the holder that a certificate names. The caller has to verify the certificate
// itself.
func Of(cert *x509.Certificate) (Identity, error) {
	var found []Identity
	for _, u := range cert.URIs {
		if u.Scheme != "andon" {
			continue
		}
		id := Identity{Role: u.Host}
		if rest, ok := strings.CutPrefix(u.Path, "/"); ok {
			id.Name, id.ID, _ = strings.Cut(rest, "/")
		}
		if id.uri().String() != u.String() {
			return Identity{}, ErrIdentity
		}
		found = append(found, id)
	}
	if len(found) != 1 {
		return Identity{}, ErrIdentity
	}
	id := found[0]
	control := id == Identity{Role: RoleControl}
	gateway := id.Role == RoleGateway && NameValid(id.Name) && (id.ID == "" || NameValid(id.ID))
	if !control && !gateway {
		return Identity{}, ErrIdentity
	}
	return id, nil
}

// MaxName is the longest name of a gateway that has a credential, in bytes.
const MaxName = 64

// NameValid reports whether a gateway with this name can have a credential: the name becomes
// part of a certificate and of subjects on the bus.
func NameValid(name string) bool {
	if name == "" || len(name) > MaxName {
		return false
	}
	for _, r := range name {
		if !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_') {
			return false
		}
	}
	return true
}

// Fingerprint returns the SHA-256 of a certificate, in hex.
func Fingerprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return hex.EncodeToString(sum[:])
}

// KeyPrint returns the SHA-256 of the public key of a certificate or a certificate request, in
// hex.
func KeyPrint(rawSubjectPublicKeyInfo []byte) string {
	sum := sha256.Sum256(rawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// Trusted says which certificates a client accepts as the control plane's.
type Trusted struct {
	CA     *x509.CertPool // the installation's authorities: their certificates are accepted by their role
	Others *x509.CertPool // other authorities: their certificates are accepted by host name; nil: the system's, or none if CA is set
	Pin    string         // fingerprint of one certificate of the chain, which is then the only authority; replaces the other two fields
}

// Client returns a TLS configuration for connections to the control plane or its bus. If own
// is not nil, it supplies the client certificate. If seen is not nil, it gets each chain that
// was accepted.
func (b Trusted) Client(own func() (*tls.Certificate, error), seen func(chain []*x509.Certificate)) *tls.Config {
	return ClientOf(func() Trusted { return b }, own, seen)
}

// ClientOf is Believed.Client for trust that can change: it calls believed for each handshake.
func ClientOf(believed func() Trusted, own func() (*tls.Certificate, error), seen func(chain []*x509.Certificate)) *tls.Config {
	c := &tls.Config{
		MinVersion: tls.VersionTLS13,
		// VerifyConnection below replaces the usual check, which only looks at the host name.
		InsecureSkipVerify: true,
	}
	c.VerifyConnection = func(s tls.ConnectionState) error {
		chain, err := believed().verify(s.PeerCertificates, s.ServerName)
		if err == nil && seen != nil {
			seen(chain)
		}
		return err
	}
	if own != nil {
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own() }
	}
	return c
}

// verify returns the verified chain, the leaf first.
func (b Trusted) verify(presented []*x509.Certificate, host string) ([]*x509.Certificate, error) {
	if len(presented) == 0 {
		return nil, errors.New("cannot verify the control plane, because the server presented no certificate")
	}
	ours, others := b.CA, b.Others
	if b.Pin != "" {
		ours, others = x509.NewCertPool(), nil
		found := false
		for _, c := range presented {
			if Fingerprint(c) == b.Pin {
				ours.AddCert(c)
				found = true
			}
		}
		if !found {
			return nil, errors.New("cannot verify the control plane, because none of its certificates matches the fingerprint in the join token; either another control plane is at this address, or the connection is being intercepted")
		}
		others = ours
	}
	between := x509.NewCertPool()
	for _, c := range presented[1:] {
		between.AddCert(c)
	}
	leaf := presented[0]
	opts := x509.VerifyOptions{Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	var first error
	if ours != nil {
		opts.Roots = ours
		chains, err := leaf.Verify(opts)
		if err == nil {
			id, wrong := Of(leaf)
			switch {
			case wrong == nil && id.Role == RoleControl:
				return chains[0], nil
			case wrong == nil: // a gateway's, whatever hosts it names
				return nil, fmt.Errorf("cannot verify the control plane, because the server presented the certificate of gateway %s", id.Name)
			}
			err = errors.New("the certificate does not identify the server as the control plane")
		}
		first = err
	}
	if others == nil && b.CA != nil && b.Pin == "" {
		return nil, fmt.Errorf("cannot verify the control plane: %w", replaced(first, leaf))
	}
	opts.Roots, opts.DNSName = others, host
	chains, err := leaf.Verify(opts)
	if err != nil {
		return nil, fmt.Errorf("cannot verify the control plane: %w", replaced(errors.Join(first, err), leaf))
	}
	return chains[0], nil
}

// ErrAuthority means that the control plane's certificate comes from an authority of Andon
// that is not trusted here: another installation's, or a newer one of this installation.
var ErrAuthority = errors.New("the server's certificate comes from an Andon certificate authority that this machine does not trust; check whether the authority was replaced: andon gateways ca show")

// replaced adds the usual cause to an error about an unknown authority or an expired
// certificate.
func replaced(err error, leaf *x509.Certificate) error {
	var unknown x509.UnknownAuthorityError
	if _, wrong := Of(leaf); wrong == nil && errors.As(err, &unknown) {
		return fmt.Errorf("%w: %w", ErrAuthority, err)
	}
	return clocked(err)
}

// clocked adds the usual cause to an error about an expired certificate.
func clocked(err error) error {
	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		return fmt.Errorf("%w (or this machine's clock is wrong)", err)
	}
	return err
}

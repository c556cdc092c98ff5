package term

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"andon/internal/lib/credential"
	"andon/internal/lib/keyfile"
)

// whereCA says how to get the file for --ca.
const whereCA = "a copy of ca.crt from the control plane's data folder (andon-data/ca.crt; with a package, /var/lib/andon/data/ca.crt)"

// Authorities returns the CAs of --ca or ANDON_CA; nil means those of the system.
func (c *Command) Authorities() (*x509.CertPool, error) {
	file := cmp.Or(c.ca, c.Getenv("ANDON_CA"))
	if file == "" {
		return nil, nil
	}
	pool, err := credential.ReadPool(file)
	if err != nil {
		return nil, Usagef("Set --ca to "+whereCA+".", "%v", err)
	}
	return pool, nil
}

// trustedRoots returns which certificates are accepted from a control plane, and the authorities in
// PEM if they were given: with --ca or ANDON_CA, by the data folder here, or at the last login.
func (c *Command) trustedRoots(base string, here *Here, kept *KeptLogin) (*credential.Trusted, string, error) {
	file := cmp.Or(c.ca, c.Getenv("ANDON_CA"))
	if file != "" { // accept the certificate by the role in it, or by the host name
		pool, err := c.Authorities()
		if err != nil {
			return nil, "", err
		}
		text, err := keyfile.Read(file)
		return &credential.Trusted{CA: pool, Others: pool}, string(text), err
	}
	if !strings.HasPrefix(base, "https://") {
		return nil, "", nil
	}
	if here.certificate != "" {
		pin, err := credential.PinOf(here.certificate)
		return &credential.Trusted{Pin: pin}, "", err
	}
	if here.authority != "" {
		if text, err := os.ReadFile(here.authority); err == nil {
			if pool, err := credential.PoolOf(text); err == nil {
				return &credential.Trusted{CA: pool}, string(text), nil
			}
		}
	}
	if kept.Authority != "" {
		pool, err := credential.PoolOf([]byte(kept.Authority))
		return &credential.Trusted{CA: pool, Others: pool}, kept.Authority, err
	}
	return nil, "", nil // those of the system
}

// SecuredGateway returns a client for a gateway, whose certificate must match the host name.
func (c *Command) SecuredGateway(h *http.Client, pool *x509.CertPool) *http.Client {
	transport := h.Transport.(*http.Transport)
	transport.DialContext = c.Network.Dialer(net.Dialer{Timeout: 10 * time.Second})
	transport.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	return h
}

// unknownAuthority reports whether an error means that a certificate comes from an unknown CA.
func unknownAuthority(err error) bool {
	var unknown x509.UnknownAuthorityError
	return errors.As(err, &unknown)
}

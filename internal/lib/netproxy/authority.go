package netproxy

import (
	"crypto/x509"
	"errors"
	"fmt"
)

// ExtraCAVariable names PEM files with private certificate authorities, separated as in PATH. The program adds them
// to the system's roots when it starts.
const ExtraCAVariable = "ANDON_EXTRA_CA_CERTS"

// ExplainAuthority adds advice to an error about an unknown certificate authority, and returns others unchanged.
func ExplainAuthority(err error) error {
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return fmt.Errorf("%w; to trust a private CA, set %s to its certificate file", err, ExtraCAVariable)
	}
	return err
}

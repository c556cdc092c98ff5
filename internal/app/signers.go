package app

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"andon/internal/lib/keyring"
	"andon/order"
)

// firstKey is the default source of the key that signs orders.
const firstKey = "file:order.key"

var keyName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,99}$`)

// openSigner opens a signing key. source comes from the configuration or from an operator. An
// operator can only name files in one folder, and only the configured PKCS#11 module is ever
// loaded.
func (a *App) openSigner(source string, create bool) (order.Signer, error) {
	source = cmp.Or(source, firstKey)
	name, isFile := strings.CutPrefix(source, "file:")
	if !isFile {
		c := &a.cfg.Control
		k, err := keyring.Config{Agent: c.KeyAgent, Module: c.PKCS11, PIN: c.PKCS11PIN}.Open(source)
		if errors.Is(err, keyring.ErrSource) && !strings.HasPrefix(source, "agent:") && !strings.HasPrefix(source, "pkcs11:") {
			return order.Signer{}, fmt.Errorf("%.80q is not a valid signing key. The value must begin with file:, agent: or pkcs11:, followed by the key's name", source)
		}
		if err != nil {
			return order.Signer{}, err
		}
		public, err := order.NewPublicKey(k.Public)
		if err != nil {
			return order.Signer{}, errors.Join(err, k.Close())
		}
		return order.RemoteSigner(public, k.Sign), nil
	}
	l := a.cfg.Layout()
	path := filepath.Join(l.SigningKeys(), name)
	switch {
	case source == firstKey:
		path = l.OrderKey()
	case source == a.cfg.Control.OrderKey && filepath.IsAbs(name):
		path = name // trusted, since it comes from the configuration
	case !keyName.MatchString(name):
		return order.Signer{}, fmt.Errorf("%.80q is not a valid signing key. After file:, write the name of a file in %s (lowercase letters, digits, dots, underscores and hyphens)", source, l.SigningKeys())
	}
	if _, err := os.Stat(path); err != nil && !create { // only create makes a new key
		return order.Signer{}, fmt.Errorf("cannot open the signing key: %w", err)
	}
	return order.LoadOrCreate(path)
}

package app

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"andon/internal/lib/keyring"
	"andon/internal/lib/store"
	"andon/internal/lib/textfile"
	"andon/order"
)

// firstKey is the default source of the key that signs orders.
const firstKey = "file:order.key"

// keysFolder has the signing keys that replace the first ones.
const keysFolder = "keys/"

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
	switch {
	case source == firstKey:
	case source == a.cfg.Control.OrderKey && filepath.IsAbs(name): // trusted, since it comes from the configuration
		return loadOrderKey(store.Dir(filepath.Dir(name)), filepath.Base(name), create)
	case keyName.MatchString(name):
		name = keysFolder + name
	default:
		return order.Signer{}, fmt.Errorf("%.80q is not a valid signing key. After file:, write the name of a file in %s (lowercase letters, digits, dots, underscores and hyphens)", source, store.Locate(a.store, keysFolder))
	}
	return loadOrderKey(a.store, name, create)
}

// isKeyFile reports whether a signing key is in a file, and not in an agent or a hardware token.
func isKeyFile(source string) bool { return strings.HasPrefix(cmp.Or(source, firstKey), "file:") }

// loadOrderKey reads a key that signs orders. It creates a missing key only if create is set.
func loadOrderKey(files store.Store, name string, create bool) (order.Signer, error) {
	text, err := files.Read(name)
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil && (!create || !errors.Is(err, store.ErrNotFound)) {
		return order.Signer{}, fmt.Errorf("cannot open the signing key: %w", err)
	}
	if dir, ok := files.(store.Dir); ok { // Other users and processes can reach a file on the disk.
		return order.LoadOrCreate(dir.Path(name))
	}
	if err == nil {
		return order.ParseSigner(strings.TrimSpace(string(text)))
	}
	signer, err := order.GenerateSigner()
	if err == nil {
		err = files.Write(name, []byte(signer.Secret()+"\n"))
	}
	if err != nil {
		return order.Signer{}, fmt.Errorf("cannot create the signing key %s: %w", name, err)
	}
	return signer, nil
}

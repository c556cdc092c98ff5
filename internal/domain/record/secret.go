package record

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"andon/internal/lib/durable"
)

const secretSize = 32 // bytes

// LoadSecret returns a gateway's own secret for pseudonyms, and creates its file if there is none. With an error, it
// returns a secret that is not stored.
func LoadSecret(path string) ([]byte, error) {
	stored, err := os.ReadFile(path)
	if err == nil && len(stored) >= secretSize {
		return stored, nil
	}
	secret := make([]byte, secretSize)
	rand.Read(secret)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return secret, fmt.Errorf("cannot read the pseudonym key: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return secret, fmt.Errorf("cannot create the pseudonym key: %w", err)
	}
	if err := durable.WriteFile(path, secret, 0o600); err != nil {
		return secret, fmt.Errorf("cannot create the pseudonym key: %w", err)
	}
	return secret, nil
}

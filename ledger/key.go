package ledger

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"golang.org/x/mod/sumdb/note"

	"andon/internal/lib/durable"
	"andon/internal/lib/keyfile"
)

// NewSigner creates a key pair for a log with this name, in the text forms of C2SP signed-note:
// "PRIVATE+KEY+<name>+<hash>+<key>" and "<name>+<hash>+<key>". The name should be a URL without
// scheme, such as "example.com/andon", and must not contain spaces or "+".
func NewSigner(name string) (skey, vkey string, err error) {
	skey, vkey, err = note.GenerateKey(rand.Reader, name)
	if err == nil {
		_, err = note.NewVerifier(vkey) // refuses names that GenerateKey accepts
	}
	if err != nil {
		return "", "", fmt.Errorf("cannot generate a signing key for audit log %q: %w", name, err)
	}
	return skey, vkey, nil
}

// LoadOrCreateSigner reads the private key at path, or creates one, and returns it with the
// text of its public key. It also writes the public key to <path>.pub, unless the folder is
// read-only. The key file has mode 0600 and is written atomically. A key file that other users can
// read, or with another name in it, is refused.
func LoadOrCreateSigner(path, name string) (s note.Signer, vkey string, err error) {
	data, err := keyfile.Read(path)
	if errors.Is(err, os.ErrNotExist) {
		var skey string
		if skey, _, err = NewSigner(name); err != nil {
			return nil, "", err
		}
		if err = writeNew(path, []byte(skey+"\n"), 0o600); err != nil {
			return nil, "", fmt.Errorf("cannot save the audit log's new signing key: %w", err)
		}
		data, err = keyfile.Read(path) // another process may have been first
	}
	if err != nil {
		return nil, "", fmt.Errorf("cannot read the audit log's signing key: %w", err)
	}
	if err := keyfile.CheckPrivate(path); err != nil {
		return nil, "", fmt.Errorf("cannot read the audit log's signing key: %w", err)
	}
	if s, vkey, err = ParseSigner(data, path, name); err != nil {
		return nil, "", err
	}
	return s, vkey, publish(path+".pub", vkey)
}

// ParseSigner returns the private key in the text of a key file, and the text of its public key. It refuses the
// key of a log with another name. path is only used in errors.
func ParseSigner(data []byte, path, name string) (s note.Signer, vkey string, err error) {
	skey := strings.TrimSpace(string(data))
	if s, err = note.NewSigner(skey); err == nil {
		vkey, err = publicKey(skey)
	}
	if err != nil {
		return nil, "", fmt.Errorf("%s is not an audit log signing key, which starts with PRIVATE+KEY+ (%w); to get one, "+
			"run \"andon dev --data NEW-FOLDER --set control.origin=%s\" once and copy ledger.key from that folder", path, err, name)
	}
	if s.Name() != name {
		return nil, "", fmt.Errorf("the signing key %s belongs to audit log %q, not to %q", path, s.Name(), name)
	}
	return s, vkey, nil
}

// publish writes the public key beside the private one. It fails if another public key is
// there: a verifier that uses that one would report a fault.
func publish(path, vkey string) error {
	have, err := keyfile.Read(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		err := writeNew(path, []byte(vkey+"\n"), 0o644)
		if err != nil && !errors.Is(err, syscall.EROFS) && !errors.Is(err, os.ErrPermission) {
			return fmt.Errorf("cannot write the audit log's public key file: %w", err)
		}
	case err != nil:
		return fmt.Errorf("cannot write the audit log's public key file: %w", err)
	case strings.TrimSpace(string(have)) != vkey:
		return fmt.Errorf("the public key file %s does not match the private key next to it", path)
	}
	return nil
}

// ReadVerifier reads a public key from a file, such as <path>.pub.
func ReadVerifier(path string) (note.Verifier, error) {
	data, err := keyfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the audit log's public key: %w", err)
	}
	v, err := note.NewVerifier(strings.TrimSpace(string(data)))
	if err != nil {
		return nil, fmt.Errorf("%s is not the public key of an audit log (%w); use ledger.pub from the control plane's data folder, and pass the keys of cosigning servers with --witness", path, err)
	}
	return v, nil
}

// publicKey derives the public key's text from a private key that package note has accepted.
func publicKey(skey string) (string, error) {
	f := strings.SplitN(skey, "+", 5) // PRIVATE, KEY, name, hash, key; base64 may hold a plus
	if len(f) != 5 {
		return "", errors.New("the audit log's signing key is malformed")
	}
	key, err := base64.StdEncoding.DecodeString(f[4])
	if err != nil || len(key) != 1+ed25519.SeedSize {
		return "", errors.New("the audit log's signing key is malformed")
	}
	return note.NewEd25519VerifierKey(f[2], ed25519.NewKeyFromSeed(key[1:]).Public().(ed25519.PublicKey))
}

// writeNew atomically creates a durable file. It leaves a file alone that another process
// created meanwhile.
func writeNew(path string, data []byte, mode os.FileMode) error {
	f, err := durable.Create(path, mode)
	if err != nil {
		return err
	}
	defer f.Discard()
	if _, err := f.Write(data); err != nil {
		return err
	}
	if err := f.CommitNew(); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}

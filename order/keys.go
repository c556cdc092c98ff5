package order

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"andon/internal/lib/durable"
	"andon/internal/lib/keyfile"
)

const (
	publicPrefix = "andon-ed25519:"
	secretPrefix = "andon-ed25519-secret:"
)

// PublicKey is an Ed25519 public key, in text "andon-ed25519:<base64>". The zero value verifies
// no signature.
type PublicKey struct {
	key [ed25519.PublicKeySize]byte
	id  string
}

// ParsePublicKey parses the text form of a public key.
func ParsePublicKey(text string) (PublicKey, error) {
	b, err := keyBytes(text, publicPrefix, ed25519.PublicKeySize)
	if err != nil {
		return PublicKey{}, fmt.Errorf("cannot parse the public key: %w", err)
	}
	return publicKey(b), nil
}

func publicKey(b []byte) PublicKey {
	k := PublicKey{id: keyID(b)}
	copy(k.key[:], b)
	return k
}

// keyID returns the name of a key in envelopes and logs: the first 8 bytes of its SHA-256.
func keyID(public []byte) string {
	sum := sha256.Sum256(public)
	return hex.EncodeToString(sum[:8])
}

// ID returns the key's short name, 16 hex digits; "" for the zero value.
func (k PublicKey) ID() string { return k.id }

// String returns the text form; "" for the zero value.
func (k PublicKey) String() string {
	if k.id == "" {
		return ""
	}
	return publicPrefix + base64.StdEncoding.EncodeToString(k.key[:])
}

// MarshalText returns the text form.
func (k PublicKey) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText parses the text form.
func (k *PublicKey) UnmarshalText(text []byte) (err error) {
	*k, err = ParsePublicKey(string(text))
	return err
}

// NewPublicKey returns the public key with these 32 bytes.
func NewPublicKey(b ed25519.PublicKey) (PublicKey, error) {
	if len(b) != ed25519.PublicKeySize {
		return PublicKey{}, fmt.Errorf("the public key has %d bytes instead of %d", len(b), ed25519.PublicKeySize)
	}
	return publicKey(b), nil
}

// Bytes returns the key's 32 bytes.
func (k PublicKey) Bytes() ed25519.PublicKey { return slices.Clone(k.key[:]) }

// Signer signs with an Ed25519 key: one in this process, a remote one (see [RemoteSigner]), or
// one that such a key has warranted (see [NewSession]). It never prints its secret; only
// [Signer.Secret] returns it. The zero value cannot sign.
type Signer struct {
	key     ed25519.PrivateKey
	public  PublicKey
	remote  func(message []byte) ([]byte, error)
	warrant []byte // signed Warrant for this key; nil if the key is trusted itself
}

// GenerateSigner creates a random key.
func GenerateSigner() (Signer, error) {
	seed := make([]byte, ed25519.SeedSize)
	rand.Read(seed) // never fails: crypto/rand ends the program instead
	return signer(seed), nil
}

// ParseSigner parses the text form "andon-ed25519-secret:<base64 of the seed>".
func ParseSigner(text string) (Signer, error) {
	seed, err := keyBytes(text, secretPrefix, ed25519.SeedSize)
	if err != nil {
		return Signer{}, fmt.Errorf("cannot parse the private key: %w", err)
	}
	return signer(seed), nil
}

func signer(seed []byte) Signer {
	key := ed25519.NewKeyFromSeed(seed)
	return Signer{key: key, public: publicKey(key.Public().(ed25519.PublicKey))}
}

// keyBytes never includes text in its errors, since it may be a secret.
func keyBytes(text, prefix string, size int) ([]byte, error) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(text), prefix)
	if !ok {
		return nil, fmt.Errorf("the key must begin with %q", prefix)
	}
	b, err := base64.StdEncoding.Strict().DecodeString(rest)
	if err != nil || len(b) != size {
		return nil, fmt.Errorf("the key's prefix %q must be followed by %d bytes in Base64", prefix, size)
	}
	return b, nil
}

// Public returns the key that verifies the signatures of s.
func (s Signer) Public() PublicKey { return s.public }

// Secret returns the text form of the private key. Do not log it.
func (s Signer) Secret() string {
	if s.key == nil {
		return ""
	}
	return secretPrefix + base64.StdEncoding.EncodeToString(s.key.Seed())
}

// String returns the key's name, without its secret.
func (s Signer) String() string { return "signer " + s.public.id }

// GoString returns String, so that %#v does not print the secret.
func (s Signer) GoString() string { return s.String() }

// LogValue returns String.
func (s Signer) LogValue() slog.Value { return slog.StringValue(s.String()) }

// LoadOrCreate reads the private key in the file at path, or creates one that is durable and
// readable only by its owner. If several processes create it at once, all get the same key. A
// key file that others can read is refused.
func LoadOrCreate(path string) (Signer, error) {
	s, err := loadSigner(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	s, err = GenerateSigner()
	if err != nil {
		return Signer{}, err
	}
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Signer{}, fmt.Errorf("cannot create the signing key folder: %w", err)
	}
	f, err := durable.Create(path, 0o600)
	if err != nil {
		return Signer{}, err
	}
	defer f.Discard()
	if _, err = f.WriteString(s.Secret() + "\n"); err != nil {
		return Signer{}, fmt.Errorf("cannot write the signing key file: %w", err)
	}
	if err := f.CommitNew(); errors.Is(err, fs.ErrExist) {
		return loadSigner(path)
	} else if err != nil {
		return Signer{}, err
	}
	return s, nil
}

func loadSigner(path string) (Signer, error) {
	if err := keyfile.CheckPrivate(path); err != nil {
		return Signer{}, fmt.Errorf("cannot read the signing key file: %w", err)
	}
	text, err := keyfile.Read(path)
	if err != nil {
		return Signer{}, fmt.Errorf("cannot read the signing key file: %w", err)
	}
	s, err := ParseSigner(string(bytes.TrimSpace(text)))
	if err != nil {
		return Signer{}, fmt.Errorf("cannot read the signing key file %s: %w; to get a key in Andon's format, "+
			"run \"andon dev --data NEW-FOLDER\" once and copy order.key from that folder", path, err)
	}
	return s, nil
}

// Package keyring signs with keys that do not leave the place where they are kept: an agent
// that speaks the ssh-agent protocol, or a PKCS#11 token.
//
// It guarantees:
//
//   - A key is Ed25519, and its signature is the plain Ed25519 signature of the message. Each
//     signature is verified before it is returned.
//   - No call takes longer than the configured timeout. If an agent or token does not answer,
//     the error wraps ErrTimeout; while a token still has not answered, it gets no second
//     question.
//   - If an agent or token becomes unavailable and returns, the key works again: connections
//     and sessions are reopened. It must be the same key.
//   - A PIN that a token has refused is not sent to it again, since tokens lock themselves
//     after a few wrong PINs. No error contains a PIN.
//
// A Key is safe for concurrent use; calls to the same token run one after the other.
package keyring

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"andon/internal/lib/keyfile"
)

// Errors to compare with errors.Is.
var (
	ErrSource  = errors.New("the signing key's location is invalid")          // it cannot be parsed, or names something that is not allowed
	ErrAway    = errors.New("the signing key is unavailable")                 // the agent or token is missing, locked, or does not hold the key; retry later
	ErrTimeout = errors.New("the request timed out")                          // always together with ErrAway
	ErrKind    = errors.New("the signing key is not an Ed25519 key")          // the key exists, and is of another kind
	ErrTwice   = errors.New("more than one signing key matches")              // the source has to be more specific
	ErrPIN     = errors.New("cannot log in to the hardware token with a PIN") // missing, wrong or locked PIN
	ErrOther   = errors.New("the signing key has changed")                    // another key has the same name
)

// Timeout is the default limit for each request to an agent or a token.
const Timeout = 5 * time.Second

// Config says where agents and tokens are. A source can come from an operator, and a PKCS#11
// module is code that the process loads, so a source may only name what Config allows.
type Config struct {
	Agent   string        // socket of the agent; "": $SSH_AUTH_SOCK
	Module  string        // path of the PKCS#11 module; "": none
	PIN     string        // path of the file with the token's user PIN; "": no PIN is needed
	Timeout time.Duration // default Timeout
}

// Key is a signing key in an agent or a token.
type Key struct {
	Source string            // the source that it was opened with; not a secret
	Public ed25519.PublicKey // does not change as long as the Key exists

	sign  func(message []byte) ([]byte, error)
	close func() error
}

// Schemes are the prefixes of valid sources.
var Schemes = []string{"agent:", "pkcs11:"}

// Open finds the key that a source names and tests it with a signature. Sources are
//
//	agent:SHA256:…                    a key of the agent, by its fingerprint as ssh-add -l prints it
//	pkcs11:token=…;object=…           a key of a token (RFC 7512), with
//	  ?module-path=…&pin-source=…     the values of Config, or omitted
func (c Config) Open(source string) (*Key, error) {
	if c.Timeout <= 0 {
		c.Timeout = Timeout
	}
	var k *Key
	var err error
	switch {
	case strings.HasPrefix(source, "agent:"):
		k, err = c.openAgent(source)
	case strings.HasPrefix(source, "pkcs11:"):
		k, err = c.openToken(source)
	default:
		err = fmt.Errorf("%w: the location must start with one of %s", ErrSource, strings.Join(Schemes, ", "))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open the signing key: %w", err)
	}
	if _, err := k.Sign([]byte("andon: does this key sign? " + rand.Text())); err != nil {
		return nil, fmt.Errorf("cannot open the signing key %s: %w", k.Source, errors.Join(err, k.Close()))
	}
	return k, nil
}

// Sign returns the Ed25519 signature of message.
func (k *Key) Sign(message []byte) ([]byte, error) {
	sig, err := k.sign(message)
	if err == nil && (len(sig) != ed25519.SignatureSize || !ed25519.Verify(k.Public, message, sig)) {
		err = fmt.Errorf("%w: the signature does not match the public key", ErrOther)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot sign with the key %s: %w", k.Source, err)
	}
	return sig, nil
}

// Close releases the key's session.
func (k *Key) Close() error {
	if k.close == nil {
		return nil
	}
	return k.close()
}

// readPIN reads the PIN from a file, which other users must not be able to read.
func readPIN(path string) (string, error) {
	if path == "" {
		return "", fmt.Errorf("%w: set control.pkcs11_pin to the file that contains the PIN", ErrPIN)
	}
	fi, err := os.Stat(path)
	if err != nil {
		return "", fmt.Errorf("%w: cannot read the PIN file: %w", ErrPIN, err)
	}
	if !fi.Mode().IsRegular() {
		return "", fmt.Errorf("%w: the PIN file %s must be a regular file", ErrPIN, path)
	}
	if err := keyfile.CheckPrivate(path); err != nil {
		return "", fmt.Errorf("%w: %w", ErrPIN, err)
	}
	data, err := keyfile.Read(path)
	if err != nil {
		return "", fmt.Errorf("%w: cannot read the PIN file: %w", ErrPIN, err)
	}
	pin := strings.TrimRight(string(data), "\r\n")
	if pin == "" || len(pin) > 255 || strings.ContainsRune(pin, 0) {
		return "", fmt.Errorf("%w: the file %s must contain a PIN of 1 to 255 bytes", ErrPIN, path)
	}
	return pin, nil
}

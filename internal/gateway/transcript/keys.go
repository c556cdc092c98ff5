package transcript

import (
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
)

// ErrWrongKey means that no configured key decrypts some data. Data that was changed looks the same.
var ErrWrongKey = errors.New("no configured transcript key decrypts the data")

// Keys has the current key for transcripts, which encrypts, and the former keys, which only decrypt. It is safe for
// concurrent use.
type Keys struct {
	ciphers []cipher.AEAD // the current key first; each chooses its own nonces
}

// NewKeys returns the keys. Each must have 32 bytes.
func NewKeys(current []byte, former ...[]byte) (*Keys, error) {
	keys := new(Keys)
	for _, key := range append([][]byte{current}, former...) {
		if len(key) != keySize {
			return nil, fmt.Errorf("a key has %d bytes instead of %d", len(key), keySize)
		}
		block, _ := aes.NewCipher(key) // The size is valid.
		aead, err := cipher.NewGCMWithRandomNonce(block)
		if err != nil {
			return nil, err
		}
		keys.ciphers = append(keys.ciphers, aead)
	}
	return keys, nil
}

// Encrypt encrypts content with the current key. The label says what the content is, and Decrypt needs the same label.
func (k *Keys) Encrypt(content []byte, label string) []byte {
	return k.ciphers[0].Seal(nil, nil, content, []byte(label))
}

// Decrypt decrypts data with the current key or a former one. The error is ErrWrongKey.
func (k *Keys) Decrypt(data []byte, label string) ([]byte, error) {
	for _, aead := range k.ciphers {
		content, err := aead.Open(nil, nil, data, []byte(label))
		if err == nil {
			return content, nil
		}
	}
	return nil, ErrWrongKey
}

// Keys returns the keys of the store, or nil if recording is off.
func (s *Store) Keys() *Keys {
	if s == nil {
		return nil
	}
	return s.keys
}

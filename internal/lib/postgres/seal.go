package postgres

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
)

// sealer encrypts the data of one installation.
type sealer struct{ key, installation string }

// deriveCipher returns the cipher for one name. Because each name has its own key, data cannot be moved to another
// name, and no key comes near the limit on random nonces.
func (s sealer) deriveCipher(kind, name string) cipher.AEAD {
	key := must(hkdf.Key(sha256.New, []byte(s.key), []byte(s.installation), "andon "+kind+"\x00"+name, 32))
	return must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(key))))
}

// must is for calls that fail only for a wrong key size.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

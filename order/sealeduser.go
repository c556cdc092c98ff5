package order

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"strings"
)

// A gateway needs the real user ID of an API key, because lists and expressions can match it. If IDs are kept out of
// the audit log, the key has the pseudonym in User and the encrypted ID in SealedUser.

// sealedUserStep is the multiple to which an ID is padded, which hides its length.
const sealedUserStep = 64

// newUserCipher derives the cipher for user IDs from the secret of the installation's pseudonyms.
func newUserCipher(secret []byte) cipher.AEAD {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("sealed user"))
	block, err := aes.NewCipher(mac.Sum(nil))
	if err != nil {
		panic(err) // This cannot happen, because the key has 32 bytes.
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // This cannot happen with AES.
	}
	return aead
}

// SealUser returns the key with its user ID encrypted, and a pseudonym instead. The key must have its Hash.
// secret is that of the installation's pseudonyms.
func (k Key) SealUser(secret []byte, pseudonym string) Key {
	padded := k.User + strings.Repeat("\x00", sealedUserStep-len(k.User)%sealedUserStep)
	sealed := newUserCipher(secret).Seal(nil, nil, []byte(padded), []byte(k.Hash))
	k.User = pseudonym
	k.SealedUser = base64.RawURLEncoding.EncodeToString(sealed)
	return k
}

// OpenUser returns the key with its real user ID, and without SealedUser. With the wrong secret, the user remains
// the pseudonym, which corrections that name this pseudonym still match.
func (k Key) OpenUser(secret []byte) Key {
	if k.SealedUser == "" {
		return k
	}
	sealed, err := base64.RawURLEncoding.DecodeString(k.SealedUser)
	k.SealedUser = ""
	if err != nil {
		return k
	}
	padded, err := newUserCipher(secret).Open(nil, nil, sealed, []byte(k.Hash))
	if err == nil {
		k.User = strings.TrimRight(string(padded), "\x00")
	}
	return k
}

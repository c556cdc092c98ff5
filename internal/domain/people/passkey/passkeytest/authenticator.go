// Package passkeytest has a software authenticator for tests. It encodes its responses without the library that
// verifies them.
package passkeytest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"

	"andon/api"
)

// Flags of the authenticator data.
const (
	userPresent  = 0x01
	userVerified = 0x04
	hasNewKey    = 0x40
)

// Authenticator is a browser with one Ed25519 passkey.
type Authenticator struct {
	Origin           string // of the page that is open
	SignCount        uint32 // grows with each signature, unless it is 0
	SkipVerification bool   // it does not ask for a PIN
	UnsortedKeys     bool   // it does not sort the keys of its public key's CBOR map

	id         []byte
	key        ed25519.PrivateKey
	userHandle string
}

// New returns an authenticator with a new key.
func New(origin string) *Authenticator {
	seed := sha256.Sum256([]byte(rand.Text()))
	return &Authenticator{Origin: origin, id: []byte(rand.Text()), key: ed25519.NewKeyFromSeed(seed[:])}
}

var encode = base64.RawURLEncoding.EncodeToString

// Register answers navigator.credentials.create.
func (a *Authenticator) Register(name string, options api.PasskeyRegistration) api.NewPasskey {
	a.userHandle = options.UserHandle
	// This is CBOR for {kty: OKP, alg: EdDSA, crv: Ed25519, x: KEY}.
	publicKey := append([]byte{0xa4, 0x01, 0x01, 0x03, 0x27, 0x20, 0x06, 0x21, 0x58, 32}, a.key.Public().(ed25519.PublicKey)...)
	if a.UnsortedKeys {
		copy(publicKey[1:], []byte{0x03, 0x27, 0x01, 0x01}) // alg comes before kty.
	}
	var modelID [16]byte
	data := slices.Concat(a.makeData(options.RPID, hasNewKey), modelID[:], []byte{0, byte(len(a.id))}, a.id, publicKey)
	// This is CBOR for {fmt: "none", attStmt: {}, authData: DATA}.
	attestation := slices.Concat([]byte("\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58"), []byte{byte(len(data))}, data)
	return api.NewPasskey{
		Name:         name,
		Challenge:    options.Challenge,
		CredentialID: encode(a.id),
		ClientData:   encode(a.makeClientData("webauthn.create", options.Challenge)),
		Attestation:  encode(attestation),
	}
}

// Sign answers navigator.credentials.get.
func (a *Authenticator) Sign(options api.PasskeyChallenge) *api.PasskeyAssertion {
	if a.SignCount > 0 {
		a.SignCount++
	}
	data := a.makeData(options.RPID, 0)
	clientData := a.makeClientData("webauthn.get", options.Challenge)
	digest := sha256.Sum256(clientData)
	return &api.PasskeyAssertion{
		Challenge:         options.Challenge,
		CredentialID:      encode(a.id),
		ClientData:        encode(clientData),
		AuthenticatorData: encode(data),
		Signature:         encode(ed25519.Sign(a.key, slices.Concat(data, digest[:]))),
		UserHandle:        a.userHandle,
	}
}

func (a *Authenticator) makeData(rpID string, flags byte) []byte {
	flags |= userPresent
	if !a.SkipVerification {
		flags |= userVerified
	}
	digest := sha256.Sum256([]byte(rpID))
	return binary.BigEndian.AppendUint32(append(digest[:], flags), a.SignCount)
}

func (a *Authenticator) makeClientData(ceremony, challenge string) []byte {
	return fmt.Appendf(nil, `{"type":%q,"challenge":%q,"origin":%q}`, ceremony, challenge, a.Origin)
}

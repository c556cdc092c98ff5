// Package sealedid binds the ID of an object at a provider to the organization for which the object was made.
//
// A sealed ID is the provider's prefix, a marker, and the encrypted rest, as in resp_andon1…. The encryption is
// deterministic and authenticated: a truncated HMAC of the organization and the content is both the tag and the nonce.
//
// Guarantees:
//   - An ID opens only for the organization for which it was sealed, and only with the same secret.
//   - The same ID always seals alike, so gateways share no state.
//   - An ID with a prefix of up to five letters and up to 50 hexadecimal digits stays within 64 characters.
package sealedid

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"andon/internal/wire/storedid"
)

// Marker is a part of every sealed ID.
const Marker = "_andon1"

const (
	maxPrefix   = 16
	maxRawID    = 4096
	maxSealedID = 2 * maxRawID
	tagBytes    = 10
	headBytes   = 1 + len(Upstream{}) // the form and the upstream
)

// The first encrypted byte has these flags, and the kind above them.
const (
	isHex         = 1 << iota // the rest of the ID is stored as the bytes that its digits stand for
	hasUnderscore             // the marker's underscore belongs to the provider's prefix
	kindShift     = iota
)

var encoding = base64.RawURLEncoding.Strict()

// Upstream is a short hash of an upstream's name.
type Upstream [3]byte

// HashUpstream returns the form in which a sealed ID names an upstream.
func HashUpstream(name string) Upstream {
	sum := sha256.Sum256([]byte(name))
	return Upstream(sum[:len(Upstream{})])
}

// Object is what a sealed ID stands for.
type Object struct {
	ID       string // the provider's
	Kind     storedid.Kind
	Upstream Upstream
}

// Sealer seals and opens IDs. It is safe for concurrent use.
type Sealer struct {
	block cipher.Block
	macs  sync.Pool // of hash.Hash
}

// New derives a sealer's keys from a secret that all gateways share.
func New(secret []byte) *Sealer {
	derive := func(purpose string) []byte {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte("andon sealed IDs: " + purpose))
		return mac.Sum(nil)
	}
	block, _ := aes.NewCipher(derive("encryption")) // The key has a valid size.
	macKey := derive("authentication")
	return &Sealer{block: block, macs: sync.Pool{New: func() any { return hmac.New(sha256.New, macKey) }}}
}

// Seal returns the ID that an organization gets for an object. An empty or overlong ID stays as it is.
func (s *Sealer) Seal(org string, object Object) string {
	if object.ID == "" || len(object.ID) > maxRawID {
		return object.ID
	}
	form := byte(object.Kind) << kindShift
	prefix, rest := cutPrefix(object.ID)
	if shortened, found := strings.CutSuffix(prefix, "_"); found {
		prefix = shortened
		form |= hasUnderscore
	}
	data := make([]byte, tagBytes+headBytes, tagBytes+headBytes+len(rest))
	packed, err := hex.AppendDecode(data, []byte(rest))
	if err == nil && strings.ToLower(rest) == rest {
		data = packed
		form |= isHex
	} else {
		data = append(data, rest...)
	}
	content := data[tagBytes:]
	content[0] = form
	copy(content[1:], object.Upstream[:])
	copy(data, s.computeTag(org, prefix, content))
	s.applyKeystream(data[:tagBytes], content)
	return prefix + Marker + encoding.EncodeToString(data)
}

// cutPrefix splits an ID after the word that says what it names, such as "resp_" or "file-".
func cutPrefix(id string) (prefix, rest string) {
	for i := range min(len(id), maxPrefix) {
		switch c := id[i]; {
		case (c == '_' || c == '-') && i > 0:
			return id[:i+1], id[i+1:]
		case 'a' <= c && c <= 'z', '0' <= c && c <= '9' && i > 0:
		default:
			return "", id
		}
	}
	return "", id
}

// IsSealed reports whether an ID has the form of a sealed one, whoever it is for.
func IsSealed(id string) bool {
	return strings.Contains(id[:min(len(id), maxPrefix+len(Marker))], Marker)
}

// Open returns the object of a sealed ID. ok is false if the ID was not sealed for this organization.
func (s *Sealer) Open(org, id string) (object Object, ok bool) { return s.open(&org, id) }

// Reveal returns the provider's ID in a sealed one, whoever it is for. Anybody can forge a result, so it may only be
// used to find a record whose owner is then checked.
func (s *Sealer) Reveal(id string) (raw string, ok bool) {
	object, ok := s.open(nil, id)
	return object.ID, ok && utf8.ValidString(object.ID)
}

func (s *Sealer) open(org *string, id string) (object Object, ok bool) {
	if !IsSealed(id) || len(id) > maxSealedID || strings.ContainsAny(id, "\r\n") { // Base64 ignores line breaks.
		return Object{}, false
	}
	prefix, encoded, _ := strings.Cut(id, Marker)
	data, err := encoding.DecodeString(encoded)
	if err != nil || len(data) < tagBytes+headBytes {
		return Object{}, false
	}
	tag := data[:tagBytes]
	content := data[tagBytes:]
	s.applyKeystream(tag, content)
	if org != nil && !hmac.Equal(tag, s.computeTag(*org, prefix, content)) {
		return Object{}, false
	}
	form := content[0]
	if form&hasUnderscore != 0 {
		prefix += "_"
	}
	rest := content[headBytes:]
	if form&isHex != 0 {
		rest = hex.AppendEncode(nil, rest)
	}
	return Object{ID: prefix + string(rest), Kind: storedid.Kind(form >> kindShift), Upstream: Upstream(content[1:headBytes])}, true
}

func (s *Sealer) computeTag(org, prefix string, content []byte) []byte {
	message := make([]byte, 0, 128)
	for _, text := range [...]string{org, prefix} {
		message = binary.AppendUvarint(message, uint64(len(text)))
		message = append(message, text...)
	}
	message = append(message, content...)
	mac := s.macs.Get().(hash.Hash)
	defer s.macs.Put(mac)
	mac.Reset()
	mac.Write(message)
	return slices.Clip(mac.Sum(message[:0])[:tagBytes])
}

// applyKeystream encrypts or decrypts content in place.
func (s *Sealer) applyKeystream(tag, content []byte) {
	var nonce [aes.BlockSize]byte
	copy(nonce[:], tag)
	cipher.NewCTR(s.block, nonce[:]).XORKeyStream(content, content)
}

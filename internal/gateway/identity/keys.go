// Package identity reads who sends a request: from an API key, from the headers of a trusted proxy, or from the token
// in the URL of an upload.
//
// Guarantees:
//   - A Caller holds only what is verified. Names that a request merely claims never replace it, and never void an
//     exception for it.
//   - A request with two different keys or verified identities has none. The package does not choose between them.
//   - Forwarding headers count only as far as trusted proxies wrote them.
//   - No value changes after it was created, so requests read all of them without a lock.
package identity

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/trie"
	"andon/internal/wire/wires"
	"andon/order"
)

// Caller is the verified identity of a caller. The zero value is an anonymous caller.
type Caller struct {
	Key        string // the ID of its API key
	Org        string
	User       string
	Tier       string
	Surface    string
	Attributes []string
	UseCases   []string
	IsSigned   bool // the control plane or LiteLLM vouches for the request, so it has no key
	HasToken   bool // it has sent a JSON Web Token, so Key names a client that other users may share

	expires time.Time // of the secret by which it was identified
	hash    keyHash
}

// keyHash is the SHA-256 of a secret key.
type keyHash [sha256.Size]byte

// Position implements trie.Key.
func (h keyHash) Position() uint64 {
	return binary.BigEndian.Uint64(h[:]) ^ binary.BigEndian.Uint64(h[24:])
}

// expiry is the time at which a key expires, in nanoseconds since 1970.
type expiry time.Duration

// newExpiry converts a time. Times outside the range of an expiry become its first or last value.
func newExpiry(t time.Time) expiry { return expiry(max(0, t.Sub(time.Unix(0, 0)))) }

// Position implements trie.Key.
func (e expiry) Position() uint64 { return uint64(e) }

// HasExpired reports whether the caller's key may have expired.
func (c *Caller) HasExpired(now correction.Span) bool {
	return !c.expires.IsZero() && now.Late >= c.expires.UnixNano()
}

// TokenUser returns the user who has sent a token, or "" for any other caller.
func (c *Caller) TokenUser() string {
	if c == nil || !c.HasToken {
		return ""
	}
	return c.User
}

// IsAnonymous reports whether a proxy has said nothing about the caller.
func (c *Caller) IsAnonymous() bool {
	return c.Org == "" && c.User == "" && c.Key == "" && c.Tier == "" && len(c.Attributes) == 0
}

// Keys has the API keys of one policy. The zero value has none.
type Keys struct {
	listed   order.APIKeys
	secrets  int // A key has two during the overlap of a rotation.
	byHash   trie.Map[keyHash, *Caller]
	expiries trie.Map[expiry, int] // how many keys expire at each time
}

// NewKeys indexes the keys of a policy. It works only on the keys that have changed since the index before.
// secret returns the secret of the pseudonyms, and is called only for keys whose user is encrypted.
func NewKeys(listed order.APIKeys, before Keys, secret func() []byte) (Keys, error) {
	if listed == before.listed {
		return before, nil
	}
	if !before.hasSharedHash() {
		keys, err := before.applyChanges(listed, secret)
		if err != nil || !keys.hasSharedHash() {
			return keys, err
		}
	}
	return new(Keys).applyChanges(listed, secret)
}

// hasSharedHash reports whether several keys have the same secret. The index has only the one with the last ID, so it
// cannot be updated key by key. Andon's control plane issues no such keys.
func (k *Keys) hasSharedHash() bool { return k.byHash.Len() != k.secrets }

// applyChanges returns a copy of the index that has the listed keys.
func (k *Keys) applyChanges(listed order.APIKeys, secret func() []byte) (Keys, error) {
	callers := make(map[keyHash]*Caller, max(0, listed.Len()-k.listed.Len()))
	expiries := map[expiry]int{}
	secrets := k.secrets
	var invalid error
	listed.VisitChanges(k.listed, func(removed, added *order.Key) {
		if removed != nil {
			secrets -= len(removed.ListSecrets())
			for _, old := range removed.ListSecrets() {
				hash, _ := parseHash(removed.ID, old) // It was checked when the key was added.
				if _, isReused := callers[hash]; !isReused {
					callers[hash] = nil
				}
				expiries[newExpiry(old.ExpiresAt)]--
			}
		}
		if added != nil {
			secrets += len(added.ListSecrets())
			for _, valid := range added.ListSecrets() {
				hash, err := parseHash(added.ID, valid)
				invalid = cmp.Or(invalid, err)
				if other := callers[hash]; other == nil || other.Key < added.ID {
					callers[hash] = newCaller(*added, hash, valid.ExpiresAt, secret)
				}
				expiries[newExpiry(valid.ExpiresAt)]++
			}
		}
	})
	if invalid != nil {
		return Keys{}, invalid
	}
	delete(expiries, newExpiry(time.Time{})) // These keys never expire.
	for at := range expiries {
		expiries[at] += k.expiries.Get(at)
	}
	return Keys{listed: listed, secrets: secrets, byHash: k.byHash.Update(callers), expiries: k.expiries.Update(expiries)}, nil
}

// parseHash decodes the hash of one of a key's secrets.
func parseHash(keyID string, secret order.Secret) (keyHash, error) {
	var hash order.Hash
	if hash.UnmarshalText([]byte(secret.Hash)) != nil {
		return keyHash{}, fmt.Errorf("the hash of API key %s must have 64 hex digits", keyID)
	}
	return keyHash(hash), nil
}

// newCaller returns the owner of a key.
func newCaller(key order.Key, hash keyHash, expires time.Time, secret func() []byte) *Caller {
	if key.SealedUser != "" {
		key = key.OpenUser(secret())
	}
	return &Caller{
		Key:        key.ID,
		Org:        key.Org,
		User:       key.User,
		Tier:       key.Tier,
		Surface:    key.Surface,
		Attributes: key.Attributes,
		UseCases:   key.UseCases,
		expires:    expires,
		hash:       hash,
	}
}

// All iterates over the keys as the policy has them, in no particular order. They must not be changed.
func (k *Keys) All() iter.Seq[*order.Key] { return k.listed.All() }

// LacksAnyOf reports whether a key of an earlier policy was removed or rotated.
func (k *Keys) LacksAnyOf(earlier *Keys) (lacks bool) {
	k.listed.VisitChanges(earlier.listed, func(before, after *order.Key) {
		lacks = lacks || after == nil || before != nil && after.IsRotatedAfter(before)
	})
	return lacks
}

// Find returns the owner of a secret key, even if it has expired, or nil.
func (k *Keys) Find(secret string) *Caller { return k.byHash.Get(sha256.Sum256([]byte(secret))) }

// Admits reports whether the key is still valid by which a caller was identified, possibly under an earlier policy.
func (k *Keys) Admits(c *Caller, now correction.Span) bool { return k.findValid(c.hash, now) != nil }

func (k *Keys) findValid(hash keyHash, now correction.Span) *Caller {
	c := k.byHash.Get(hash)
	if c == nil || c.HasExpired(now) {
		return nil
	}
	return c
}

// NextExpiry returns the first time after the given one at which a key expires, or zero.
func (k *Keys) NextExpiry(after time.Time) time.Time {
	for at := range k.expiries.From(newExpiry(after).Position() + 1) {
		return time.Unix(0, int64(at)).UTC()
	}
	return time.Time{}
}

// KeyProtocol begins the WebSocket subprotocol in which browsers, which cannot set headers, send their key.
const KeyProtocol = "openai-insecure-api-key."

// FindKey returns the secret key in a request, or "". ok is false if the request has two different ones, which is a
// mistake or an attempt to use another identity.
func FindKey(r *http.Request) (secret string, ok bool) {
	ok = true
	visitKeys(r, func(value string) {
		ok = ok && (secret == "" || value == secret)
		secret = value
	})
	return secret, ok
}

// ListKeys returns the different credentials in a request.
func ListKeys(r *http.Request) (secrets []string) {
	visitKeys(r, func(value string) {
		if value != "" {
			secrets = slicesx.AppendUnique(secrets, value)
		}
	})
	return secrets
}

func visitKeys(r *http.Request, add func(value string)) {
	const scheme = "bearer "
	for _, name := range wires.KeyHeaders {
		for _, value := range r.Header[name] {
			if name == "Authorization" && len(value) > len(scheme) && strings.EqualFold(value[:len(scheme)], scheme) {
				value = strings.TrimSpace(value[len(scheme):])
			}
			add(value)
		}
	}
	for _, protocols := range r.Header["Sec-Websocket-Protocol"] {
		for protocol := range strings.SplitSeq(protocols, ",") {
			if value, isKey := strings.CutPrefix(strings.TrimSpace(protocol), KeyProtocol); isKey {
				add(value)
			}
		}
	}
	if r.URL.RawQuery != "" {
		for name, value := range wires.Credentials(r.URL.RawQuery) {
			if name == "key" || name == "api-key" {
				add(value)
			}
		}
	}
}

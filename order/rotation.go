package order

import "time"

// RotationProtocol is the protocol from which gateways read Key.Rotation.
const RotationProtocol = 8

// Rotation describes the earlier secrets of an API key.
type Rotation struct {
	First string    `json:"first"` // the hash of the key's first secret
	At    time.Time `json:"at"`    // when the key's secrets last changed; of two histories, the later one counts

	Previous      string    `json:"previous,omitempty"` // the hash of a secret that still works; "": there is none
	PreviousUntil time.Time `json:"previous_until,omitzero"`
}

// Secrets are the parts of a key that a rotation changes.
type Secrets struct {
	Hash     string   `json:"hash"`
	Rotation Rotation `json:"rotation"`
}

// Identity returns the hash of the key's first secret. Unlike the ID, it is never used again after a backup was
// restored, and unlike Hash, it outlasts a rotation.
func (k *Key) Identity() string {
	if k.Rotation == nil {
		return k.Hash
	}
	return k.Rotation.First
}

// WithSecrets returns the key after a rotation.
func (k Key) WithSecrets(s Secrets) Key {
	k.Hash = s.Hash
	k.Rotation = &s.Rotation
	return k
}

// IsRotatedAfter reports whether the key has later secrets than another version of itself.
func (k *Key) IsRotatedAfter(other *Key) bool {
	return k.Rotation != nil && (other.Rotation == nil || k.Rotation.At.After(other.Rotation.At))
}

// ListSecrets returns the hashes that identify the key, each with the time at which it stops working, or zero.
func (k *Key) ListSecrets() []Secret {
	secrets := []Secret{{Hash: k.Hash, ExpiresAt: k.ExpiresAt}}
	if r := k.Rotation; r != nil && r.Previous != "" {
		previous := Secret{Hash: r.Previous, ExpiresAt: r.PreviousUntil}
		if !k.ExpiresAt.IsZero() && k.ExpiresAt.Before(r.PreviousUntil) {
			previous.ExpiresAt = k.ExpiresAt
		}
		secrets = append(secrets, previous)
	}
	return secrets
}

// Secret is one secret of an API key.
type Secret struct {
	Hash      string
	ExpiresAt time.Time // zero: never
}

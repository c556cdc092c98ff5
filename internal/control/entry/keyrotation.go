package entry

import (
	"time"

	"andon/order"
)

// TypeSecretRotated gives an API key a new secret, or ends its previous one. It leads to a revision.
const TypeSecretRotated = "key.rotated"

// KeyRotatedBody is the body of TypeSecretRotated.
type KeyRotatedBody struct {
	ID      string        `json:"id"`
	Secrets order.Secrets `json:"secrets"`
	Reason  string        `json:"reason,omitempty"`

	KeepsSecret bool `json:"keeps_secret,omitzero"` // Only the previous secret ends.
}

// Describe says what has happened, without the reason.
func (b KeyRotatedBody) Describe() string {
	switch r := b.Secrets.Rotation; {
	case b.KeepsSecret:
		return "the previous secret of API key " + b.ID + " was revoked"
	case r.Previous != "":
		return "API key " + b.ID + " got a new secret, and its old one works until " + r.PreviousUntil.UTC().Format(time.RFC3339)
	}
	return "API key " + b.ID + " got a new secret, and its old one was revoked"
}

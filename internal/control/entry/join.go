package entry

import (
	"time"
)

const (
	TypeJoinToken   = "join_token.created"
	TypeJoinRevoked = "join_token.revoked"
	TypeCredIssued  = "credential.issued"
	TypeCredRenewed = "credential.renewed"
	TypeCredRevoked = "credential.revoked"
	TypeGatewayLeft = "point.left" // an ephemeral gateway and its credential are forgotten; the body is a RemovedBody
)

// TroubleSilent is a value of GatewayBody.About: the gateway has stopped reporting, and may still serve requests.
const TroubleSilent = "silent"

// JoinBody creates a join token. Its secret is not stored.
type JoinBody struct {
	ID        string    `json:"id"`
	Gateway   string    `json:"gateway"`
	Hash      string    `json:"sha256"` // hex, of the secret
	Control   string    `json:"control"`
	Hosts     []string  `json:"hosts,omitempty"` // that the gateway's certificate may contain
	ExpiresAt time.Time `json:"expires_at"`
}

// IssuedBody issues a credential, or renews its certificate.
type IssuedBody struct {
	ID        string    `json:"id"`
	Gateway   string    `json:"gateway"`
	Token     string    `json:"token,omitempty"` // id
	Key       string    `json:"key_sha256"`      // of its public key
	ExpiresAt time.Time `json:"expires_at"`
	Authority string    `json:"authority,omitempty"` // fingerprint of the CA of the first certificate; missing: the current one
}

// CredRevokedBody revokes a credential.
type CredRevokedBody struct {
	ID      string `json:"id"`
	Gateway string `json:"gateway"`
	Reason  string `json:"reason"`
}

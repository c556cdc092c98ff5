package api

import (
	"time"

	"andon/correction"
)

// CA is a certificate authority of the control plane.
type CA struct {
	Fingerprint   string    `json:"fingerprint"`                                      // SHA-256 of its certificate, in hex
	State         string    `json:"state" enum:"current,announced,issuing,withdrawn"` // current: the control plane's own listeners use its certificates; announced: clients trust it, but it issues nothing yet; issuing: it issues the gateways' certificates
	EndsAt        time.Time `json:"ends_at,omitzero"`                                 // when its certificate ends
	AnnouncedAt   time.Time `json:"announced_at,omitzero"`                            // when it was announced
	IssuesFrom    time.Time `json:"issues_from,omitzero"`                             // when it begins to issue the gateways' certificates
	WithdrawAfter time.Time `json:"withdraw_after,omitzero"`                          // when it is withdrawn, if no gateway depends on it by then
	WithdrawnAt   time.Time `json:"withdrawn_at,omitzero"`                            // when it was withdrawn
	By            string    `json:"by,omitempty"`                                     // who announced or withdrew it
	Reason        string    `json:"reason,omitempty"`                                 // why
	Gateways      []string  `json:"gateways,omitempty"`                               // gateways that depend on it
	Tokens        []string  `json:"tokens,omitempty"`                                 // open join tokens that depend on it
}

// CAListener is a listener of the control plane with a certificate from files.
type CAListener struct {
	Listener string    `json:"listener"` // name of the listener in the configuration
	EndsAt   time.Time `json:"ends_at"`  // when its certificate ends
}

type CAList struct {
	Authorities []CA         `json:"authorities"`         // withdrawn ones first, then those that clients trust
	Believed    string       `json:"believed"`            // PEM: the authorities that clients should trust
	Listeners   []CAListener `json:"listeners,omitempty"` // listeners of the control plane with certificates from files
}

// NewCA announces another authority.
type NewCA struct {
	IssuesIn   *correction.Duration `json:"issues_in,omitempty"`   // when it begins to issue the gateways' certificates: 0s to 30d from now, default 1d. Clients update their files of authorities meanwhile
	WithdrawIn *correction.Duration `json:"withdraw_in,omitempty"` // when the former one is withdrawn, if no gateway depends on it by then: up to 365d, default 30d; 0s: only by command
	Reason     string               `json:"reason"`                // why; it is written into the ledger
}

// CAWithdrawal withdraws an authority, so that clients no longer trust it.
type CAWithdrawal struct {
	CutOff bool   `json:"cut_off,omitempty"` // withdraw it even if gateways still depend on it; they have to join again
	Reason string `json:"reason"`            // why; it is written into the ledger
}

// JoinAuthorities tells a gateway which authorities to trust.
type JoinAuthorities struct {
	Authorities string `json:"authorities"` // PEM: authorities that the control plane's certificate may come from
	Issuer      string `json:"issuer"`      // fingerprint of the authority that issues the gateway's next certificate

	Buses []string `json:"buses,omitempty"` // URLs of the embedded buses of all control planes on PostgreSQL
}

// NewJoinToken describes a join token to be created.
type NewJoinToken struct {
	Gateway string              `json:"gateway"`           // the name of the gateway: 1 to 64 letters, digits, - and _
	For     correction.Duration `json:"for,omitzero"`      // how long it can be used: 1m to 7d, default 1h
	Control string              `json:"control,omitempty"` // https://host:port by which the gateway reaches this API; default: control.url, or the one of this request
	Hosts   []string            `json:"hosts,omitempty"`   // names and addresses that the gateway's certificate may have for its callers, at most 16
}

// JoinToken is a join token.
type JoinToken struct {
	ID        string    `json:"id"`
	Gateway   string    `json:"gateway"`                                // gateway that may use it
	State     string    `json:"state" enum:"open,used,expired,revoked"` // open, used, expired, revoked
	Token     string    `json:"token,omitempty"`                        // the token itself; only in the answer that creates it
	Control   string    `json:"control"`                                // address at which the gateway joins
	Hosts     []string  `json:"hosts"`                                  // names and addresses that its certificate may have
	ExpiresAt time.Time `json:"expires_at"`
	CreatedAt time.Time `json:"created_at"`
	CreatedBy string    `json:"created_by"`           // operator who created it
	Used      string    `json:"credential,omitempty"` // id of the credential that the gateway got with it
	Replaces  string    `json:"replaces,omitempty"`   // the credential that ends when it is used
}

type JoinTokenList struct {
	Tokens []JoinToken `json:"tokens"`

	Unavailable string `json:"unavailable,omitempty"` // why no token can be created
}

// Credential is a gateway's credential.
type Credential struct {
	ID        string    `json:"id"`
	Gateway   string    `json:"gateway"`                             // gateway that has it
	State     string    `json:"state" enum:"active,expired,revoked"` // active, expired, revoked
	Key       string    `json:"key_sha256"`                          // SHA-256 of its public key, hex
	Token     string    `json:"join_token"`                          // id of the join token with which it was created
	Hosts     []string  `json:"hosts"`                               // names and addresses in its certificate
	IssuedAt  time.Time `json:"issued_at"`
	RenewedAt time.Time `json:"renewed_at"`
	ExpiresAt time.Time `json:"expires_at"` // when the latest certificate ends
	RevokedAt time.Time `json:"revoked_at,omitzero"`
	RevokedBy string    `json:"revoked_by,omitempty"` // operator who revoked it, or control if a new credential replaced it
	Reason    string    `json:"reason,omitempty"`
}

type CredentialList struct {
	Credentials []Credential `json:"credentials"`
	Next        string       `json:"next,omitempty"` // send this value as after to get the next page; missing: this is the last
}

// Join is the request of a gateway that joins. The secret of its join token authorises it.
type Join struct {
	Gateway string `json:"gateway"`
	Secret  string `json:"secret"`  // secret of the join token
	Request string `json:"request"` // certificate request in PEM, of an ECDSA key on P-256
}

// Renew names the authorities that the gateway trusts, by fingerprint. Its new certificate
// comes from one of these.
type Renew struct {
	Knows []string `json:"knows,omitempty"` // fingerprints of the authorities that the gateway trusts: its new certificate comes from one of these
}

// SigningKey is a current, former or future key for signing orders.
type SigningKey struct {
	ID        string    `json:"id"`     // short name
	Public    string    `json:"public"` // the public key, as gateway.trust takes it
	State     string    `json:"state" enum:"current,chosen,withdrawn,revoked"`
	Source    string    `json:"source,omitempty"`    // where the key is stored
	Since     time.Time `json:"since,omitzero"`      // since when it is valid, or was chosen; missing: from the start
	Until     time.Time `json:"until,omitzero"`      // until when it was valid
	By        string    `json:"by,omitempty"`        // who put it in place
	Reason    string    `json:"reason,omitempty"`    // why
	Successor string    `json:"successor,omitempty"` // id of the next key
	Revision  uint64    `json:"revision,omitempty"`  // last revision that it signed
	Entry     uint64    `json:"entry,omitempty"`     // number of the ledger entry that put it in place

	RevokedAt     time.Time `json:"revoked_at,omitzero"`      // when it was reported as stolen
	RevokedBy     string    `json:"revoked_by,omitempty"`     // operator who reported it
	RevokedReason string    `json:"revoked_reason,omitempty"` // why

	SessionUntil time.Time `json:"session_until,omitzero"` // for a key in an agent or token: until when the temporary key that it has signed is valid
	Trouble      string    `json:"trouble,omitempty"`      // why it does not sign, or is not in place yet
}

type SigningKeyList struct {
	Keys      []SigningKey `json:"keys"`                // oldest first
	Following []string     `json:"following,omitempty"` // gateways that trust the current key
	Behind    []string     `json:"behind,omitempty"`    // gateways that have connected, and have not reported yet that they trust it
	Note      string       `json:"note,omitempty"`      // what remains to be done
}

// Rotation chooses the next signing key.
type Rotation struct {
	To     string `json:"to"`     // where the next key is: file:NAME (created if missing), agent:SHA256:…, pkcs11:token=…;object=… (RFC 7512); modules and PIN files are those of the control plane's configuration
	Reason string `json:"reason"` // why; it is written into the ledger
}

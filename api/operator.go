package api

import (
	"time"

	"andon/correction"
)

// NewOperator describes an operator to be created.
type NewOperator struct {
	Name  string   `json:"name"`                                                                                      // must be unique
	Role  string   `json:"role,omitempty" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"`  // one role; or roles. One of the two is required
	Roles []string `json:"roles,omitempty" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"` // several roles
}

// NewRoles replaces an operator's roles.
type NewRoles struct {
	Roles  []string `json:"roles" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"`
	Reason string   `json:"reason"`
}

// Tenure is a period in which an operator had some roles.
type Tenure struct {
	Roles []string  `json:"roles" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"`
	Since time.Time `json:"since"`
	Until time.Time `json:"until,omitzero"` // missing: the operator still has them
}

// NamedOperator is an operator's account, without the hash of its token.
type NamedOperator struct {
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	Role      string    `json:"role"`                                                                            // all roles, as text
	Roles     []string  `json:"roles" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"` // current roles
	Held      []Tenure  `json:"held"`                                                                            // roles with the time in which the operator had them; an approval counts by the roles at its time
	Source    string    `json:"source" enum:"local,issuer"`
	Enrolled  bool      `json:"enrolled"`                             // the operator has replaced the first secret, which its creator has seen. Until then, approvals do not count
	Factors   []string  `json:"factors" enum:"password,passkey,oidc"` // ways in which the operator can confirm who they are, besides a token
	Token     string    `json:"token,omitempty"`                      // the secret; only in the answer that creates it
	CreatedAt time.Time `json:"created_at"`
	CreatedBy string    `json:"created_by"`
	RemovedAt time.Time `json:"removed_at,omitzero"`
	Warnings  []Warning `json:"warnings,omitempty"` // only in the response that deletes the operator
}

type OperatorList struct {
	Operators []NamedOperator `json:"operators"`
}

// BeginDevice begins a log-in on a machine without a browser (RFC 8628).
type BeginDevice struct {
	Fresh bool `json:"fresh,omitempty"` // the user has to log in again, even with a session at the issuer
}

// Device tells the user what to do in a browser on any machine.
type Device struct {
	UserCode  string    `json:"user_code"`
	URL       string    `json:"verification_uri"`
	Complete  string    `json:"verification_uri_complete,omitempty"` // the address with the code in it
	ExpiresAt time.Time `json:"expires_at"`
	Handle    string    `json:"handle"` // send it to POST /oidc/device/token
}

// DevicePoll asks whether the user has logged in.
type DevicePoll struct {
	Handle string `json:"handle"`
}

// DevicePending means that the user has not logged in yet.
type DevicePending struct {
	State string `json:"state"`
}

// LogIn begins a session: with name and password, with a passkey, with a link, or with a grant from a browser.
type LogIn struct {
	Name     string `json:"name,omitempty"`
	Password string `json:"password,omitempty"`
	Device   string `json:"device,omitempty"`   // from an earlier log-in on this device
	Grant    string `json:"grant,omitempty"`    // from a log-in at the issuer, or from POST /passkeys/grant
	Verifier string `json:"verifier,omitempty"` // PKCE verifier: its S256 was the challenge of that log-in
	Link     string `json:"link,omitempty"`     // from POST /session/link
	Cookie   bool   `json:"cookie,omitempty"`   // keep the session in a cookie, for a browser

	Passkey *PasskeyAssertion `json:"passkey,omitempty"`
}

// NewPassword sets your own password. Current is required if you have a password, unless you
// have confirmed who you are a moment ago.
type NewPassword struct {
	Password string `json:"password"`          // 15 characters to 1024 bytes
	Current  string `json:"current,omitempty"` // current password; required if you have one, unless you have just confirmed who you are
}

// Password says since when an operator has a password.
type Password struct {
	ID    string    `json:"id"`
	SetAt time.Time `json:"set_at"`
}

// StepUp confirms who the operator is: with a password, with a passkey, or with a grant and its verifier.
type StepUp struct {
	Password string            `json:"password,omitempty"`
	Passkey  *PasskeyAssertion `json:"passkey,omitempty"`
	Grant    string            `json:"grant,omitempty"`    // from POST /passkeys/grant
	Verifier string            `json:"verifier,omitempty"` // PKCE verifier of the grant
}

// SteppedUp says until when the confirmation counts.
type SteppedUp struct {
	ID    string    `json:"id"`         // id of the operator
	Cred  string    `json:"credential"` // id of the session or token for which it counts
	Until time.Time `json:"stepped_up_until"`
}

// LoginLink logs one browser in, once.
type LoginLink struct {
	Link      string    `json:"link"`
	Path      string    `json:"path"` // the console's page that uses it
	ExpiresAt time.Time `json:"expires_at"`
}

// Session is an operator's session.
type Session struct {
	ID         string    `json:"id"`
	Operator   string    `json:"operator"`
	Name       string    `json:"name"`
	Roles      []string  `json:"roles" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"`
	Method     string    `json:"method" enum:"password,passkey,oidc,link"`
	OpenedAt   time.Time `json:"opened_at"`
	ExpiresAt  time.Time `json:"expires_at"`            // when it ends in any case
	LastUsedAt time.Time `json:"last_used_at,omitzero"` // to the minute
	IdleUntil  time.Time `json:"idle_until"`            // when it ends if it is not used
	ProvedAt   time.Time `json:"proved_at,omitzero"`    // when the operator last confirmed who they are
	Current    bool      `json:"current,omitempty"`     // this request uses it
	Token      string    `json:"token,omitempty"`       // the secret; only in the answer that begins the session, and not if it is kept in a cookie
	Device     string    `json:"device,omitempty"`      // only in the answer that begins the session: send it with the next log-in from this device
}

type SessionList struct {
	Sessions []Session `json:"sessions"`
}

// Ended is a session, a token or a password that was ended.
type Ended struct {
	ID    string `json:"id"`
	State string `json:"state"`
}

// Operator is the operator who sent the request, and the credential that they used.
type Operator struct {
	ID            string    `json:"id"`
	Name          string    `json:"name"`
	Role          string    `json:"role"` // all roles, as text
	Roles         []string  `json:"roles" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"`
	Credential    string    `json:"credential"`                                   // id of the session or token
	Kind          string    `json:"kind" enum:"operator_token,api_token,session"` // operator_token, api_token, session
	Method        string    `json:"method,omitempty"`                             // how the session began
	Scopes        []string  `json:"scopes,omitempty"`
	ExpiresAt     time.Time `json:"expires_at,omitzero"`
	IdleUntil     time.Time `json:"idle_until,omitzero"`                  // when the session ends if it is not used
	Factors       []string  `json:"factors" enum:"password,passkey,oidc"` // ways in which the operator can confirm who they are, besides a token
	Enrolled      bool      `json:"enrolled"`                             // the operator has replaced the first secret, which its creator has seen. Until then, approvals do not count
	SteppedUpTill time.Time `json:"stepped_up_until,omitzero"`            // until when the operator's last confirmation of who they are counts
	NeedsPasskey  bool      `json:"needs_passkey,omitzero"`               // passkeys are required, so this password session can only register a first passkey
}

// Issuer says whether operators can log in at an OIDC issuer, and how.
type Issuer struct {
	Enabled   bool   `json:"enabled"`
	Issuer    string `json:"issuer,omitempty"`
	Reachable bool   `json:"reachable"`
	Device    bool   `json:"device"` // it supports the device authorization grant
}

// NewToken describes an API token to be created.
type NewToken struct {
	Name      string              `json:"name"`
	Operator  string              `json:"operator,omitempty"`                                                              // operator that it acts for, by name or id; default: you. Only administrators can name others
	Roles     []string            `json:"roles" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"` // roles of the token; at most those of the operator
	Scopes    []string            `json:"scopes"`                                                                          // actions that it may do, such as correction.create; correction.* allows all that begin with correction.
	ExpiresIn correction.Duration `json:"expires_in,omitzero"`                                                             // 1m to 366d, such as 30d; or expires_at
	ExpiresAt time.Time           `json:"expires_at,omitzero"`
}

// Token is an API token, without its secret.
type Token struct {
	ID         string    `json:"id"`
	Name       string    `json:"name"`
	Operator   string    `json:"operator"`
	Roles      []string  `json:"roles" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"`
	Scopes     []string  `json:"scopes"`
	CreatedAt  time.Time `json:"created_at"`
	CreatedBy  string    `json:"created_by"`
	ExpiresAt  time.Time `json:"expires_at"`
	LastUsedAt time.Time `json:"last_used_at,omitzero"`                       // when it was last used, to the hour
	State      string    `json:"state" enum:"active,expired,revoked,removed"` // active, expired, revoked, removed
	EndedAt    time.Time `json:"ended_at,omitzero"`
	Token      string    `json:"token,omitempty"` // the secret; only in the answer that creates it
}

type TokenList struct {
	Tokens []Token `json:"tokens"`
	Next   string  `json:"next,omitempty"` // send this value as after to get the next page; missing: this is the last
}

package entry

import (
	"time"
)

// The creator of an account sees its first token. That token is therefore a one-time
// secret for enrolling: its owner replaces it by one that no other operator has seen. If
// another person has enrolled with it before, the owner notices. Until then the account
// does not count as another person when approvals are counted. Enrolment cannot show that
// an account was made up by its creator; views of approvals note that relationship instead
// (see Kin).

const TypeEnrolled = "operator.enrolled"

// EnrolledBody replaces an operator's first token, which its creator has seen. The
// account's password, sessions and other tokens end, too, since they may be the creator's.
type EnrolledBody struct {
	ID    string `json:"id"`
	Token string `json:"token_sha256"` // hex
}

// Types of entries about accounts; entry.go has more. None makes a revision.
const (
	TypeRoles         = "operator.roles_changed"
	TypeRenamed       = "operator.renamed"
	TypePassword      = "operator.password_set"
	TypePasswordGone  = "operator.password_removed"
	TypeProved        = "operator.proved"
	TypeAPIToken      = "token.created"
	TypeAPIRevoked    = "token.revoked"
	TypeSession       = "session.opened"
	TypeSessionEnded  = "session.ended"
	KindOwn           = "operator_token"
	KindAPI           = "api_token"
	KindSession       = "session"
	MethodPassword    = "password"
	MethodIssuer      = "oidc"
	MethodLink        = "link"
	MaxVerifierLength = 64
)

// RolesBody replaces an operator's roles. An empty list removes all.
type RolesBody struct {
	ID     string   `json:"id"`
	Roles  []string `json:"roles"`
	Reason string   `json:"reason"`
}

// RenamedBody gives an operator of the identity provider another name.
type RenamedBody struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// PasswordBody records that a password was set. Its hash is in the private file, under the
// random verifier.
type PasswordBody struct {
	ID       string `json:"id"`
	Verifier string `json:"verifier"`
}

// ProvedBody records that an operator confirmed their identity by more than the credential
// in use.
type ProvedBody struct {
	ID         string `json:"id"`         // of the operator
	Credential string `json:"credential"` // that counts as confirmed: a session's id, or the operator's own id for their token
	Method     string `json:"method"`
}

// APITokenBody creates an API token.
type APITokenBody struct {
	ID        string    `json:"id"`
	Operator  string    `json:"operator"` // whose roles are its upper limit
	Name      string    `json:"name"`
	Roles     []string  `json:"roles"`
	Scopes    []string  `json:"scopes"`
	Token     string    `json:"token_sha256"` // hex
	ExpiresAt time.Time `json:"expires_at"`
}

type APIRevokedBody struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

// SessionBody starts a session.
type SessionBody struct {
	ID        string    `json:"id"`
	Operator  string    `json:"operator"`
	Method    string    `json:"method"`
	Token     string    `json:"token_sha256"` // hex
	ExpiresAt time.Time `json:"expires_at"`
	ProvedAt  time.Time `json:"proved_at,omitzero"` // when the person last confirmed who they are
}

// SessionEndedBody ends a session. Why is expired, idle, closed, revoked, replaced or
// password_set.
type SessionEndedBody struct {
	ID     string `json:"id"`
	Why    string `json:"why"`
	Reason string `json:"reason,omitempty"`
}

// Names returns the roles of a new operator.
func (b *OperatorBody) Names() []string {
	if b.Role != "" {
		return append([]string{b.Role}, b.Roles...)
	}
	return b.Roles
}

// Access to the control plane's data folder is access to the whole installation. If the
// operators who would have to approve have lost their credentials, it can be used to give
// them new ones. Their old credentials end, and they have to enrol again before their
// approvals count. It raises an alarm, and for a week it is noted with all their answers.

const TypeReadmitted = "operator.readmitted"

// ReadmittedBody has the token with which an operator enrols again.
type ReadmittedBody struct {
	ID    string `json:"id"`
	Token string `json:"token_sha256"` // hex
}

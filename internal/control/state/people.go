package state

import (
	"crypto/sha256"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/domain/people"
	"andon/internal/ops"
)

// Active reports whether an operator exists and was not removed.
func (op *Operator) Active() bool { return op != nil && op.Removed.IsZero() }

// Bounds of accounts.
const (
	StepUpFor = 5 * time.Minute
)

type peopleState struct {
	Creds     map[[sha256.Size]byte]*Credential // API tokens and sessions, by hash
	ByID      map[string]*Credential            // also by id; API tokens stay after they have ended
	TokenList []string                          // API tokens in the order of creation
	Subjects  map[string]string                 // hash of issuer and subject → operator
	Passkeys  map[string]*Passkey               // by id
	Slack     map[string]entry.SlackLinkBody    // by operator

	NTokens, NSessions int
}

// person has what is stored about an operator besides the token.
type person struct {
	Tenures    people.Tenures
	Verifier   string    // id of the password's hash in the private file; "": none
	PasswordAt time.Time // when it was set
	Passkeys   int       // how many are active
	Subject    string    // hash of issuer and subject, if they log in through an identity provider
	Proved     time.Time // when the operator last confirmed their identity, for the operator token
	First      bool      // not enrolled: the account's creator has seen the token
	readmitted time.Time // when they got new credentials through the data folder
	given      []granted // who added roles after the account was created
	Via        *Caller   // set in the copy for a request; nil in the state
}

// Own reports whether the account can log in by a token or password of this installation,
// not by an identity provider.
func (op *Operator) Own() bool { return op.Subject == "" }

// Factor reports whether the operator can confirm their identity by more than a token.
func (op *Operator) Factor() bool { return op.Verifier != "" || op.Passkeys > 0 || op.Subject != "" }

// Fresh reports whether the caller has confirmed their identity within the last five
// minutes. A confirmation in the future does not count.
func (v *Caller) Fresh() bool {
	if v.Cred.Proved.IsZero() {
		return false
	}
	since := v.Late().Sub(v.Cred.Proved)
	return since < StepUpFor && since > -time.Minute
}

// Credential is an operator's own token, an API token, or a session. In the state only the
// time of its last step-up changes.
type Credential struct {
	ID     string // the operator's id for their own token, or "t-1", "s-1"
	Kind   string
	Owner  string // operator
	Hash   [sha256.Size]byte
	Name   string        // of an API token
	Roles  authority.Set // upper limit of its roles; never more than the owner's
	Lent   authority.Set // roles that its operator does not have, but may give as an administrator
	Scopes people.Scopes // of an API token; the others have none and may do everything
	Method string        // how a session was opened
	Made   time.Time
	By     string
	Expires,
	Proved,
	Ended time.Time
	Why string
}

// Caller describes how a request was authenticated.
type Caller struct {
	Late   func() time.Time // latest time that it can be now
	Always bool             // every operator needs a step-up, even without a second factor
	Cred   Credential
	Cookie bool
	Asked  []string // actions that the request was allowed to do
	Self   *Operator

	RequirePasskey bool // control.require_passkey is set
}

// NeedsPasskey reports whether the caller has logged in with a password although passkeys are required.
func (v *Caller) NeedsPasskey() bool {
	return v.RequirePasskey && v.Cred.Method == entry.MethodPassword
}

// asks checks an action against the token's scopes and the need for a passkey, and records it.
func (v *Caller) asks(action string) error {
	if v == nil {
		return nil
	}
	if v.NeedsPasskey() && action != ops.CreatePasskey.Spec.Permission.Name && action != ops.LogOut.Spec.Permission.Name {
		p := api.NewProblem("passkey_required", "Passkeys are required here, so a login with a password can only register your first passkey.")
		p.Hint = "Register a passkey if you have none, and log in with it: andon auth login --passkey"
		return p
	}
	if v.Cred.Kind == entry.KindAPI && !v.Cred.Scopes.Allow(action) {
		p := api.NewProblem("forbidden", "The action "+action+" is outside the scopes of API token "+v.Cred.Name+" ("+v.Cred.ID+"). Use a token that has this scope.")
		p.Allowed = v.Cred.Scopes
		return p
	}
	v.Asked = append(v.Asked, action)
	return nil
}

// Lends returns roles that an operator can give a token without having them: an
// administrator may do everything that these do. Where rules ask for roles, the operator's
// own roles count as well (see core.MayBy), so no token can do more than its operator.
func (op *Operator) Lends() authority.Set {
	if op == nil || !op.Roles.Has(authority.Administrator) {
		return 0
	}
	return authority.SetOf(authority.Viewer, authority.Responder, authority.Commander, authority.Reporter)
}

// Confined limits roles to those that the operator has or can lend.
func (op *Operator) Confined(to authority.Set) authority.Set { return to & (op.Roles | op.Lends()) }

// OwnHand returns an error if an approval with this credential does not count as the
// operator's own: another operator created the token, and has therefore seen it.
func (op *Operator) OwnHand() error {
	if err := op.Enrolled(); err != nil {
		return err
	}
	if !op.usesForeignToken() {
		return nil
	}
	p := api.NewProblem("not_independent", "API token "+op.Via.Cred.ID+" cannot approve on behalf of "+op.Name+", because another operator ("+op.Via.Cred.By+") created it.")
	p.Hint = "Use a token that you created yourself, or log in: andon auth login"
	return p
}

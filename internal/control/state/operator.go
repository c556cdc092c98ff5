package state

import (
	"crypto/sha256"
	"fmt"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Operator is an account that can give commands.
type Operator struct {
	ID, Name string
	Roles    authority.Set
	Token    [sha256.Size]byte // SHA-256 of it
	Created  time.Time
	By       string
	Removed  time.Time
	person
}

// May returns an error if the operator's roles, or their token's scopes, do not allow an
// action such as "correction.lift". Every operation checks it first.
func (op *Operator) May(action string) error {
	allowed := ops.FindPermission(action).Holders()
	if op != nil && op.Roles.Meets(allowed) {
		return op.Via.asks(action)
	}
	who := "Log in first."
	if op != nil {
		who = "Your roles: " + op.Roles.String() + ". Ask an administrator if you need access."
	}
	p := api.NewProblem("forbidden", fmt.Sprintf("This action requires the role %s. %s", words.Either(allowed.Names()), who))
	p.Allowed = allowed.Names()
	return p
}

// MayCall is May for the permission of an operation. A command uses it when it does that operation's work too, such as
// a playbook step that applies a correction.
func (op *Operator) MayCall(operation *ops.Spec) error {
	return op.May(operation.Permission.Name)
}

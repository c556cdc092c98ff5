// Package access has the commands for those who use Andon: operators, their logins and
// approvals, callers' keys and apps, and the credentials of gateways.
package access

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/ops"
)

// sendAs is ops.Send for a body that the operation's type cannot express. That type would add zero values,
// or change a duration before the control plane has checked it.
func sendAs[In, Out any](op ops.Op[In, Out], body any) ops.Request[Out] {
	return ops.Request[Out]{Message: &ops.Message{Spec: op.Spec, Body: body}}
}

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package. Package cli puts them in their places.
type Commands struct {
	Approvals   *cobra.Command // andon approvals
	Confirm     *cobra.Command // andon corrections confirm
	Keys        *cobra.Command // andon keys
	Apps        *cobra.Command // andon callers apps
	Operators   *cobra.Command // andon operators
	Auth        *cobra.Command // andon auth
	CA          *cobra.Command // andon gateways ca
	SigningKeys *cobra.Command // andon gateways signing-keys
	JoinTokens  *cobra.Command // andon gateways join-tokens
}

// New constructs the commands.
func New(t *term.Command) Commands {
	c := &command{t}
	return Commands{
		Approvals:   c.approvalsCmd(),
		Confirm:     c.confirmCmd(),
		Keys:        c.keysCmd(),
		Apps:        c.appsCmd(),
		Operators:   c.operatorsCmd(),
		Auth:        c.authCmd(),
		CA:          c.caCmd(),
		SigningKeys: c.signingKeysCmd(),
		JoinTokens:  c.joinTokensCmd(),
	}
}

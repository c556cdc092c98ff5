// Package access has the commands for those who use Andon: operators, their logins and
// approvals, callers' keys and apps, and the credentials of gateways.
package access

import (
	"slices"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands returns the commands of this package.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return slices.Concat(c.joinCmds(), c.authorityCmds(), c.peopleCmds(), c.caCmds(), c.signingCmds(), []*cobra.Command{c.keysCmd(), c.appsCmd(), c.operatorsCmd()})
}

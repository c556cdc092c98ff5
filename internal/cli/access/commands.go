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

// Commands are the commands of this package, each in its group of andon --help.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return slices.Concat(
		term.In(term.Callers, append(c.joinCmds(), c.keysCmd(), c.appsCmd())...),
		term.In(term.Incidents, c.authorityCmds()...),
		term.In(term.Preparation, append(slices.Concat(c.peopleCmds(), c.caCmds(), c.signingCmds()), c.operatorsCmd())...),
	)
}

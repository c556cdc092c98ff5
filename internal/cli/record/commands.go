// Package record has the commands for what is kept: the ledger with its proofs and
// witnesses, retention, users' names, and what was recovered after a restore.
package record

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
		term.In(term.Incidents, append(c.recoveredCmds(), c.unmaskCmd())...),
		term.In(term.Ledger, slices.Concat([]*cobra.Command{c.ledgerCmd()}, c.exchangeCmds(), c.retentionCmds())...),
	)
}

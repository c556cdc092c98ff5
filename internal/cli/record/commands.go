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

// Commands returns the commands of this package.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return slices.Concat(c.recoveredCmds(), c.exchangeCmds(), c.retentionCmds(), []*cobra.Command{c.unmaskCmd(), c.ledgerCmd()})
}

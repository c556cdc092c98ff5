// Package record has the commands for what is kept: the ledger with its proofs and
// witnesses, retention, users' names, and what was recovered after a restore.
package record

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package. Package cli puts them in their places.
type Commands struct {
	Ledger    *cobra.Command // andon ledger
	Retention *cobra.Command // andon ledger retention
	OpenC2    *cobra.Command // andon ledger openc2
	Unmask    *cobra.Command // andon callers unmask
	Adopt     *cobra.Command // andon backups adopt
	Drop      *cobra.Command // andon backups drop
	Dismiss   *cobra.Command // andon backups dismiss
}

// New constructs the commands.
func New(t *term.Command) Commands {
	c := &command{t}
	return Commands{
		Ledger:    c.ledgerCmd(),
		Retention: c.retentionCmd(),
		OpenC2:    c.openC2Cmd(),
		Unmask:    c.unmaskCmd(),
		Adopt:     c.adoptCmd(),
		Drop:      c.dropCmd(),
		Dismiss:   c.dismissCmd(),
	}
}

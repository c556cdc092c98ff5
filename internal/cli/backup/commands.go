// Package backup has the commands that write a data folder into one file and restore it.
package backup

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package, each in its group of andon --help.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return term.In(term.Ledger, c.backupCmd(), c.restoreBackupCmd())
}

// Package backup has the commands that write a data folder into one file and restore it.
package backup

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands returns the commands of this package.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return []*cobra.Command{c.backupCmd(), c.restoreBackupCmd()}
}

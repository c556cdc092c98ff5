// Package backup has the commands that write a data folder into one file and restore it.
package backup

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package. Package cli puts them in their places.
type Commands struct {
	Create  *cobra.Command // andon backups create
	Restore *cobra.Command // andon backups restore
}

// New constructs the commands.
func New(t *term.Command) Commands {
	c := &command{t}
	return Commands{
		Create:  c.createCmd(),
		Restore: c.restoreCmd(),
	}
}

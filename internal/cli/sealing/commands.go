// Package sealing has the commands for sealing and destroying a model's weights.
package sealing

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands returns the commands of this package.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return []*cobra.Command{c.custodyCmd()}
}

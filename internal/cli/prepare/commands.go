// Package prepare has the commands by which an organisation gets ready for an incident: its
// plan, the terms under which dependent systems use its models, and who is alerted.
package prepare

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
	return slices.Concat(c.planCmds(), c.triggerCmds(), c.termsCmds(), c.alertCmds())
}

// Package restrict has the commands that apply, change and lift corrections, show what a
// correction would do before it is applied, and edit the lists that corrections name.
package restrict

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
	return slices.Concat(c.correctionVerbs(), c.restoreCmds(), []*cobra.Command{
		c.proposeCmd(), c.kindsCmd(), c.worksCmd(), c.holdsCmd(), c.releaseCmd(), c.rejectCmd(),
		c.listCmd(), c.linksCmd(), c.acknowledgementsCmd(), c.useCasesCmd(), c.actuatorsCmd(),
	})
}

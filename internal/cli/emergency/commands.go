// Package emergency has the commands that sign emergency orders and send them to gateways.
package emergency

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package, each in its group of andon --help.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return term.In(term.Ledger, c.emergencyCmd())
}

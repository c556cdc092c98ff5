// Package emergency has the commands that sign emergency orders and send them to gateways.
package emergency

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

var (
	signOrder = words.NewVerb("emergency.sign", "emergency", "sign")
	sendOrder = words.NewVerb("emergency.send", "emergency", "send")
)

// command is one command of this package.
type command struct{ *term.Command }

// New returns the command andon emergency.
func New(t *term.Command) *cobra.Command {
	c := &command{t}
	return c.emergencyCmd()
}

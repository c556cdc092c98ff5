// Package prepare has the commands by which an organisation gets ready for an incident: its
// plan, the terms under which dependent systems use its models, and who is alerted.
package prepare

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package. Package cli puts them in their places.
type Commands struct {
	Plan       *cobra.Command // andon plan
	Triggers   *cobra.Command // andon plan triggers
	Dependents *cobra.Command // andon plan dependents
	Terms      *cobra.Command // andon callers terms
	OnCall     *cobra.Command // andon operators on-call
	Alerts     *cobra.Command // andon alerts
}

// New constructs the commands.
func New(t *term.Command) Commands {
	c := &command{t}
	return Commands{
		Plan:       c.planCmd(),
		Triggers:   c.triggersCmd(),
		Dependents: c.dependentsCmd(),
		Terms:      c.termsCmd(),
		OnCall:     c.onCallCmd(),
		Alerts:     c.alertsCmd(),
	}
}

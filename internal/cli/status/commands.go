// Package status has the commands that show what is in force, on which gateways, and why a
// request was refused. None of them changes anything, except those that remove a gateway or record a deployment.
package status

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands returns the commands of this package.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return []*cobra.Command{
		c.statusCmd(), c.correctionsCmd(), c.probeCmd(), c.explainCmd(), c.requestsCmd(), c.agentsCmd(),
		c.monitorsCmd(), c.trafficCmd(), c.changesCmd(), c.watchCmd(), c.logCmd(), c.metricsCmd(), c.pointsCmd(),
		c.modelsCmd(),
	}
}

// Package status has the commands that show what is in force, on which gateways, and why a
// request was refused. None of them changes anything, except those that remove a gateway.
package status

import (
	"slices"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package, each in its group of andon --help.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return slices.Concat(
		term.In(term.InForce, c.statusCmd(), c.correctionsCmd(), c.probeCmd(), c.explainCmd(), c.requestsCmd(), c.agentsCmd(), c.monitorsCmd(), c.trafficCmd(), c.watchCmd(), c.logCmd()),
		term.In(term.Incidents, c.metricsCmd()),
		term.In(term.Callers, c.pointsCmd(), c.modelsCmd()),
	)
}

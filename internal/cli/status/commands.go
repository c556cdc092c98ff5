// Package status has the commands that show what is in force, on which gateways, and why a
// request was refused. None of them changes anything, except those that remove a gateway or record a deployment.
package status

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package. Package cli puts them in their places.
type Commands struct {
	Status      *cobra.Command // andon status
	Requests    *cobra.Command // andon requests
	Explain     *cobra.Command // andon explain
	Traffic     *cobra.Command // andon traffic
	Changes     *cobra.Command // andon changes
	Models      *cobra.Command // andon models
	Corrections *cobra.Command // andon corrections
	Probe       *cobra.Command // andon corrections probe
	Gateways    *cobra.Command // andon gateways
	Report      *cobra.Command // andon gateways report
	Monitors    *cobra.Command // andon signals monitors
	Metrics     *cobra.Command // andon incidents metrics
	Agents      *cobra.Command // andon agents
	Log         *cobra.Command // andon ledger log

	CustomerUsage *cobra.Command // andon callers usage
}

// New constructs the commands.
func New(t *term.Command) Commands {
	c := &command{t}
	return Commands{
		Status:      c.statusCmd(),
		Requests:    c.requestsCmd(),
		Explain:     c.explainCmd(),
		Traffic:     c.trafficCmd(),
		Changes:     c.changesCmd(),
		Models:      c.modelsCmd(),
		Corrections: c.correctionsCmd(),
		Probe:       c.probeCmd(),
		Gateways:    c.gatewaysCmd(),
		Report:      c.reportCmd(),
		Monitors:    c.monitorsCmd(),
		Metrics:     c.metricsCmd(),
		Agents:      c.agentsCmd(),
		Log:         c.logCmd(),

		CustomerUsage: c.customerUsageCmd(),
	}
}

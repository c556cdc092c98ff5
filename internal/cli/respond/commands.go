// Package respond has the commands of an incident response: signals and triage cases,
// incidents, decisions, playbooks, evidence, and confidential concerns.
package respond

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package. Package cli puts them in their places.
type Commands struct {
	Signals   *cobra.Command // andon signals
	Concerns  *cobra.Command // andon signals concerns
	Cases     *cobra.Command // andon cases
	Incidents *cobra.Command // andon incidents
	Evidence  *cobra.Command // andon incidents evidence
	Decisions *cobra.Command // andon incidents decisions
	Playbooks *cobra.Command // andon playbooks
}

// New constructs the commands.
func New(t *term.Command) Commands {
	c := &command{t}
	return Commands{
		Signals:   c.signalsCmd(),
		Concerns:  c.concernsCmd(),
		Cases:     c.casesCmd(),
		Incidents: c.incidentsCmd(),
		Evidence:  c.evidenceCmd(),
		Decisions: c.decisionsCmd(),
		Playbooks: c.playbooksCmd(),
	}
}

// Package respond has the commands of an incident response: signals and triage cases,
// incidents, decisions, playbooks, evidence, and confidential concerns.
package respond

import (
	"slices"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// The commands about each subject but incidents and playbooks are methods of a type of their own.
type (
	signalCommand   struct{ *command } // signals, triage cases and mutes
	reportCommand   struct{ *command } // concerns and public reports
	decisionCommand struct{ *command }
	evidenceCommand struct{ *command }
)

func (c *command) signals() signalCommand     { return signalCommand{c} }
func (c *command) reports() reportCommand     { return reportCommand{c} }
func (c *command) decisions() decisionCommand { return decisionCommand{c} }
func (c *command) evidence() evidenceCommand  { return evidenceCommand{c} }

// Commands are the commands of this package, each in its group of andon --help.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return slices.Concat(
		term.In(term.Incidents, slices.Concat(c.incidentCmds(), c.signals().muteCmds(), c.decisions().decisionCmds(), c.playbookCmds(), c.evidence().evidenceCmds())...),
		term.In(term.Incidents, c.reports().reportsCmd()),
		term.In(term.Preparation, c.reports().concernCmds()...),
	)
}

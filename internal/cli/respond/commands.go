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

// Commands returns the commands of this package.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return slices.Concat(c.incidentCmds(), c.muteCmds(), c.decisionCmds(), c.playbookCmds(), c.evidenceCmds(), c.concernCmds(), []*cobra.Command{c.reportsCmd()})
}

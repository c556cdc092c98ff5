// Package outside has the commands that concern people outside of the organisation: the status page,
// the appeals of restricted callers, and the orders of courts and authorities.
//
// What appellants wrote is printed with a mark on each line, so that none of it can pass for a line
// of Andon.
package outside

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package, each in its group of andon --help.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return slices.Concat(
		term.In(term.Incidents, c.appealsCmd(), c.legalOrdersCmd(), c.statusPagesCmd()),
		term.In(term.Running, c.statusPageCmd()),
	)
}

// row prints a labelled value, unless it is empty.
func (c *command) row(label, value string) {
	if value != "" {
		c.Printf("  %-14s %s\n", label, value)
	}
}

// quote prints a text of someone outside.
func (c *command) quote(text string) { c.PrintQuoted(strings.TrimSpace(text)) }

// Package outside has the commands that concern people outside of the organisation: the status page,
// the appeals of restricted callers, warnings to peers, and the orders of courts and authorities.
//
// What appellants wrote is printed with a mark on each line, so that none of it can pass for a line
// of Andon.
package outside

import (
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands returns the commands of this package.
func Commands(t *term.Command) []*cobra.Command {
	c := &command{t}
	return []*cobra.Command{c.appealsCmd(), c.peersCmd(), c.legalOrdersCmd(), c.statusPagesCmd(), c.statusPageCmd()}
}

// row prints a labelled value, unless it is empty.
func (c *command) row(label, value string) {
	if value != "" {
		c.Printf("  %-14s %s\n", label, value)
	}
}

// quote prints a text of someone outside.
func (c *command) quote(text string) { c.PrintQuoted(strings.TrimSpace(text)) }

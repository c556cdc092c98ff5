package restrict

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/order"
)

func (c *command) holdsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "holds", Short: "Requests that a filter holds until an operator decides", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var list api.HoldList
			if err := c.Call(cmd.Context(), http.MethodGet, "/holds", nil, &list); err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(list.Holds)
			}
			if len(list.Holds) == 0 {
				c.Printf("no request is held\n")
				return nil
			}
			for _, h := range list.Holds {
				c.Printf("%s  %s %s by %s  model %s  org %s  refused %s\n", h.ID, h.Direction, "held", h.Correction, h.Model, term.Dash(h.Org), term.Until(h.Until, c.Now()))
				c.printExcerpt(&h)
				c.Printf("  let it go on: andon approvals held allow %s\n  refuse it: andon approvals held reject %s\n", h.ID, h.ID)
			}
			return nil
		},
	}
}

// printExcerpt prints the text of a held request. ">" marks the lines with the match.
func (c *command) printExcerpt(h *order.Hold) {
	match, at := h.Marked().Match, 0
	for line := range strings.SplitSeq(strings.TrimRight(h.Excerpt, "\n"), "\n") {
		mark := "|"
		if match != "" && at < h.MatchTo && at+len(line) > h.MatchFrom {
			mark = ">"
		}
		c.Printf("    %s %s\n", mark, line)
		at += len(line) + 1
	}
	if match != "" {
		c.Printf("  %s matches %q\n", h.Correction, match)
	}
}

func (c *command) releaseCmd() *cobra.Command {
	return c.decideHoldCmd("release", "Let a held request go on", "released")
}

func (c *command) rejectCmd() *cobra.Command {
	return c.decideHoldCmd("reject", "Refuse a held request", "refused")
}

func (c *command) decideHoldCmd(action, short, done string) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: action + " ID", Short: short,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return term.Usagef("the ids are in: andon approvals held", "exactly one held request is needed")
			}
			return c.Done(cmd, http.MethodPost, "/holds/"+url.PathEscape(args[0])+"/"+action, map[string]string{"reason": reason}, map[string]string{"id": args[0], "state": done}, args[0]+" "+done)
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}

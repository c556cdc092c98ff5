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
		Use: "holds", Short: "List the requests that a filter is holding for your decision", Args: cobra.NoArgs,
		Long: `List the requests that matched a filter with --action hold, and show the matching text.
A held request is refused unless an operator allows it within the filter's --hold-for.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var list api.HoldList
			if err := c.Call(cmd.Context(), http.MethodGet, "/holds", nil, &list); err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(list.Holds)
			}
			if len(list.Holds) == 0 {
				c.Printf("No requests are being held by a filter.\n")
				return nil
			}
			for _, h := range list.Holds {
				c.Printf("%s  Filter %s is holding the %s of a request to %s (org %s). The request will be refused %s.\n", h.ID, h.Correction, h.Direction, h.Model, term.Dash(h.Org), term.Until(h.Until, c.Now()))
				c.printExcerpt(&h)
				if !strings.HasSuffix(h.Excerpt, h.Arguments) {
					c.Printf("  Complete arguments:\n    | %s\n", strings.ReplaceAll(h.Arguments, "\n", "\n    | "))
				}
				if h.ClientGone {
					c.Printf("  The client has stopped waiting. If you allow the call, the same API key can repeat it once within 15 minutes.\n")
				}
				c.Printf("  To allow the request: andon approvals held allow %s\n  To reject the request: andon approvals held reject %s\n", h.ID, h.ID)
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
		c.Printf("  Filter %s matched %q.\n", h.Correction, match)
	}
}

func (c *command) releaseCmd() *cobra.Command {
	return c.decideHoldCmd("release", "Allow a request that a filter is holding", "released", "Allowed")
}

func (c *command) rejectCmd() *cobra.Command {
	return c.decideHoldCmd("reject", "Reject a request that a filter is holding", "refused", "Rejected")
}

func (c *command) decideHoldCmd(action, short, done, result string) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: action + " ID", Short: short,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return term.Usagef("To list the held requests, run: andon approvals held", "Specify the ID of exactly one held request.")
			}
			return c.Done(cmd, http.MethodPost, "/holds/"+url.PathEscape(args[0])+"/"+action, map[string]string{"reason": reason}, map[string]string{"id": args[0], "state": done}, result+" held request "+args[0]+".")
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}

package restrict

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/order"
)

func (c *command) holdsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "held", Short: "List the requests that a filter is holding for your decision", Args: cobra.NoArgs,
		Long: `List the requests that matched a filter with --action hold, and show the matching text.
A held request is refused unless an operator allows it within the filter's --hold-for.
It is also refused when the filter expires, is lifted or no longer applies to it.`,
		Example: "  andon approvals held",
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
			}
			for _, h := range list.Holds {
				c.printHold(&h)
				if !h.Hidden {
					c.Printf("  To allow the request: andon approvals held allow %s\n", h.ID)
				}
				c.Printf("  To reject the request: andon approvals held reject %s\n", h.ID)
			}
			for _, status := range list.Unconfirmed {
				c.Printf("%s  %s\n", status.ID, status.Describe())
			}
			return nil
		},
	}
	cmd.AddCommand(c.releaseCmd(), c.rejectCmd())
	term.MarkNoun(cmd, nil)
	term.OfferListAndShow(cmd, "held requests")
	return cmd
}

// printHold prints a held request with everything that an operator needs for a decision.
func (c *command) printHold(h *order.Hold) {
	c.Printf("%s  Filter %s is holding the %s of a request to %s (org %s). The request will be refused %s.\n", h.ID, h.Correction, h.Direction, h.Model, term.Dash(h.Org), words.Until(h.Until, c.Now()))
	if h.Hidden {
		c.Printf("  You cannot read or allow this request, because its filter belongs to a restricted incident.\n")
		return
	}
	c.printExcerpt(h)
	if !strings.HasSuffix(h.Excerpt, h.Arguments) {
		c.Printf("  Complete arguments:\n    | %s\n", strings.ReplaceAll(h.Arguments, "\n", "\n    | "))
	}
	if h.ClientGone {
		c.Printf("  The client has stopped waiting. If you allow the call, the same API key can repeat it once within 15 minutes.\n")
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
	return c.decideHoldCmd("allow", "release", "Allow a request that a filter is holding", "released", "Allowed",
		`  andon approvals held allow h-1 --reason "only a quotation"`)
}

func (c *command) rejectCmd() *cobra.Command {
	return c.decideHoldCmd("reject", "reject", "Reject a request that a filter is holding", "refused", "Rejected",
		`  andon approvals held reject h-1 --reason "confirmed as harmful"`)
}

func (c *command) decideHoldCmd(verb, action, short, done, result, example string) *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: verb + " ID", Short: short, Example: example,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return term.Usagef("To list the held requests, run: andon approvals held", "Specify the ID of exactly one held request.")
			}
			ctx, id := cmd.Context(), args[0]
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			err = cl.Do(ctx, http.MethodPost, "/holds/"+url.PathEscape(id)+"/"+action, nil, map[string]string{"reason": reason}, nil)
			if err != nil {
				return err
			}
			status, err := awaitHoldEnd(ctx, cl, id, time.Now().Add(limit))
			isOlder := isNotFound(err) // A control plane of an earlier release does not know more.
			switch {
			case c.Output == "json":
				if err := c.JSON(decidedHold{id, done, status.IsConfirmed(), status.Outcome}); err != nil {
					return err
				}
			case status.IsConfirmed() || isOlder:
				c.Printf("%s held request %s.\n", result, id)
			case err != nil:
				c.Printf("Your decision on %s is recorded, but unconfirmed, because its status cannot be read: %v\n", id, err)
			case status.IsUnconfirmed():
				c.Printf("Your decision on %s is recorded, but unconfirmed. %s\nTo check again, run: andon explain %s\n", id, status.Describe(), status.RequestID)
			default:
				c.Printf("%s\n", status.Describe())
			}
			if limit == 0 || isOlder || status.IsConfirmed() || status.Decision == order.HoldRejected && wasRefused(status) {
				return nil
			}
			return term.Exits(term.ExitPending, "the gateway has not confirmed the decision")
		},
	}
	term.AddReason(cmd, &reason)
	cmd.Flags().StringVar(&wait, "wait", "5s", "how long to wait for the gateway to confirm the decision; 0 does not wait")
	term.RequireFullIDs(cmd)
	return cmd
}

// decidedHold is the JSON output of a decision.
type decidedHold struct {
	ID        string `json:"id"`
	State     string `json:"state"`
	Confirmed bool   `json:"confirmed"`
	Outcome   string `json:"outcome,omitempty"`
}

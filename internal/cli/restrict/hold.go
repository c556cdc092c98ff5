package restrict

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *command) heldCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "held", Short: "List the requests that a filter is holding for your decision", Args: cobra.NoArgs,
		Long: `List the requests that matched a filter with --action hold, and show the matching text.
A held request is refused unless an operator allows it within the filter's --hold-for.
It is also refused when the filter expires, is lifted or no longer applies to it.

A session filter pauses a whole agent session, and the list shows its steps and the detector's reason.
The audit log records that you have read them.
You can still allow the session for 24 hours after --hold-for. Rejecting it also stops it.`,
		Example: "  andon approvals held",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listHolds(cmd.Context()) },
	}
	cmd.AddCommand(c.decideHoldCmd(allowHold), c.decideHoldCmd(rejectHold))
	term.MarkNoun(cmd, nil)
	term.OfferListAndShow(cmd, "held requests")
	term.SetShowExample(cmd, "ID", "h-1")
	return cmd
}

func (c *command) listHolds(ctx context.Context) error {
	list, err := term.Fetch(ctx, c.Command, ops.Call(ops.ListHolds))
	if err != nil {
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
		if h.Paused {
			c.suggestPauseDecisions(&h)
			continue
		}
		if !h.Hidden {
			c.Printf("  To allow the request: %s\n", words.AllowHeld.On(h.ID))
		}
		c.Printf("  To reject the request: %s\n", words.RejectHeld.On(h.ID))
		if h.Session != "" {
			agent := api.Agent{ID: h.Session, Org: h.Org, Key: h.Key}
			c.Printf("  To stop its agent, which also ends the request: %s\n", agent.StopAction())
		}
	}
	for _, status := range list.Unconfirmed {
		c.Printf("%s  %s\n", status.ID, status.Describe())
	}
	return nil
}

// printHold prints a held request with everything that an operator needs for a decision.
func (c *command) printHold(h *order.Hold) {
	if h.Paused {
		c.printPause(h)
		return
	}
	ending := "The request will be refused"
	held := fmt.Sprintf("the %s of a request to", h.Direction)
	if h.Tool != "" { // The hold of a tool call can outlast its request.
		ending = "The hold expires"
		held = "a tool call by"
	}
	c.Printf("%s  Filter %s is holding %s %s (org %s). %s %s.\n",
		h.ID, h.Correction, held, h.DescribeModel(), term.Dash(h.Org), ending, words.Until(h.Until, c.Now()))
	if h.Hidden {
		c.Printf("  %s\n", h.DescribeHidden())
		return
	}
	c.printExcerpt(h)
	c.printHeldCommand(h)
	if !strings.HasSuffix(h.Excerpt, h.Arguments) {
		c.Printf("  Complete arguments:\n    | %s\n", strings.ReplaceAll(h.Arguments, "\n", "\n    | "))
	}
	const retry = "the same API key can repeat it once within 15 minutes"
	switch {
	case h.ClientGone:
		c.Printf("  The client has stopped waiting. If you allow the call, %s.\n", retry)
	case h.Tool != "" && !h.CanWait:
		c.Printf("  Some clients, such as those that do not stream, get an error after 50 seconds. If you allow the call later, %s.\n", retry)
	}
	if h.LocksOut {
		c.Printf("  %s\n", h.DescribeLockout())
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
	if match != "" && h.Rules == nil {
		c.Printf("  Filter %s matched %q.\n", h.Correction, match)
	}
}

// holdDecision describes the command that allows a held request, or the one that rejects it.
type holdDecision struct {
	use     string
	short   string
	example string
	op      ops.Op[api.Lift, ops.None]
	state   string // for JSON output
	result  string // the first word of the confirmation
}

var allowHold = holdDecision{
	use:     "allow ID",
	short:   "Allow a request that a filter is holding",
	example: `  andon approvals held allow h-1 --reason "only a quotation"`,
	op:      ops.ReleaseHold,
	state:   "released",
	result:  "Allowed",
}

var rejectHold = holdDecision{
	use:     "reject ID",
	short:   "Reject a request that a filter is holding",
	example: `  andon approvals held reject h-1 --reason "confirmed as harmful"`,
	op:      ops.RejectHold,
	state:   "refused",
	result:  "Rejected",
}

func (c *command) decideHoldCmd(d holdDecision) *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: d.use, Short: d.short, Example: d.example,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.decideHold(cmd.Context(), d, args, reason, wait)
		},
	}
	term.AddReason(cmd, &reason)
	cmd.Flags().StringVar(&wait, "wait", "5s", "how long to wait for the gateway to confirm the decision; 0 does not wait")
	term.RequireFullIDs(cmd)
	return cmd
}

func (c *command) decideHold(ctx context.Context, d holdDecision, args []string, reason, wait string) error {
	if len(args) != 1 {
		hint := term.Textf("To list the held requests, run: %s", words.ListHeld.With())
		return term.Usagef(hint, "Specify the ID of exactly one held request.")
	}
	id := args[0]
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	if _, err := term.Do(ctx, cl, ops.Send(d.op, api.Lift{Reason: reason}, id)); err != nil {
		return err
	}
	status, err := awaitHoldEnd(ctx, cl, id, time.Now().Add(limit))
	switch {
	case c.Output == "json":
		if err := c.JSON(decidedHold{id, d.state, status.IsConfirmed(), status.Outcome}); err != nil {
			return err
		}
	case status.IsConfirmed() && status.Paused:
		c.Printf("%s hold %s. %s\n", d.result, id, status.Describe())
	case status.IsConfirmed():
		c.Printf("%s held request %s.\n", d.result, id)
		c.PrintHint("If the client retries, or an agent's hook asks too, you may have to decide again: %s", words.ListHeld.With())
	case err != nil:
		c.Printf("Your decision on %s is recorded, but unconfirmed, because its status cannot be read: %v\n", id, err)
	case status.IsUnconfirmed():
		c.Printf("Your decision on %s is recorded, but unconfirmed. %s\n", id, status.Describe())
		check := words.ExplainRequest.On(status.RequestID)
		if status.Paused { // Its request may be long gone.
			check = words.ListHeld.With()
		}
		c.Printf("To check again, run: %s\n", check)
	default:
		c.Printf("%s\n", status.Describe())
	}
	if status.Stop != "" && c.Output != "json" {
		c.PrintUndo(words.Lift.On(status.Stop))
		c.offerIncidentForStop(ctx, cl, status.Stop)
	}
	if limit == 0 || status.IsConfirmed() || status.Decision == order.HoldRejected && wasRefused(status) {
		return nil
	}
	return term.Exits(term.ExitPending, "the gateway has not confirmed the decision")
}

// decidedHold is the JSON output of a decision.
type decidedHold struct {
	ID        string `json:"id"`
	State     string `json:"state"`
	Confirmed bool   `json:"confirmed"`
	Outcome   string `json:"outcome,omitempty"`
}

package restrict

import (
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) linksCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "links [ID]", Short: "List the shared values that extend a block to other callers", Args: cobra.MaximumNArgs(1),
		Example: "  andon corrections links c-3",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return c.listHaving(cmd, correction.Access, func(p *correction.Params) bool { return len(p.Linked) > 0 })
			}
			v, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetCorrection, args[0]))
			if err != nil {
				return err
			}
			return c.printLinks(&v)
		},
	}
	cmd.AddCommand(c.deleteLinkCmd())
	term.MarkNoun(cmd, kinds.Correction)
	term.OfferList(cmd, "shared values that extend a block to other callers")
	return cmd
}

func (c *command) printLinks(v *api.Correction) error {
	l := v.Linked
	if l == nil {
		l = &api.Links{}
	}
	if c.Output == "json" {
		return c.JSON(l)
	}
	if len(v.Params.Linked) == 0 {
		c.Printf("Correction %s does not block linked callers, because it was not created with --linked.\n", v.ID)
		return nil
	}
	if len(l.Links) == 0 {
		c.Printf("Correction %s has no links yet. Andon knows no value, such as a device ID, that other callers could share with the blocked callers.\n", v.ID)
	} else {
		rows := [][]string{{"LINK", "SOURCE", "ADDED", "LOG ENTRY"}}
		for _, x := range l.Links {
			why := "a blocked caller"
			if x.Via != "" {
				why = "a caller with " + x.Via
			}
			if x.Key != "" {
				why += ", API key " + x.Key
			}
			if x.Gateway != "" {
				why += ", refused by gateway " + x.Gateway
			}
			rows = append(rows, []string{x.Link, why, words.Until(x.At, c.Now()), strconv.FormatUint(x.Entry, 10)})
		}
		term.Table(c.Stdout, rows)
		c.Printf("To delete a link permanently, run: %s\n", words.Unlink.On(v.ID, l.Links[len(l.Links)-1].Link))
	}
	for _, x := range l.Refused {
		c.Printf("The block does not extend to callers with %s, because too many callers (%d) share that value.\n", x.Link, x.Shared)
	}
	if len(l.Unlinked) > 0 {
		c.Printf("Deleted links: %s\n", strings.Join(l.Unlinked, ", "))
	}
	return nil
}

func (c *command) deleteLinkCmd() *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: "delete ID LINK --reason TEXT", Short: "Stop blocking callers that only share a value with a blocked caller",
		Example: `  andon corrections links delete c-3 device=d-1 --reason "a device in a library"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.deleteLink(cmd, args, reason, wait) },
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for the change, for the audit log")
	term.AddWait(cmd, &wait)
	return cmd
}

func (c *command) deleteLink(cmd *cobra.Command, args []string, reason, wait string) error {
	if len(args) != 2 {
		return term.Misusef(cmd, "Specify a correction ID and the link to delete, such as device=d-1.")
	}
	id, link := args[0], args[1]
	if strings.Contains(id, "=") && !strings.Contains(link, "=") {
		return term.Usagef(words.Unlink.On(link, id), "Put the correction ID before the link.")
	}
	if err := c.Need(&reason, "--reason", "shared device"); err != nil {
		return err
	}
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	v, err := term.Do(cmd.Context(), cl, ops.Send(ops.UnlinkCorrection, api.Unlink{Link: link, Reason: reason}, id))
	if err != nil {
		return err
	}
	return c.Settle(cmd.Context(), cl, v.ID, sent, limit, term.Outcome{
		What:   "link " + link + " deleted",
		Result: "Deleted link " + link + ". Correction " + v.ID + " no longer blocks callers for sharing this value.",
	})
}

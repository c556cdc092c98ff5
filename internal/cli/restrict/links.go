package restrict

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
)

func (c *command) linksCmd() *cobra.Command {
	return &cobra.Command{
		Use: "links [ID]", Short: "The values that other accounts share with a blocked one, for which a block refuses them too", Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return c.listHaving(cmd, correction.Access, func(p *correction.Params) bool { return len(p.Linked) > 0 })
			}
			var v api.Correction
			if err := c.Fetch(cmd, "/corrections/"+url.PathEscape(args[0]), &v); err != nil {
				return err
			}
			return c.printLinks(&v)
		},
	}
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
		c.Printf("%s does not link accounts: andon block --help (--linked)\n", v.ID)
		return nil
	}
	if len(l.Links) == 0 {
		c.Printf("%s has no links: no value that other accounts could share is known\n", v.ID)
	} else {
		rows := [][]string{{"LINK", "WHY", "SINCE", "ENTRY"}}
		for _, x := range l.Links {
			why := "a blocked account has it"
			if x.Via != "" {
				why = "an account with " + x.Via + " has it"
			}
			if x.Key != "" {
				why += ", key " + x.Key
			}
			if x.Gateway != "" {
				why += ", refused at " + x.Gateway
			}
			rows = append(rows, []string{x.Link, why, term.Until(x.At, c.Now()), strconv.FormatUint(x.Entry, 10)})
		}
		term.Table(c.Stdout, rows)
		c.Printf("take one away for good: %s\n", term.QuoteAll([]string{"corrections", "links", "delete", v.ID, l.Links[len(l.Links)-1].Link}))
	}
	for _, x := range l.Refused {
		c.Printf("not linked: %s, since %d accounts share it\n", x.Link, x.Shared)
	}
	if len(l.Unlinked) > 0 {
		c.Printf("taken away: %s\n", strings.Join(l.Unlinked, ", "))
	}
	return nil
}

func (c *command) unlinkCmd() *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: "unlink ID LINK --reason TEXT", Short: "Remove a link to other accounts for good",
		Example: `  andon corrections links delete c-3 device=d-1 --reason "a device in a library"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return term.Misusef(cmd, "a correction and a link are needed")
			}
			if strings.Contains(args[0], "=") && !strings.Contains(args[1], "=") {
				return term.Usagef("andon corrections links delete "+args[1]+" "+args[0], "the correction comes first, and then the link")
			}
			if err := c.Need(&reason, "--reason", "shared device"); err != nil {
				return err
			}
			cl, until, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			sent := time.Now()
			var v api.Correction
			if err := cl.Do(cmd.Context(), http.MethodPost, "/corrections/"+url.PathEscape(args[0])+"/unlink", nil, map[string]string{"link": args[1], "reason": reason}, &v); err != nil {
				return err
			}
			return c.Settle(cmd.Context(), cl, v.ID, sent, until, term.Outcome{What: "no longer reaches accounts with " + args[1]})
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	term.AddWait(cmd, &wait)
	return cmd
}

package restrict

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
	"andon/order"
)

// receipt says that an acknowledgement is in the ledger.
type receipt struct {
	order.Receipt
	Pending []string `json:"pending,omitempty"` // gateways that do not have it yet
}

func (c *command) acknowledgementsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "acknowledgements [ID]", Short: "List which customers have acknowledged a use case restriction", Args: cobra.MaximumNArgs(1),
		Example: "  andon corrections acknowledgements c-5",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return c.listHaving(cmd, correction.Use, func(p *correction.Params) bool { return !p.AcknowledgeBy.IsZero() })
			}
			return term.Show(c.Command, cmd, "/corrections/"+url.PathEscape(args[0])+"/acknowledgements", func(v *api.Acknowledgements) error {
				c.Printf("Correction %s requires customers to acknowledge the restriction on use case %s by %s (%s).\n", v.Correction, v.UseCase, v.By.UTC().Format(time.RFC3339), words.Until(v.By, c.Now()))
				rows := [][]string{{"CUSTOMER", "STATE", "TIME", "RECEIPT", "LOG ENTRY", "STATEMENT"}}
				for _, a := range v.Acknowledged {
					who, said := a.Org, a.Statement
					who = cmp.Or(who, "key "+a.Key)
					if a.By != "" {
						said = "recorded by " + c.Person(a.By) + ": " + said
					}
					rows = append(rows, []string{who, "acknowledged", words.Until(a.At, c.Now()), a.ID, strconv.FormatUint(a.Entry, 10), c.Cut(said, 60)})
				}
				for _, m := range v.Missing {
					who, why := m.Org, []string{}
					if who == "" {
						who = "key " + strings.Join(m.Keys, " ")
					} else if len(m.Keys) > 0 {
						why = append(why, "API keys "+strings.Join(m.Keys, " "))
					}
					if m.Requests > 0 {
						why = append(why, words.Plural(m.Requests, "recent request"))
					}
					rows = append(rows, []string{who, "missing", "-", "-", "-", strings.Join(why, ", ")})
				}
				term.Table(c.Stdout, rows)
				for _, n := range v.Notes {
					c.Printf("note: %s\n", n)
				}
				return nil
			})
		},
	}
	cmd.AddCommand(c.acknowledgeCmd())
	term.MarkNoun(cmd, kinds.Correction)
	term.OfferList(cmd, "acknowledgements of a correction")
	return cmd
}

func (c *command) acknowledgeCmd() *cobra.Command {
	var org, key, reason, wait string
	cmd := &cobra.Command{
		Use: "create ID --org NAME --reason TEXT", Short: "Record a customer's acknowledgement on their behalf", Args: term.Exactly(1),
		Example: `  andon corrections acknowledgements create c-5 --org acme --reason "letter of 20 November"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if (org == "") == (key == "") {
				return term.Usagef("Use --org NAME, or --key ID for an API key that has no organization.", "Specify the customer who acknowledged the restriction, with either --org or --key.")
			}
			if err := c.Need(&reason, "--reason", "a letter of 20 November"); err != nil {
				return err
			}
			body := map[string]string{"reason": reason}
			if org != "" {
				body["org"] = org
			} else {
				body["key"] = key
			}
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			sent := time.Now()
			var r receipt
			if err := cl.Do(cmd.Context(), http.MethodPost, "/corrections/"+url.PathEscape(args[0])+"/acknowledge", nil, body, &r); err != nil {
				return err
			}
			if c.Output != "json" {
				c.Printf("Recorded acknowledgement %s of correction %s for %s%s (audit log entry %d).\n", r.ID, r.Correction, r.Org, r.Key, r.Entry)
			}
			r.Pending, err = c.Everywhere(cmd.Context(), cl, r.ID, sent, limit)
			if c.Output == "json" {
				return errors.Join(c.JSON(r), err)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&org, "org", "", "organization that acknowledged the restriction")
	cmd.Flags().StringVar(&key, "key", "", "ID of the customer's API key, if it has no organization")
	term.RequireReason(cmd.Flags(), &reason, "how the customer acknowledged the restriction, such as by letter")
	term.AddWait(cmd, &wait)
	return cmd
}

// useCasesCmd prints the taxonomy of this program.
func (c *command) useCasesCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "use-cases [NODE]", Short: "List the use cases that callers can declare and you can prohibit", Args: cobra.MaximumNArgs(1),
		Example: "  andon callers use-cases medical",
		RunE: func(_ *cobra.Command, args []string) error {
			nodes := []correction.Node{}
			for _, n := range correction.Taxonomy() {
				if len(args) == 0 || n.ID == args[0] || strings.HasPrefix(n.ID, args[0]+"/") {
					nodes = append(nodes, n)
				}
			}
			if len(nodes) == 0 {
				return term.Usagef("andon callers use-cases", "There is no use case named %q.", args[0])
			}
			if c.Output == "json" {
				return c.JSON(nodes)
			}
			rows := [][]string{{"USE CASE", "TITLE", "DESCRIPTION"}}
			for _, n := range nodes {
				rows = append(rows, []string{n.ID, n.Title, n.Definition})
			}
			term.Table(c.Stdout, rows)
			return nil
		},
	}
	term.MarkNoun(cmd, nil)
	return cmd
}

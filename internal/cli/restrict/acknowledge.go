package restrict

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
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
			return term.Run(c.Command, cmd, ops.Call(ops.ListAcknowledgements, args[0]), c.printAcknowledgements)
		},
	}
	cmd.AddCommand(c.acknowledgeCmd())
	term.MarkNoun(cmd, kinds.Correction)
	term.OfferList(cmd, "acknowledgements of a correction")
	return cmd
}

func (c *command) printAcknowledgements(v *api.Acknowledgements) error {
	c.Printf("Correction %s requires customers to acknowledge the restriction on use case %s by %s (%s).\n",
		v.Correction, v.UseCase, v.By.UTC().Format(time.RFC3339), words.Until(v.By, c.Now()))
	rows := [][]string{{"CUSTOMER", "STATE", "TIME", "RECEIPT", "LOG ENTRY", "STATEMENT"}}
	for _, a := range v.Acknowledged {
		customer := cmp.Or(a.Org, "key "+a.Key)
		statement := a.Statement
		if a.By != "" {
			statement = "recorded by " + c.Person(a.By) + ": " + statement
		}
		rows = append(rows, []string{customer, "acknowledged", words.Until(a.At, c.Now()), a.ID, strconv.FormatUint(a.Entry, 10), c.Cut(statement, 60)})
	}
	for _, m := range v.Missing {
		keys := strings.Join(m.Keys, " ")
		var details []string
		if m.Org != "" && len(m.Keys) > 0 {
			details = append(details, "API keys "+keys)
		}
		if m.Requests > 0 {
			details = append(details, words.Plural(m.Requests, "recent request"))
		}
		rows = append(rows, []string{cmp.Or(m.Org, "key "+keys), "missing", "-", "-", "-", strings.Join(details, ", ")})
	}
	term.Table(c.Stdout, rows)
	for _, note := range v.Notes {
		c.Printf("note: %s\n", term.Prose(note))
	}
	return nil
}

func (c *command) acknowledgeCmd() *cobra.Command {
	var body api.OnBehalf
	var wait string
	cmd := &cobra.Command{
		Use: "create ID --org NAME --reason TEXT", Short: "Record a customer's acknowledgement on their behalf", Args: term.Exactly(1),
		Example: `  andon corrections acknowledgements create c-5 --org acme --reason "letter of 20 November"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.acknowledge(cmd.Context(), args[0], body, wait)
		},
	}
	cmd.Flags().StringVar(&body.Org, "org", "", "organization that acknowledged the restriction")
	cmd.Flags().StringVar(&body.Key, "key", "", "ID of the customer's API key, if it has no organization")
	term.RequireReason(cmd.Flags(), &body.Reason, "how the customer acknowledged the restriction, such as by letter")
	term.AddWait(cmd, &wait)
	return cmd
}

func (c *command) acknowledge(ctx context.Context, id string, body api.OnBehalf, wait string) error {
	if (body.Org == "") == (body.Key == "") {
		return term.Usagef("Use --org NAME, or --key ID for an API key that has no organization.",
			"Specify the customer who acknowledged the restriction, with either --org or --key.")
	}
	if err := c.Need(&body.Reason, "--reason", "a letter of 20 November"); err != nil {
		return err
	}
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	r, err := term.Do(ctx, cl, ops.Send(ops.AcknowledgeCorrection, body, id))
	if err != nil {
		return err
	}
	if c.Output != "json" {
		c.Printf("Recorded acknowledgement %s of correction %s for %s%s (audit log entry %d).\n", r.ID, r.Correction, r.Org, r.Key, r.Entry)
	}
	pending, err := c.Everywhere(ctx, cl, r.ID, sent, limit)
	if c.Output == "json" {
		return errors.Join(c.JSON(receipt{Receipt: r, Pending: pending}), err)
	}
	return err
}

// useCasesCmd prints the taxonomy of this program.
func (c *command) useCasesCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "use-cases [USE_CASE]", Short: "List the use cases that callers can declare and you can prohibit", Args: cobra.MaximumNArgs(1),
		Example: "  andon callers use-cases medical",
		RunE:    func(_ *cobra.Command, args []string) error { return c.printUseCases(args) },
	}
	term.MarkNoun(cmd, nil)
	return cmd
}

// printUseCases prints the use case that args names and those below it, or all if args is empty.
func (c *command) printUseCases(args []string) error {
	nodes := slicesx.Filter(correction.Taxonomy(), func(n correction.Node) bool {
		return len(args) == 0 || n.ID == args[0] || strings.HasPrefix(n.ID, args[0]+"/")
	})
	if len(nodes) == 0 {
		return term.Usagef(term.ListUseCases.With(), "There is no use case named %q.", args[0])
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
}

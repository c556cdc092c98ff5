package outside

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) legalOrdersCmd() *cobra.Command {
	cmd := term.Noun(kinds.LegalOrder, "legal-orders", "Comply with legal orders and prove that you did",
		c.orderCreateCmd(), c.orderListCmd(), c.orderShowCmd(), c.complyCmd(), c.proveCmd(), c.verifyCmd(), c.orderCloseCmd())
	cmd.Long = "Track legal orders from courts and authorities. Record a legal order with \"create\", check how much\nof it Andon can enforce with \"show\", apply it with \"comply\", and export a proof of compliance for\nthe issuer with \"prove\"."
	return cmd
}

func stateOf(v *api.LegalOrder) string {
	state := strings.ReplaceAll(v.State, "_", " ")
	if v.State == "in_force" {
		state = "active"
	}
	if v.Late {
		state += ", late"
	}
	if differs(v) {
		state += ", differs"
	}
	if len(v.Gaps) > 0 {
		state += ", not fully enforced"
	}
	return state
}

// differs reports whether an order is in force or scheduled, but not as it demands.
func differs(v *api.LegalOrder) bool {
	return v.Differs && (v.State == "in_force" || v.State == "scheduled")
}

// printDifferences prints where the corrections of an order differ from it.
func (c *command) printDifferences(v *api.LegalOrder) {
	if differs(v) {
		c.Printf("The corrections do NOT match what legal order %s requires:\n", v.ID)
	} else if len(v.Differences) > 0 {
		c.Printf("A proof of compliance will list these differences from legal order %s:\n", v.ID)
	}
	for _, d := range v.Differences {
		c.Printf("! %s\n", term.Prose(d))
	}
	if differs(v) {
		c.Printf("To apply the correction that the legal order requires: %s\n", complyWithOrder.On(v.ID))
	}
}

func (c *command) orderListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List legal orders, newest first", Args: cobra.NoArgs,
		Example: "  andon corrections legal-orders list",
		RunE:    c.listOrders,
	}
}

// listOrders prints a table of the orders, and below it where their corrections differ from them.
func (c *command) listOrders(cmd *cobra.Command, _ []string) error {
	var notes []term.Text
	formatRow := func(v *api.LegalOrder) []string {
		if differs(v) {
			for _, difference := range v.Differences {
				notes = append(notes, term.Textf("%s: %s", v.ID, term.Prose(difference)))
			}
		}
		corrections := term.Dash(strings.Join(v.Standing, ", "))
		return []string{v.ID, stateOf(v), words.Until(v.Deadline, c.Now()), corrections, legalorder.Title(&v.LegalOrderTerms)}
	}
	err := term.List(c.Command, cmd, ops.Call(ops.ListLegalOrders), term.Listing[api.LegalOrderList, api.LegalOrder]{
		Items: func(list *api.LegalOrderList) *[]api.LegalOrder { return &list.Orders },
		Empty: term.Textf("No legal orders found."),
		Head:  []string{"ID", "STATE", "DEADLINE", "CORRECTIONS", "ISSUER"},
		Row:   formatRow,
	})
	for _, note := range notes {
		c.Printf("! %s\n", note)
	}
	return err
}

func (c *command) orderShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a legal order and how much of it Andon can enforce", Args: term.Exactly(1),
		Example: "  andon corrections legal-orders show lo-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetLegalOrder, args[0]), func(v *api.LegalOrder) error {
				c.printOrder(v, true)
				return nil
			})
		},
	}
}

// when returns a time with how far away it is; "" for the zero time.
func (c *command) when(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339) + " (" + words.Until(t, c.Now()) + ")"
}

func (c *command) printTerms(t *api.LegalOrderTerms) {
	c.row("Legal basis", t.Basis)
	c.row("Requirement", term.Words(&correction.Correction{Kind: t.Kind, Params: t.Params, Scope: t.Scope, Except: t.Except}))
	c.row("Deadline", c.when(t.Deadline))
	c.row("End", c.when(t.Until))
	if t.Document != "" {
		c.row("Document", "SHA-256 "+t.Document)
	}
}

func (c *command) printOrder(v *api.LegalOrder, withText bool) {
	c.Printf("%s  %s  %s\n", v.ID, stateOf(v), legalorder.Title(&v.LegalOrderTerms))
	c.printTerms(&v.LegalOrderTerms)
	c.row("Citation", v.Cite)
	c.row("Corrections", strings.Join(v.Corrections, ", "))
	c.row("Closed", v.Closing)
	if withText {
		c.quote(cmp.Or(v.Text, "(the text was erased)"))
	}
	f := v.Feasibility
	if f != nil {
		c.printFeasibility(f)
	}
	c.printDifferences(v)
	switch {
	case v.State == "open":
		c.PrintNext(complyWithOrder.On(v.ID))
		if f != nil && v.Scope.Unknown != "include" && excludes(f) {
			c.Printf("To also restrict requests whose values are unknown: %s\n", complyWithOrder.On(v.ID, "--unknown", "include"))
		}
	case v.State == "in_force":
		c.PrintNext(suggestProof(v.ID))
	case v.State != "scheduled" && len(v.Standing) > 0:
		c.Printf("The legal order no longer applies, but callers are still restricted.\n")
		c.PrintNext(words.Lift.On(strings.Join(v.Standing, ","), "--reason", v.ID+" no longer applies"))
	}
}

func suggestProof(id string) *words.Action { return proveCompliance.On(id, "-f", id+"-proof.json") }

func (c *command) printFeasibility(f *api.Feasibility) {
	verdict := map[string]string{legalorder.Fully: "Andon can fully enforce this legal order", legalorder.Partly: "Andon can enforce only part of this legal order", legalorder.Not: "Andon CANNOT enforce this legal order"}[f.Enforceable]
	c.Printf("%s. It matches %d of %s.\n", cmp.Or(verdict, "Andon cannot tell whether this legal order is enforceable"), f.Reached, words.Plural(f.Recorded, "recorded request"))
	for _, x := range f.Conditions {
		if x.Enforceable == legalorder.Fully {
			c.Printf("  the value of %s is known for every recorded request\n", x.Dimension)
		}
	}
	for _, gap := range f.Gaps {
		c.Printf("! %s\n", term.Prose(gap))
	}
}

// excludes reports whether requests escape an order because a value is unknown.
func excludes(f *api.Feasibility) bool {
	return slices.ContainsFunc(f.Conditions, func(x api.Condition) bool {
		return x.Unknown > 0 && x.Rule == "excluded"
	})
}

// complyOptions are the flags of andon corrections legal-orders comply.
type complyOptions struct {
	body api.Comply
	wait string
	yes  bool
}

func (c *command) complyCmd() *cobra.Command {
	var o complyOptions
	cmd := &cobra.Command{
		Use: "comply ID", Short: "Apply the correction that a legal order requires", Args: term.Exactly(1),
		Long: `Comply with a legal order by applying the correction that it requires. Refused requests get status
451 and a message that cites the legal order.

To use an existing correction instead, add --correction. Andon lists any differences between that
correction and the legal order.`,
		Example: "  andon corrections legal-orders comply lo-1\n  andon corrections legal-orders comply lo-1 --unknown include --at-deadline",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.comply(cmd.Context(), args[0], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.body.Correction, "correction", "", "ID of an existing correction that was applied with --legal-order")
	f.StringVar(&o.body.Unknown, "unknown", "", "how to treat requests with an unknown value, such as country: exclude or include (default: as recorded)")
	f.BoolVar(&o.body.AtDeadline, "at-deadline", false, "start the restriction at the legal order's deadline instead of now")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) comply(ctx context.Context, id string, o complyOptions) error {
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	if !o.yes && c.Interactive && c.Output != "json" && o.body.Correction == "" {
		if err := c.confirmOrder(ctx, id); err != nil {
			return err
		}
	}
	sent := time.Now()
	done, err := term.Do(ctx, cl, ops.Send(ops.ComplyWithLegalOrder, o.body, id))
	if err != nil {
		return err
	}
	err = c.Settle(ctx, cl, done.Correction, sent, limit, describeCompliance(&done))
	if c.Output != "json" {
		c.printCompliance(&done)
	}
	return err
}

// confirmOrder shows a legal order, and returns an error unless the operator agrees to apply it.
func (c *command) confirmOrder(ctx context.Context, id string) error {
	v, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetLegalOrder, id))
	if err != nil {
		return err
	}
	c.printOrder(&v, false)
	if c.Confirm("Restrict these callers?") {
		return nil
	}
	c.Printf("No correction was applied.\n")
	return term.Exits(term.ExitFailed, "you did not confirm the correction")
}

func describeCompliance(done *api.Complied) term.Outcome {
	v := &done.Order
	relation := "enforces"
	if v.Differs || len(v.Gaps) > 0 || slices.Contains(v.Differing, done.Correction) {
		relation = "is applied for"
	}
	return term.Outcome{
		What: fmt.Sprintf("%s legal order %s from %s", relation, v.ID, legalorder.Title(&v.LegalOrderTerms)),
		Undo: term.TextOf(words.Lift.On(done.Correction)),
		Warn: done.Warnings,
	}
}

// printCompliance prints where a correction falls short of its legal order, and the next step.
func (c *command) printCompliance(done *api.Complied) {
	if done.Says != "" {
		c.Printf("%s: %s\n", done.Correction, term.Prose(done.Says))
	}
	if f := done.Order.Feasibility; f != nil && f.Enforceable != legalorder.Fully {
		c.printFeasibility(f)
	}
	c.printDifferences(&done.Order)
	c.PrintNext(suggestProof(done.Order.ID))
}

func (c *command) orderCloseCmd() *cobra.Command {
	var x api.Lift
	cmd := &cobra.Command{
		Use: "close ID --reason TEXT", Short: "Close a legal order without lifting its corrections", Args: term.Exactly(1),
		Example: `  andon corrections legal-orders close lo-1 --reason "set aside on appeal"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&x.Reason, "--reason", "why the legal order no longer applies"); err != nil {
				return err
			}
			return term.Run(c.Command, cmd, ops.Send(ops.CloseLegalOrder, x, args[0]), func(v *api.LegalOrder) error {
				c.printOrder(v, false)
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &x.Reason, "reason for the change, for the audit log")
	return cmd
}

package outside

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

func (c *command) legalOrdersCmd() *cobra.Command {
	cmd := term.Noun(kinds.LegalOrder, "legal-orders", "Comply with legal orders and prove that you did",
		c.orderAddCmd(), c.orderListCmd(), c.orderShowCmd(), c.complyCmd(), c.proveCmd(), c.verifyCmd(), c.orderCloseCmd())
	cmd.Long = "Track legal orders from courts and authorities. Record a legal order with \"create\", check how much\nof it Andon can enforce with \"show\", apply it with \"comply\", and export a proof of compliance for\nthe issuer with \"prove\"."
	return cmd
}

func orderPath(id string) string { return "/legal-orders/" + url.PathEscape(id) }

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
		c.Printf("! %s\n", d)
	}
	if differs(v) {
		c.Printf("To apply the correction that the legal order requires: andon corrections legal-orders comply %s\n", v.ID)
	}
}

func (c *command) orderListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List legal orders, newest first", Args: cobra.NoArgs,
		Example: "  andon corrections legal-orders list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var notes []string
			err := term.ListPath(c.Command, cmd, "/legal-orders", "orders", "No legal orders found.", []string{"ID", "STATE", "DEADLINE", "CORRECTIONS", "ISSUER"}, func(v *api.LegalOrder) []string {
				if differs(v) {
					for _, d := range v.Differences {
						notes = append(notes, v.ID+": "+d)
					}
				}
				return []string{v.ID, stateOf(v), words.Until(v.Deadline, c.Now()), term.Dash(strings.Join(v.Standing, ", ")), legalorder.Title(&v.LegalOrderTerms)}
			})
			for _, note := range notes {
				c.Printf("! %s\n", note)
			}
			return err
		},
	}
}

func (c *command) orderShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a legal order and how much of it Andon can enforce", Args: term.Exactly(1),
		Example: "  andon corrections legal-orders show lo-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, orderPath(args[0]), func(v *api.LegalOrder) error {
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
		c.Printf("next: andon corrections legal-orders comply %s\n", v.ID)
		if f != nil && v.Scope.Unknown != "include" && excludes(f) {
			c.Printf("To also restrict requests whose values are unknown: andon corrections legal-orders comply %s --unknown include\n", v.ID)
		}
	case v.State == "in_force":
		c.Printf("next: andon corrections legal-orders prove %s -f %[1]s-proof.json\n", v.ID)
	case v.State != "scheduled" && len(v.Standing) > 0:
		c.Printf("The legal order no longer applies, but callers are still restricted.\nnext: %s\n", words.Command("lift", strings.Join(v.Standing, ","), "--reason", v.ID+" no longer applies"))
	}
}

func (c *command) printFeasibility(f *api.Feasibility) {
	verdict := map[string]string{legalorder.Fully: "Andon can fully enforce this legal order", legalorder.Partly: "Andon can enforce only part of this legal order", legalorder.Not: "Andon CANNOT enforce this legal order"}[f.Enforceable]
	c.Printf("%s. It matches %d of %s.\n", cmp.Or(verdict, "Andon cannot tell whether this legal order is enforceable"), f.Reached, words.Plural(f.Recorded, "recorded request"))
	for _, x := range f.Conditions {
		if x.Enforceable == legalorder.Fully {
			c.Printf("  the value of %s is known for every recorded request\n", x.Dimension)
		}
	}
	for _, gap := range f.Gaps {
		c.Printf("! %s\n", gap)
	}
}

// excludes reports whether requests escape an order because a value is unknown.
func excludes(f *api.Feasibility) bool {
	return slices.ContainsFunc(f.Conditions, func(x api.Condition) bool {
		return x.Unknown > 0 && x.Rule == "excluded"
	})
}

func (c *command) complyCmd() *cobra.Command {
	var x api.Comply
	var wait string
	var yes bool
	cmd := &cobra.Command{
		Use: "comply ID", Short: "Apply the correction that a legal order requires", Args: term.Exactly(1),
		Long: `Comply with a legal order by applying the correction that it requires. Refused requests get status
451 and a message that cites the legal order.

To use an existing correction instead, add --correction. Andon lists any differences between that
correction and the legal order.`,
		Example: "  andon corrections legal-orders comply lo-1\n  andon corrections legal-orders comply lo-1 --unknown include --at-deadline",
		RunE: func(cmd *cobra.Command, args []string) error {
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			if !yes && c.Interactive && c.Output != "json" && x.Correction == "" {
				var v api.LegalOrder
				if err := c.FetchPath(cmd, orderPath(args[0]), &v); err != nil {
					return err
				}
				if c.printOrder(&v, false); !c.Confirm("Restrict these callers?") {
					c.Printf("No correction was applied.\n")
					return term.Exits(term.ExitFailed, "you did not confirm the correction")
				}
			}
			sent := time.Now()
			var done api.Complied
			if err := cl.Do(cmd.Context(), http.MethodPost, orderPath(args[0])+"/comply", nil, x, &done); err != nil {
				return err
			}
			id, does := done.Order.ID, "enforces"
			if done.Order.Differs || len(done.Order.Gaps) > 0 || slices.Contains(done.Order.Differing, done.Correction) {
				does = "is applied for"
			}
			err = c.Settle(cmd.Context(), cl, done.Correction, sent, limit, term.Outcome{What: fmt.Sprintf("%s legal order %s from %s", does, id, legalorder.Title(&done.Order.LegalOrderTerms)), Undo: term.Unconverted("andon lift " + done.Correction), Warn: done.Warnings})
			if c.Output != "json" {
				if done.Says != "" {
					c.Printf("%s: %s\n", done.Correction, done.Says)
				}
				if f := done.Order.Feasibility; f != nil && f.Enforceable != legalorder.Fully {
					c.printFeasibility(f)
				}
				c.printDifferences(&done.Order)
				c.Printf("next: andon corrections legal-orders prove %s -f %[1]s-proof.json\n", id)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&x.Correction, "correction", "", "ID of an existing correction that was applied with --legal-order")
	f.StringVar(&x.Unknown, "unknown", "", "how to treat requests with an unknown value, such as country: exclude or include (default: as recorded)")
	f.BoolVar(&x.AtDeadline, "at-deadline", false, "start the restriction at the legal order's deadline instead of now")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	term.AddWait(cmd, &wait)
	return cmd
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
			return term.Send(c.Command, cmd, http.MethodPost, orderPath(args[0])+"/close", x, func(v *api.LegalOrder) error {
				c.printOrder(v, false)
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &x.Reason, "reason for the change, for the audit log")
	return cmd
}

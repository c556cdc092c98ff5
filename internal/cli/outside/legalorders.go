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
)

func (c *command) legalOrdersCmd() *cobra.Command {
	cmd := term.Group("legal-orders", "Orders of courts and authorities, and proofs of compliance",
		c.orderAddCmd(), c.orderListCmd(), c.orderShowCmd(), c.complyCmd(), c.proveCmd(), c.verifyCmd(), c.orderCloseCmd())
	cmd.Long = "Orders of courts and authorities. Record one with add, see what of it can be enforced with show,\ncarry it out with comply, and make the file for its issuer with prove."
	return cmd
}

func orderPath(id string) string { return "/legal-orders/" + url.PathEscape(id) }

func stateOf(v *api.LegalOrder) string {
	state := strings.ReplaceAll(v.State, "_", " ")
	if v.Late {
		state += ", late"
	}
	if differs(v) {
		state += ", differs"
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
		c.Printf("%s is NOT carried out as it demands:\n", v.ID)
	} else if len(v.Differences) > 0 {
		c.Printf("a proof lists these differences from %s:\n", v.ID)
	}
	for _, d := range v.Differences {
		c.Printf("! %s\n", d)
	}
	if differs(v) {
		c.Printf("apply the correction that it describes: andon corrections legal-orders comply %s\n", v.ID)
	}
}

func (c *command) orderListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List legal orders, newest first", Args: cobra.NoArgs,
		Example: "  andon corrections legal-orders list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var notes []string
			err := term.List(c.Command, cmd, "/legal-orders", "orders", "no legal orders", []string{"ID", "STATE", "DEADLINE", "CORRECTIONS", "OF"}, func(v *api.LegalOrder) []string {
				if differs(v) {
					for _, d := range v.Differences {
						notes = append(notes, v.ID+": "+d)
					}
				}
				return []string{v.ID, stateOf(v), term.Until(v.Deadline, c.Now()), term.Dash(strings.Join(v.Standing, ", ")), legalorder.Title(&v.LegalOrderTerms)}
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
		Use: "show ID", Short: "Show a legal order, and what of it can be enforced", Args: term.Exactly(1),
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
	return t.UTC().Format(time.RFC3339) + " (" + term.Until(t, c.Now()) + ")"
}

func (c *command) printTerms(t *api.LegalOrderTerms) {
	c.row("legal basis", t.Basis)
	c.row("demands", term.Words(&correction.Correction{Kind: t.Kind, Params: t.Params, Scope: t.Scope, Except: t.Except}))
	c.row("deadline", c.when(t.Deadline))
	c.row("until", c.when(t.Until))
	if t.Document != "" {
		c.row("document", "SHA-256 "+t.Document)
	}
}

func (c *command) printOrder(v *api.LegalOrder, withText bool) {
	c.Printf("%s  %s  %s\n", v.ID, stateOf(v), legalorder.Title(&v.LegalOrderTerms))
	c.printTerms(&v.LegalOrderTerms)
	c.row("callers read", v.Cite)
	c.row("corrections", strings.Join(v.Corrections, ", "))
	c.row("closed", v.Closing)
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
		c.Printf("carry it out: andon corrections legal-orders comply %s\n", v.ID)
		if f != nil && v.Scope.Unknown != "include" && excludes(f) {
			c.Printf("or, also for requests with unknown values: andon corrections legal-orders comply %s --unknown include\n", v.ID)
		}
	case v.State == "in_force":
		c.Printf("prove it: andon corrections legal-orders prove %s -f %[1]s-proof.json\n", v.ID)
	case v.State != "scheduled" && len(v.Standing) > 0:
		c.Printf("callers are still restricted: %s\n", words.Command("lift", strings.Join(v.Standing, ","), "--reason", v.ID+" no longer applies"))
	}
}

func (c *command) printFeasibility(f *api.Feasibility) {
	verdict := map[string]string{legalorder.Fully: "it can be enforced fully", legalorder.Partly: "it can be enforced only in part", legalorder.Not: "it CANNOT be enforced"}[f.Enforceable]
	c.Printf("%s; it covers %d of %s\n", cmp.Or(verdict, "it is unknown whether it can be enforced"), f.Reached, term.Plural(f.Recorded, "recorded request"))
	for _, x := range f.Conditions {
		if x.Enforceable == legalorder.Fully {
			c.Printf("  the value of %s is known for all of them\n", x.Dimension)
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
		Use: "comply ID", Short: "Apply the correction that carries out a legal order", Args: term.Exactly(1),
		Long: `Apply the correction that carries out a legal order. Its refusals have status 451, and name the
order. With --correction, add a correction that exists already; where it differs from the order is listed.`,
		Example: "  andon corrections legal-orders comply lo-1\n  andon corrections legal-orders comply lo-1 --unknown include --at-deadline",
		RunE: func(cmd *cobra.Command, args []string) error {
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			if !yes && c.Interactive && c.Output != "json" && x.Correction == "" {
				var v api.LegalOrder
				if err := c.Fetch(cmd, orderPath(args[0]), &v); err != nil {
					return err
				}
				if c.printOrder(&v, false); !c.Confirm("Restrict these callers?") {
					c.Printf("nothing was done\n")
					return term.Exits(term.ExitFailed, "not confirmed")
				}
			}
			sent := time.Now()
			var done api.Complied
			if err := cl.Do(cmd.Context(), http.MethodPost, orderPath(args[0])+"/comply", nil, x, &done); err != nil {
				return err
			}
			id, does := done.Order.ID, "carries out"
			if done.Order.Differs || slices.Contains(done.Order.Differing, done.Correction) {
				does = "is applied for"
			}
			err = c.Settle(cmd.Context(), cl, done.Correction, sent, limit, term.Outcome{What: fmt.Sprintf("%s %s of %s", does, id, legalorder.Title(&done.Order.LegalOrderTerms)), Undo: "andon lift " + done.Correction, Warn: done.Warnings})
			if c.Output != "json" {
				if done.Says != "" {
					c.Printf("%s: %s\n", done.Correction, done.Says)
				}
				if f := done.Order.Feasibility; f != nil && f.Enforceable != legalorder.Fully {
					c.printFeasibility(f)
				}
				c.printDifferences(&done.Order)
				c.Printf("prove it: andon corrections legal-orders prove %s -f %[1]s-proof.json\n", id)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&x.Correction, "correction", "", "a correction with --legal-order that exists already")
	f.StringVar(&x.Unknown, "unknown", "", "requests of which a value is unknown: exclude or include (default: as recorded)")
	f.BoolVar(&x.AtDeadline, "at-deadline", false, "begin at the deadline, not at once")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	term.AddWait(cmd, &wait)
	return cmd
}

func (c *command) orderCloseCmd() *cobra.Command {
	var x api.Lift
	cmd := &cobra.Command{
		Use: "close ID --reason TEXT", Short: "Record that a legal order no longer applies; its corrections stay", Args: term.Exactly(1),
		Example: `  andon corrections legal-orders close lo-1 --reason "set aside on appeal"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&x.Reason, "--reason", "why it no longer applies"); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, orderPath(args[0])+"/close", x, func(v *api.LegalOrder) error {
				c.printOrder(v, false)
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &x.Reason, "why")
	return cmd
}

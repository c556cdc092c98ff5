package prepare

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) onCallCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "on-call", Short: "Show who is on call now and next, and any gaps in coverage", Args: term.NoneBelow,
		Example: "  andon operators on-call",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetOnCall), c.printOnCall)
		},
	}
	cmd.AddCommand(c.onCallTakeCmd())
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) onCallTakeCmd() *cobra.Command {
	var b api.TakeShift
	var lasts string
	cmd := &cobra.Command{
		Use: "take COLLEAGUE", Short: "Take over the shift of a colleague who is on call now", Args: term.Exactly(1),
		Long:    "Go on call instead of a colleague until their shift ends. Use --for to cover their later shifts too.\nYou need the role that the roster requires. Your colleague can take the shift back with the same\ncommand.",
		Example: "  andon operators on-call take lead-1 --reason \"lead-1 is sick\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			b.From = args[0]
			if lasts != "" {
				duration, err := term.Lasting("--for", lasts)
				if err != nil {
					return err
				}
				b.For = duration
			}
			return term.Run(c.Command, cmd, ops.Send(ops.TakeShift, b), c.printOnCall)
		},
	}
	cmd.Flags().StringVar(&b.Roster, "roster", "", "name of the on-call roster to change (default: all rosters)")
	cmd.Flags().StringVar(&lasts, "for", "", "how long you cover for your colleague, such as 3d (default: until the shift ends)")
	cmd.Flags().StringVar(&b.Reason, "reason", "", "reason for taking the shift, recorded in the audit log")
	return cmd
}

// channels returns how to reach contacts: "desk: phone +49 30 1234, email desk@acme.example".
func channels(all []api.Channel) string {
	text, last := "", ""
	for _, x := range all {
		switch {
		case text == "":
			text = x.Contact + ": "
		case x.Contact != last:
			text += "; " + x.Contact + ": "
		default:
			text += ", "
		}
		text, last = text+x.Kind+" "+x.Address, x.Contact
	}
	return text
}

func (c *command) printOnCall(o *api.OnCall) error {
	switch {
	case o.Plan == 0:
		c.Printf("There are no on-call rosters, because no plan is active.\n")
		c.PrintNext(words.FirstPlan())
		return nil
	case len(o.Rosters) == 0:
		c.Printf("The active plan has no on-call rosters. Add them to its rosters section.\n")
		return nil
	}
	now := c.Now()
	rows := [][]string{{"ROSTER", "ROLE", "ON CALL", "UNTIL", "NEXT"}}
	for _, r := range o.Rosters {
		on, change := strings.Join(r.OnCall, ", "), "-"
		on = cmp.Or(on, "NO ONE")
		if !r.Until.IsZero() {
			change = r.Until.UTC().Format("Mon 15:04 UTC") + " (" + words.Until(r.Until, now) + ")"
		}
		then := strings.Join(r.Then, ", ")
		if then == "" && !r.Until.IsZero() {
			then = "no one"
		}
		if r.Trouble != "" {
			on, change, then = "?", "-", r.Trouble
		}
		rows = append(rows, []string{r.Name, string(r.Role), c.Cut(on, 30), change, c.Cut(then, 30)})
	}
	term.Table(c.Stdout, rows)
	for _, r := range o.Rosters {
		for _, x := range r.Taken {
			why := ""
			if x.Reason != "" {
				why = ": " + x.Reason
			}
			c.Printf("On roster %s, %s is on call instead of %s until %s%s\n", r.Name, x.By, x.From, x.Until.UTC().Format("Mon 15:04 UTC"), why)
		}
	}
	for _, r := range o.Rosters {
		if len(r.Reach) > 0 {
			c.Printf("To reach roster %s, contact %s\n", r.Name, channels(r.Reach))
		}
	}
	for _, g := range o.Gaps {
		c.PrintWarning("%s.", words.Capital(strings.TrimSuffix(words.Gap(g.Whom, g.From, g.To, g.Now, now), ".")))
	}
	for _, p := range o.People {
		where := "on roster " + p.Roster
		if p.Now {
			where = "on call now for roster " + p.Roster
		}
		c.Printf("%s (%s) %s\n", p.Name, where, term.Prose(p.Trouble))
	}
	if len(o.Gaps) > 0 {
		c.PrintHint("To close a gap in on-call coverage, add a shift to the plan's rosters and apply the plan.")
	}
	return nil
}

package prepare

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

func (c *command) triggersCmd() *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List the plan's triggers and when each last fired", Args: cobra.NoArgs,
		Example: "  andon plan triggers list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listTriggers(cmd) },
	}
	show := &cobra.Command{
		Use: "show NAME", Short: "Show a trigger's state, counts and recent firings", Args: cobra.ExactArgs(1),
		Example: "  andon plan triggers show provider-fails",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetTrigger, args[0]), func(t *api.Trigger) error {
				return c.printTrigger(cmd.Context(), t)
			})
		},
	}
	cmd := &cobra.Command{
		Use: "triggers", Short: "Inspect and test the rules that open incidents automatically", Args: term.NoneBelow,
		Long: `Inspect and test the triggers in your plan. A trigger opens an incident when signals, such as filter
matches, cross a threshold. With "containment: true", it also applies its playbook's temporary
containment. You define triggers in the plan's triggers section.

A trigger has one or more of these states:
  watching       The trigger is counting normally.
  reached        The threshold was reached within the last window.
  waiting        No matching signal has arrived yet.
  filling        Stored signals cover only part of the window, or are still being counted.
  gap            Signals were lost, or a gateway has delivered none for a minute.
  full           Memory is exhausted, so several callers share one count.
  proposes only  The trigger cannot apply its containment automatically right now.

Signals count at the time they were observed, so a backlog does not look like a burst. Signals
from exercises, or with different confidentiality markings, are counted separately. A trigger on
missing signals does not fire if signals were lost, or if the control plane was down for more than
a tenth of the window. After a restart or a new plan, Andon recounts the last three windows. To
count users that other systems report by name, the control plane needs the gateways'
gateway.pseudonym_key, if they have one.

A trigger keeps firing until its count has stayed below the threshold for one window. Meanwhile,
it reapplies an expired containment, unless an operator has lifted it, decided on it or started
the playbook. If you close the incident, the next signal opens another, unless you closed it as
false_positive or benign.`,
		Example: "  andon plan triggers\n  andon plan triggers show provider-fails\n  andon plan triggers test --since 7d",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listTriggers(cmd) },
	}
	cmd.AddCommand(list, show, c.triggerSubjectsCmd(), c.triggerTestCmd())
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) listTriggers(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListTriggers), term.Listing[api.TriggerList, api.Trigger]{
		Items:  func(list *api.TriggerList) *[]api.Trigger { return &list.Triggers },
		Empty:  term.Textf("No triggers are active. Triggers come from your plan. If you have none yet, run: %s", words.FirstPlan()),
		Head:   []string{"NAME", "STATE", "CONDITION", "FIRINGS", "LAST FIRING", "ACTION"},
		Row:    c.formatTriggerRow,
		Colors: []term.ColoredColumn{term.StatusColumn("STATE")},
	})
}

func (c *command) formatTriggerRow(t *api.Trigger) []string {
	last := "-"
	if len(t.Latest) > 0 {
		f := &t.Latest[0]
		last = words.Until(f.At, c.Now()) + ", " + f.Subject + ", " + f.Incident
	}
	var states []string
	for _, s := range t.States {
		if s.State != api.TriggerFilling || t.State != api.TriggerWaiting {
			states = append(states, s.State)
		}
	}
	return []string{t.Name, strings.Join(slices.Compact(states), ", "), c.Cut(t.Condition, 90), fmt.Sprint(t.Fired), c.Cut(last, 60), c.Cut(t.Does(), 160)}
}

func (c *command) printTrigger(ctx context.Context, t *api.Trigger) error {
	c.Printf("%s  %s\n", t.Name, term.Status(t.State))
	rows := [][]string{{"  Condition", t.Condition}, {"  Action", t.Does()}, {"  Owner", term.Dash(t.Owner)}}
	for _, s := range t.States {
		if s.Detail != "" {
			rows = append(rows, []string{"  " + words.Capital(s.State), s.Detail})
		}
	}
	for _, flaw := range t.Flaws {
		rows = append(rows, []string{"  Warning", flaw})
	}
	if len(t.Chart.Values) > 0 {
		rows = append(rows, []string{"  Last " + t.Window.String(), sparkline(t.Chart.Values) + "  " + t.Counted()})
	}
	if t.Skipped > 0 {
		rows = append(rows, []string{"  Skipped", words.Plural(t.Skipped, "signal") + " lacked a value that the trigger needs for per, distinct, sum or when"})
	}
	term.Table(c.Stdout, append(rows, []string{"  Fired", words.Plural(int64(t.Fired), "time") + verdicts(t.Verdicts)}))
	proposals := 0
	for i := range t.Latest {
		f := &t.Latest[i]
		c.Printf("\n%s  %s\n", c.Clock(f.At), firingLine(f))
		c.Printf("  Observed at %s, %s\n", f.Times.Seen.In(c.Now().Location()).Format("15:04:05.00"), f.Times)
		switch {
		case f.Run != "":
			c.Printf("  Applied temporary containment as run %s. For details, run: %s\n", f.Run, words.ShowRun.On(f.Run))
		case f.Why != "":
			c.Printf("  Temporary containment was not applied, because %s.\n", term.Prose(f.Why))
		}
		if f.Command != "" {
			c.Printf("  Suggested command: %s\n", term.Prose(f.Command))
			if proposals++; proposals <= previewed {
				c.printReach(ctx, f)
			}
		}
		if f.List != "" {
			c.Printf("  To list who set off the trigger, run: %s\n", term.Prose(f.List))
		}
	}
	return nil
}

// sparkline draws numbers as a line of bars. Only 0 is a dot.
func sparkline(values []int64) string {
	bars, most := []rune("▁▂▃▄▅▆▇█"), float64(slices.Max(values))
	var b strings.Builder
	for _, n := range values {
		if n == 0 {
			b.WriteRune('·')
		} else {
			b.WriteRune(bars[int(float64(n)/most*float64(len(bars)-1))])
		}
	}
	return b.String()
}

func verdicts(v api.TriggerVerdicts) string {
	if v == (api.TriggerVerdicts{}) {
		return ""
	}
	return ": " + v.String()
}

func firingLine(f *api.TriggerFiring) string {
	parts := []string{f.Subject, f.Counted()}
	if f.Late {
		parts = append(parts, "late")
	}
	if f.Incident != "" {
		parts = append(parts, f.Incident)
	}
	if f.Closing != "" {
		parts = append(parts, "closed as "+f.Closing)
	}
	return strings.Join(parts, ", ")
}

func (c *command) triggerSubjectsCmd() *cobra.Command {
	since := "24h"
	cmd := &cobra.Command{
		Use: "subjects NAME", Short: "List the callers or models that a trigger fired for", Args: cobra.ExactArgs(1),
		Long:    "Print the users, API keys, organizations or models that a trigger fired for, one per line. You can\npass the output to \"andon callers lists load\" to restrict them together. Exercises and incidents\nthat were closed as false alarms are left out.",
		Example: "  andon plan triggers subjects agent-runs-away --since 2h",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.listTriggerSubjects(cmd, args[0], since) },
	}
	cmd.Flags().StringVar(&since, "since", since, "how far to look back, such as 7d or 12h")
	return cmd
}

func (c *command) listTriggerSubjects(cmd *cobra.Command, name, since string) error {
	request := ops.Call(ops.ListTriggerSubjects, name).With("since", since).With("limit", "1000000")
	return term.Run(c.Command, cmd, request, func(v *api.TriggerSubjects) error {
		for _, s := range v.Subjects {
			c.Printf("%s\n", s.Name)
		}
		if v.Total == 0 {
			c.Eprintf("Trigger %s has not fired for any user, API key, organization or model in the last %s.\n", name, since)
		} else if v.Total > len(v.Subjects) {
			return fmt.Errorf("the output has only the first %d of %d results; use --since to choose a shorter period", len(v.Subjects), v.Total)
		}
		return nil
	})
}

// printAutomatic prints what the triggers of a plan will apply without a person, and reports whether that differs from what they do
// now. old is the plan in force, or nil.
func (c *command) printAutomatic(old *api.PlanVersion, p *plan.Plan) (differs bool) {
	var before []string
	if old != nil && !old.ProposesOnly {
		for _, a := range old.Plan.Automatic() {
			before = append(before, fmt.Sprint(a))
		}
	}
	all := p.Automatic()
	if len(all) > 0 {
		c.Printf("\nWith this plan, these triggers apply corrections automatically:\n")
	}
	for _, a := range all {
		note, then := "", "The containment then ends."
		if !slices.Contains(before, fmt.Sprint(a)) {
			note, differs = " (NEW)", true
		}
		if a.Stays {
			then = "The containment then stays active until an operator decides."
		}
		c.Printf("  %s%s: after %s, applies the containment of playbook %s for %s. %s\n", a.Trigger, note, a.Condition, a.Playbook, a.For, then)
		for _, k := range a.Corrections {
			c.Printf("    %s\n", k)
		}
	}
	for i := range p.Triggers {
		for _, flaw := range p.TriggerFlaws(&p.Triggers[i]) {
			c.PrintWarning("Trigger %s may not fire as intended: %s", p.Triggers[i].Name, term.Prose(flaw))
		}
	}
	return differs
}

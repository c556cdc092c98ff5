package prepare

import (
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/usage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var testTriggers = words.NewVerb("trigger.test", "plan", "triggers", "test")

// triggerTestOptions are the flags of andon plan triggers test.
type triggerTestOptions struct {
	since string
	dir   string
	trace string
}

func (c *command) triggerTestCmd() *cobra.Command {
	var o triggerTestOptions
	cmd := &cobra.Command{
		Use: "test [NAME …]", Short: "Replay stored signals to see when triggers would have fired", Args: cobra.ArbitraryArgs,
		Long: `Test triggers against past signals, without changing anything. The result shows when each trigger
would have fired, how many firings were false alarms, and which callers its playbook's temporary
containment would have restricted. Without names, all triggers in the plan are tested.

A firing counts as correct if its incident was closed as resolved or near_miss, and as a false alarm
if it was closed as false_positive or benign. Signals are kept for at most 30 days.

With --trace, replay a usage file through the check for unusual usage instead, without a server. The
file is CSV with the header ` + usage.Header + `, sorted by RFC 3339 time.
Spend is in USD. An empty amount counts as zero, and a line can have up to 64 KiB.`,
		Example: "  andon plan triggers test --since 7d\n  andon plan triggers test provider-fails\n  andon plan triggers test --plan plan\n  andon plan triggers test --trace usage.csv",
		RunE:    func(cmd *cobra.Command, names []string) error { return c.testTriggers(cmd, names, o) },
	}
	cmd.Flags().StringVar(&o.since, "since", "30d", "how far to look back, such as 7d or 12h")
	cmd.Flags().StringVar(&o.dir, "plan", "", "folder of the plan whose triggers you want to test (default: the active plan)")
	cmd.Flags().StringVar(&o.trace, "trace", "", "CSV `FILE` to check for unusual usage (- for standard input)")
	return cmd
}

func (c *command) testTriggers(cmd *cobra.Command, names []string, o triggerTestOptions) error {
	if cmd.Flags().Changed("trace") {
		if o.trace == "" || len(names) > 0 || o.dir != "" || cmd.Flags().Changed("since") {
			return term.Usagef(testTriggers.With("--trace", "usage.csv"),
				"The flag --trace takes one file, and cannot be combined with trigger names, --plan or --since.")
		}
		return c.replayUsage(o.trace)
	}
	body := api.NewTriggerTest{Triggers: names, Since: o.since}
	if o.dir != "" {
		p, err := c.loadPlan(o.dir)
		if err != nil {
			return err
		}
		body.Plan, err = p.Canonical()
		if err != nil {
			return err
		}
	}
	return term.Run(c.Command, cmd, ops.Send(ops.TestTriggers, body), c.printTriggerTests)
}

func (c *command) printTriggerTests(v *api.TriggerTests) error {
	if len(v.Tests) == 0 {
		c.Printf("The plan has no triggers to test.\n")
	}
	shown := 10
	if len(v.Tests) == 1 {
		shown = len(v.Tests[0].Firings)
	}
	for i := range v.Tests {
		c.printTriggerTest(&v.Tests[i], shown)
	}
	c.printNotCovered(v.Tests)
	return nil
}

// replayUsage prints the signals that the usage in a file would have caused.
func (c *command) replayUsage(name string) error {
	in := c.Stdin
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return fmt.Errorf("cannot read the usage file: %w", err)
		}
		defer file.Close()
		in = file
	}
	v, err := usage.Replay(in)
	if err != nil {
		return fmt.Errorf("cannot read the usage file %s: %w", name, err)
	}
	if c.Output == "json" {
		return c.JSON(v)
	}
	c.Printf("Andon would have sent %s of unusual usage for %s.\n", words.Plural(int64(len(v.Signals)), "signal"), words.Plural(v.Rows, "row"))
	if !v.Established {
		c.PrintWarning("The file has too little history. Checks start the day after a caller has been active in 24 hours on at least 3 days.")
	}
	rows := [][]string{{"TIME", "ORG", "KEY", "RULE", "USED IN 10 MIN", "BASELINE"}}
	for _, f := range v.Signals {
		rows = append(rows, []string{f.At.Format(time.RFC3339), term.Dash(f.Org), term.Dash(f.Key), f.Rule, defaultcase.FormatAmount(f.Used, f.Metric), defaultcase.FormatAmount(f.Usual, f.Metric)})
	}
	if len(v.Signals) > 0 {
		term.Table(c.Stdout, rows)
	}
	return nil
}

// printTriggerTest prints a test with so many of its firings.
func (c *command) printTriggerTest(t *api.TriggerTest, shown int) {
	if t.Signals == 0 && t.Total == 0 {
		c.Printf("Trigger %s cannot be tested, because no signals of the type that it counts are stored.\n", t.Trigger)
	} else {
		c.Printf("Trigger %s would have fired %s on %s%s.\n", t.Trigger, words.Plural(int64(t.Total), "time"), words.Plural(int64(t.Signals), "signal"), verdicts(t.Verdicts))
	}
	for _, flaw := range t.Flaws {
		c.Printf("  %s This trigger may not fire as intended: %s\n", term.Warning, term.Prose(flaw))
	}
	if t.Noisy {
		c.Printf("  %s This trigger causes more than one false alarm per week. Raise its count, or narrow its where condition.\n", term.Warning)
	}
	shown = min(shown, len(t.Firings))
	for i := range t.Firings[:shown] {
		c.Printf("  %s  %s\n", c.Clock(t.Firings[i].At), firingLine(&t.Firings[i]))
	}
	if more := t.Total - shown; more > 0 {
		c.Printf("  and %d more\n", more)
	}
	switch {
	case t.Applied > 0:
		c.Printf("  The trigger's temporary containment would have been applied %s (%d for a false alarm), to:\n", words.Plural(int64(t.Applied), "time"), t.Wrongly)
		for _, scope := range t.WouldHit[:min(len(t.WouldHit), max(shown, 10))] {
			c.Printf("    %s\n", scope)
		}
	case t.Total > 0 && t.Why != "":
		c.Printf("  In this replay of past data, the trigger would not have restricted traffic automatically, because %s.\n", term.Prose(t.Why))
	}
}

// printNotCovered prints each period for which signals are missing once, with the triggers that it affects.
func (c *command) printNotCovered(tests []api.TriggerTest) {
	var lines []string
	affected := map[string][]string{}
	for i := range tests {
		for _, n := range tests[i].NotCovered {
			line := c.Clock(n.From) + " to " + c.Clock(n.To) + ", because " + n.Why
			lines = slicesx.AppendUnique(lines, line)
			affected[line] = append(affected[line], tests[i].Trigger)
		}
	}
	for _, line := range lines {
		if len(affected[line]) < len(tests) {
			line += " (" + few(affected[line]) + ")"
		}
		c.PrintWarning("The test does not cover %s.", line)
	}
}

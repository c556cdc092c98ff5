package prepare

import (
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/usage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

func (c *command) triggerTestCmd() *cobra.Command {
	body, dir, trace := api.NewTriggerTest{Since: "30d"}, "", ""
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
		RunE: func(cmd *cobra.Command, names []string) error {
			if cmd.Flags().Changed("trace") {
				if trace == "" || len(names) > 0 || dir != "" || cmd.Flags().Changed("since") {
					return term.Usagef("andon plan triggers test --trace usage.csv", "The flag --trace takes one file, and cannot be combined with trigger names, --plan or --since.")
				}
				return c.replayUsage(trace)
			}
			if body.Triggers = names; dir != "" {
				p, err := c.loadPlan(dir)
				if err != nil {
					return err
				}
				if body.Plan, err = p.Canonical(); err != nil {
					return err
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/triggers/test", body, func(v *api.TriggerTests) error {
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
			})
		},
	}
	cmd.Flags().StringVar(&body.Since, "since", body.Since, "how far to look back, such as 7d or 12h")
	cmd.Flags().StringVar(&dir, "plan", "", "folder of the plan whose triggers you want to test (default: the active plan)")
	cmd.Flags().StringVar(&trace, "trace", "", "CSV `FILE` to check for unusual usage (- for standard input)")
	return cmd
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
		c.Printf("warning: The file has too little history. Checks start the day after a caller has been active in 24 hours on at least 3 days.\n")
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
		c.Printf("  warning: This trigger may not fire as intended: %s\n", flaw)
	}
	if t.Noisy {
		c.Printf("  warning: This trigger causes more than one false alarm per week. Raise its count, or narrow its where condition.\n")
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
		c.Printf("  In this replay of past data, the trigger would not have restricted traffic automatically, because %s.\n", t.Why)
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
		c.Printf("warning: The test does not cover %s.\n", line)
	}
}

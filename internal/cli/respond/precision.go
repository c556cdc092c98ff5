package respond

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) signalOutcomesCmd() *cobra.Command {
	return &cobra.Command{
		Use: "outcomes", Short: "Show how often each source and trigger found a real problem", Example: "  andon signals outcomes", Args: cobra.NoArgs,
		Long: `Find noisy signal sources and triggers, based on how their cases were closed.

A case counts as a real problem if it became a real incident or was closed as true_positive or
near_miss. It counts as a false alarm if it was closed as false_positive or benign. Other outcomes
are ignored. If fewer than half of a source's last ten cases were real, its owner gets a review task.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.MeasureSignals), c.printSignalOutcomes)
		},
	}
}

func (c *command) printSignalOutcomes(v *api.SignalOutcomes) error {
	if len(v.Outcomes) == 0 {
		c.Printf("No signal source has opened a case yet.\n")
		return nil
	}
	rows := [][]string{{"SOURCE", "TYPE", "SIGNALS", "REPEATS", "CASES", "OPEN", "PROMOTED", "PRECISION", "CLOSED"}}
	for _, o := range v.Outcomes {
		var closed []string
		for _, reason := range slices.Sorted(maps.Keys(o.Closed)) {
			closed = append(closed, fmt.Sprintf("%s %d", reason, o.Closed[reason]))
		}
		rows = append(rows, []string{
			c.Cut(o.Source, 32), c.Cut(o.Type, 20), words.Number(int64(o.Signals)), words.Number(int64(o.Repeats)),
			strconv.Itoa(o.Cases), strconv.Itoa(o.Open), strconv.Itoa(o.Promoted), term.Dash(o.Says()), c.Cut(strings.Join(closed, ", "), 40),
		})
	}
	term.Table(c.Stdout, rows)
	for _, t := range v.Tasks {
		owner := ""
		if t.Team != "" {
			owner = " for team " + t.Team
		}
		c.Printf("\nReview task%s: %s signals from %s found a real problem in only %d of the last %d cases.\n", owner, t.Type, t.Source, t.Right, t.Judged)
		c.Printf("After you fix the source: %s\n", reviewSource.With("--source", t.Source, "--type", t.Type, "--reason", "fixed"))
	}
	return nil
}

func (c *command) signalReviewedCmd() *cobra.Command {
	var body api.DetectorReview
	cmd := &cobra.Command{
		Use: "reviewed --source SOURCE --type TYPE", Short: "Record that you reviewed a noisy signal source", Args: cobra.NoArgs,
		Example: `  andon signals reviewed --source monitor --type drift --reason "threshold raised to 0.9"`,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.reviewSource(cmd, body) },
	}
	cmd.Flags().StringVar(&body.Source, "source", "", "source of the signals (required)")
	cmd.Flags().StringVar(&body.Type, "type", "", "type of the signals (required)")
	term.RequireReason(cmd.Flags(), &body.Reason, "what you changed, or why no change was needed")
	return cmd
}

func (c *command) reviewSource(cmd *cobra.Command, review api.DetectorReview) error {
	err := cmp.Or(
		c.Need(&review.Source, "--source", "source of the signals"),
		c.Need(&review.Type, "--type", "type of the signals"),
		c.Need(&review.Reason, "--reason", "what you changed"),
	)
	if err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.ReviewDetector, review), func(*api.DetectorTaskList) error {
		c.Printf("Recorded your review of %s signals from %s. Andon will rate the source again after ten more cases.\n", review.Type, review.Source)
		return nil
	})
}

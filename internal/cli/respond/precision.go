package respond

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

func (c *command) signalOutcomesCmd() *cobra.Command {
	return &cobra.Command{
		Use: "outcomes", Aliases: []string{"precision"}, Short: "Show how often each source and trigger was right", Args: cobra.NoArgs,
		Long: `Show how often each source and trigger was right, by how its cases were closed. Right are
true_positive, near_miss, and what became a real incident; in vain are false_positive and benign.
Nothing else counts. If fewer than half of the last ten were right, the owner gets a task.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/signals/outcomes", func(v *api.SignalOutcomes) error {
				if len(v.Outcomes) == 0 {
					c.Printf("no source has had a case\n")
					return nil
				}
				rows := [][]string{{"SOURCE", "TYPE", "SIGNALS", "REPEATS", "CASES", "OPEN", "PROMOTED", "RIGHT", "CLOSED"}}
				for _, o := range v.Outcomes {
					var closed []string
					for _, k := range slices.Sorted(maps.Keys(o.Closed)) {
						closed = append(closed, fmt.Sprintf("%s %d", k, o.Closed[k]))
					}
					rows = append(rows, []string{c.Cut(o.Source, 32), c.Cut(o.Type, 20), term.Number(int64(o.Signals)), term.Number(int64(o.Repeats)), strconv.Itoa(o.Cases), strconv.Itoa(o.Open),
						strconv.Itoa(o.Promoted), term.Dash(o.Says()), c.Cut(strings.Join(closed, ", "), 40)})
				}
				term.Table(c.Stdout, rows)
				for _, t := range v.Tasks {
					owner := ""
					if t.Team != "" {
						owner = " for team " + t.Team
					}
					c.Printf("\ntask%s: %s from %s was right in %d of its last %d cases\nonce it is fixed: %s\n", owner, t.Type, t.Source, t.Right, t.Judged,
						term.QuoteAll([]string{"signals", "reviewed", "--source", t.Source, "--type", t.Type, "--reason", "fixed"}))
				}
				return nil
			})
		},
	}
}

func (c *command) signalReviewedCmd() *cobra.Command {
	var body api.DetectorReview
	cmd := &cobra.Command{
		Use: "reviewed --source SOURCE --type TYPE", Short: "Record the review of a source that was mostly wrong, which ends its task", Args: cobra.NoArgs,
		Example: `  andon signals reviewed --source monitor --type drift --reason "threshold raised to 0.9"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(c.Need(&body.Source, "--source", "source of the signals"), c.Need(&body.Type, "--type", "type of the signals"), c.Need(&body.Reason, "--reason", "what was changed")); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/signals/outcomes/reviews", body, func(*api.DetectorTaskList) error {
				c.Printf("reviewed %s from %s; its next ten cases decide about another task\n", body.Type, body.Source)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&body.Source, "source", "", "source of the signals (required)")
	cmd.Flags().StringVar(&body.Type, "type", "", "type of the signals (required)")
	term.RequireReason(cmd.Flags(), &body.Reason, "what was changed, or why nothing was")
	return cmd
}

package status

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *command) changesCmd() *cobra.Command {
	since, model := "24h", ""
	cmd := &cobra.Command{
		Use: "changes", Short: "List recent deployments and other changes beside the traffic", Args: term.NoneBelow,
		Long: `Find out what changed before a problem began. The list has deployments, outages, failovers, and
changes to system prompts, tools, model versions, gateway settings, corrections, plans, lists and API keys.`,
		Example: `  andon changes --since 6h --model sim-large`,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listChanges(cmd, since, model) },
	}
	cmd.Flags().StringVar(&since, "since", since, "start of the period, such as 6h or \"yesterday 18:00\"")
	cmd.Flags().StringVar(&model, "model", "", "show only the traffic of this model, and changes that can affect it")
	list := &cobra.Command{Use: "list", Short: "List recent changes", Args: term.NoneBelow, RunE: cmd.RunE}
	list.Flags().AddFlagSet(cmd.Flags())
	cmd.AddCommand(list, c.showChangeCmd(), c.createChangeCmd())
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) listChanges(cmd *cobra.Command, since, model string) error {
	start, err := term.Past("--since", since, c.Now())
	if err != nil {
		return err
	}
	request := ops.Call(ops.ListChanges).With("since", start.UTC().Format(time.RFC3339)).With("model", model)
	return term.Run(c.Command, cmd, request, func(list *api.RecentChanges) error {
		if len(list.Changes) == 0 {
			c.Printf("No changes were found since %s UTC.\n", start.UTC().Format(time.DateTime))
		} else {
			c.printChanges(cmd.Context(), list.Changes, model)
		}
		if list.Truncated {
			c.PrintWarning("This period has too many records, so earlier changes may be missing.")
		}
		for _, v := range slices.Backward(list.Changes) {
			if v.ID != "" && (v.Kind == api.ChangePrompt || v.Kind == api.ChangeVersion) {
				c.PrintNext(words.ShowChange.On(v.ID))
				break
			}
		}
		return nil
	})
}

func (c *command) createChangeCmd() *cobra.Command {
	var b api.NewChange
	cmd := &cobra.Command{
		Use: "create TEXT", Short: "Record a deployment or another change outside Andon", Args: cobra.ExactArgs(1),
		Long:    "Record a deployment or another change outside Andon, so that \"andon changes\" lists it.\n\nRun this from your deployment pipeline, with an API token that has the scope change.send.\nThe text stays in the audit log permanently, so leave out secrets and personal data.",
		Example: `  andon changes create "Deployed chat 4.2" --url https://ci.example.com/runs/812`,
		RunE: func(cmd *cobra.Command, args []string) error {
			b.Says = args[0]
			return term.Run(c.Command, cmd, ops.Send(ops.CreateChange, b), func(v *api.RecentChange) error {
				c.Printf("Recorded the change at %s UTC.\n", v.At.UTC().Format(time.DateTime))
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&b.URL, "url", "", "address of a page with details")
	cmd.Flags().StringVar(&b.Model, "model", "", "the only model that the change affects")
	return cmd
}

// printChanges prints each change with the requests that ended between it and the next one.
func (c *command) printChanges(ctx context.Context, changes []api.RecentChange, model string) {
	start := changes[0].At
	if start.After(c.Now()) {
		start = c.Now()
	}
	since := start.Add(-10 * time.Minute).UTC().Format(time.RFC3339)
	t, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetTraffic).With("since", since).With("model", model))
	if err == nil && t.Since.Before(start) {
		changes = append([]api.RecentChange{{At: t.Since, Says: "(before these changes)"}}, changes...)
	}
	rows := [][]string{{"ID", "TIME (UTC)", "SERVED", "REFUSED", "FAILED", "KIND", "BY", "CHANGE"}}
	for i, v := range changes {
		until := t.Until
		if i+1 < len(changes) {
			until = changes[i+1].At
		}
		rows = append(rows, []string{term.Dash(v.ID), v.At.UTC().Format(time.DateTime),
			countBetween(&t, v.At, until, order.OutcomeServed, order.OutcomeChanged, order.OutcomeFallback, order.OutcomeClientGone),
			countBetween(&t, v.At, until, order.OutcomeRefused, order.OutcomeCut), countBetween(&t, v.At, until, order.OutcomeFailed),
			term.Dash(v.Kind), term.Dash(c.Cut(c.Person(v.By), 24)), words.Join(" ", c.Cut(v.Says, 200), v.URL, describeRise(v), describeUndoing(v))})
	}
	term.Table(c.Stdout, rows)
	if err != nil {
		c.PrintWarning("The traffic is unavailable: %v", err)
		return
	}
	c.Printf("\nEach row counts the requests until the next change, with times rounded down to %s.\n", words.Span(time.Duration(t.Slot)*time.Second))
	c.printMissing(t.Missing, t.Lost)
}

// describeRise returns the note on a change after which more requests were declined or failed.
func describeRise(v api.RecentChange) string {
	if v.Rise == "" {
		return ""
	}
	return "(" + words.EscapeLine(v.Rise) + ")"
}

func describeUndoing(v api.RecentChange) string {
	switch {
	case v.GoneBack:
		return "(has gone back)"
	case v.KeysLeft > 0:
		return "(partly rolled back)"
	case v.Rollback != "":
		return "(rolled back by " + v.Rollback + ")"
	case v.Undoes != "":
		return "(undoes " + v.Undoes + ")"
	}
	return ""
}

// countBetween adds up the time slots from the one that contains from to the one before until. It returns "-" if
// there are none.
func countBetween(t *api.Traffic, from, until time.Time, outcomes ...string) string {
	findSlot := func(at time.Time) int { return min(max(0, int(at.Sub(t.Since).Seconds())/max(1, t.Slot)), t.Slots()) }
	first, end := findSlot(from), findSlot(until)
	if first >= end {
		return "-"
	}
	var sum int64
	for i := range t.Models {
		for _, outcome := range outcomes {
			counts := *t.Models[i].Of(outcome)
			for slot := first; slot < min(end, len(counts)); slot++ {
				sum += counts[slot]
			}
		}
	}
	return words.Number(sum)
}

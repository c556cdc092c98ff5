package restrict

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

type criteriaOptions struct {
	add  []string
	mark api.CriterionTick
}

func (c *command) criteriaCmd() *cobra.Command {
	var o criteriaOptions
	cmd := &cobra.Command{
		Use: "criteria ID [NUMBER --evidence TEXT]", Short: "Record what must be true before a correction is lifted", Args: cobra.RangeArgs(1, 2),
		Long: `List a correction's restoration criteria, add some, or mark one as met. You cannot remove a criterion.

An unmet criterion holds a staged restoration. If you lift the correction anyway, Andon warns you
and your approvers, and notes it in the audit log.

With restoration_criteria in the plan, a correction needs at least one criterion before you can lift
or weaken it, even with --break-glass. The criteria of the decision that applied it count too.
Applying a correction never waits for criteria.

With "binding: true" there, a playbook's exit conditions become criteria of the corrections from its
steps. An unmet criterion then postpones the expiry, and a lift needs --override-criteria.`,
		Example: `  andon corrections criteria c-1 --add "the fixed model passes the jailbreak eval"
  andon corrections criteria c-1 1 --evidence "ev-3 passed on all gateways"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.runCriteria(cmd, args, &o) },
	}
	cmd.Flags().StringArrayVar(&o.add, "add", nil, "condition that must be met before the correction is lifted; repeatable")
	cmd.Flags().StringVar(&o.mark.Evidence, "evidence", "", "how you know whether the criterion is met (required with NUMBER)")
	cmd.Flags().BoolVar(&o.mark.Unmet, "unmet", false, "mark the criterion as not met")
	return cmd
}

func (c *command) runCriteria(cmd *cobra.Command, args []string, o *criteriaOptions) error {
	id := args[0]
	marks := len(args) == 2
	switch {
	case marks && len(o.add) > 0:
		return term.Usagef(words.Criteria.On(id), "Add criteria and mark a criterion in separate commands.")
	case !marks && (o.mark.Evidence != "" || o.mark.Unmet):
		return term.Usagef(words.Criteria.On(id), "Give the number of the criterion that you want to mark.")
	case len(o.add) > 0:
		return term.Run(c.Command, cmd, ops.Send(ops.AddRestorationCriteria, api.NewCriteria{Criteria: o.add}, id), c.printCriteria)
	case !marks:
		return term.Run(c.Command, cmd, ops.Call(ops.GetCorrection, id), func(v *api.Correction) error {
			return c.printAllCriteria(cmd.Context(), v)
		})
	}
	number, err := strconv.Atoi(args[1])
	if err != nil {
		return term.Usagef(words.Criteria.On(id, "--add", args[1]), "%q is not the number of a criterion. To add a criterion, use --add.", args[1])
	}
	o.mark.Criterion = number
	if err := c.Need(&o.mark.Evidence, "--evidence", "how you know whether the criterion is met"); err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.MarkRestorationCriterion, o.mark, id), c.printCriteria)
}

func (c *command) printCriteria(v *api.Correction) error {
	if len(v.Criteria) == 0 {
		c.Printf("Correction %s has no restoration criteria of its own.\n", v.ID)
		c.SuggestCriteria(v)
		return nil
	}
	c.Printf("Restoration criteria of %s:\n", v.ID)
	for _, line := range c.DescribeCriteria(v) {
		c.Wrapped("  ", "         ", line)
	}
	if binding := term.DescribeBinding(v); binding != "" {
		c.Printf("%s\n", binding)
	}
	return nil
}

// printAllCriteria also prints the criteria of the decision that applied a correction.
func (c *command) printAllCriteria(ctx context.Context, v *api.Correction) error {
	decision, err := c.findDecision(ctx, v)
	if err != nil {
		c.Printf("The criteria of decisions are not shown, because Andon could not read them: %v\n", err)
	}
	if decision == nil || len(decision.Criteria) == 0 {
		return c.printCriteria(v)
	}
	c.Printf("Restoration criteria of decision %s, which applied %s:\n", decision.ID, v.ID)
	var ofDecision api.Correction
	for _, k := range decision.Criteria {
		ofDecision.Criteria = append(ofDecision.Criteria, api.RestorationCriterion{Text: k.Text, MetAt: k.MetAt, By: k.By, Evidence: k.Evidence})
	}
	for _, line := range c.DescribeCriteria(&ofDecision) {
		c.Wrapped("  ", "         ", line)
	}
	c.Printf("The decision's own command marks them as met: andon incidents decisions criteria %s\n", decision.ID)
	if len(v.Criteria) == 0 {
		return nil
	}
	return c.printCriteria(v)
}

// findDecision returns the decision that applied a correction, or nil if none did. A decision and its corrections are
// recorded together, so it reads only the decisions of that time.
func (c *command) findDecision(ctx context.Context, v *api.Correction) (*api.DecisionRecord, error) {
	isThis := func(applied api.DecidedCorrection) bool { return applied.ID == v.ID }
	after := ""
	for {
		page, err := term.Fetch(ctx, c.Command, ops.Call(ops.ListDecisions).With("after", after))
		if err != nil {
			return nil, err
		}
		for _, line := range page.Decisions {
			if line.At.Sub(v.AppliedAt).Abs() > time.Minute {
				continue
			}
			decision, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetDecision, line.ID))
			if err != nil {
				return nil, err
			}
			if decision.Decided != nil && slices.ContainsFunc(decision.Decided.Applied, isThis) {
				return &decision, nil
			}
		}
		if page.After == "" {
			return nil, nil
		}
		after = page.After
	}
}

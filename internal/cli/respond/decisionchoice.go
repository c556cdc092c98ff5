package respond

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// optionNumber parses the number of an option or of a criterion of a decision.
func optionNumber(decision, what, text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		hint := term.Textf("Numbering starts at 1. To see the numbers: %s", words.ShowDecision.On(decision))
		return 0, term.Usagef(hint, "%q is not the number of %s.", text, what)
	}
	return n, nil
}

// chosenOption returns the number of the option of a decision that text names, by number or by title.
func (c *command) chosenOption(cmd *cobra.Command, decision, text string) (int, error) {
	if _, err := strconv.Atoi(text); err == nil {
		return optionNumber(decision, "an option", text)
	}
	d, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetDecision, decision))
	if err != nil {
		return 0, err
	}
	var all []string
	var found []int
	for i := range d.Options {
		o := &d.Options[i]
		all = append(all, fmt.Sprintf("%d %q", o.N, o.Title))
		if o.Title == text {
			found = append(found, o.N)
		}
	}
	if len(found) != 1 {
		return 0, term.Usagef("Choose one of: "+strings.Join(all, ", ")+".", "%q does not match the number or title of exactly one option of decision %s.", text, decision)
	}
	return found[0], nil
}

// choiceOptions are the flags of andon incidents decisions do.
type choiceOptions struct {
	choice       api.DecisionChoice
	review, wait string
	glass        bool
	evidence     term.EvidenceFlags
}

func (c *command) decisionDoCmd() *cobra.Command {
	var o choiceOptions
	cmd := &cobra.Command{
		Use: "do ID [OPTION] --reason TEXT", Short: "Choose an option and apply it", Args: cobra.RangeArgs(1, 2),
		Long: `Choose an option of a decision by its number or title. Andon records the decision and makes its
changes in one transaction. New restrictions take effect immediately. Changes that loosen a
restriction wait for any approvals that they need.

You can also make the decisions of a playbook run. For example, the ID r-3.2 is the second step of
run r-3, and r-3 is the run's temporary containment.`,
		Example: `  andon incidents decisions do d-1 2 --reason "stops the leak" --not-broader "three orgs depend on it" --criterion "no leak for a day" --review 4h
  andon incidents decisions do d-1 1 --reason "a false alarm: the log shows our own test"
  andon incidents decisions do r-3.2 2 --reason "still three orgs an hour"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.makeDecision(cmd, args, o) },
	}
	f := cmd.Flags()
	term.RequireReason(f, &o.choice.Rationale, "why you chose this option")
	f.StringVar(&o.choice.NotNarrower, "not-narrower", "", "why a narrower option is not enough")
	f.StringVar(&o.choice.NotBroader, "not-broader", "", "why a broader option is not needed")
	f.StringArrayVar(&o.choice.Criteria, "criterion", nil, "condition that must be met before the correction is lifted; repeatable")
	f.StringVar(&o.review, "review", "", "when to be reminded to check the result, such as 30m or \"tomorrow 12:00\"")
	term.AddBreakGlass(cmd, &o.glass)
	o.evidence.Add(cmd)
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) makeDecision(cmd *cobra.Command, args []string, o choiceOptions) error {
	option, err := c.askForOption(cmd, args)
	if err != nil {
		return err
	}
	choice := o.choice
	choice.Option = option
	if err := c.Need(&choice.Rationale, "--reason", "why you chose this option"); err != nil {
		return err
	}
	limit, err := term.Waiting(o.wait)
	if err != nil {
		return err
	}
	if o.review != "" {
		in, at, err := term.Instant("--review", o.review, c.Now())
		if err != nil {
			return err
		}
		choice.ReviewIn = in
		if in == 0 {
			choice.ReviewBy = at
		}
	}
	request := ops.Send(ops.MakeDecision, choice, args[0]).WithFlag("break_glass", o.glass).WithQuery(o.evidence.Values())
	return c.sendChoice(cmd.Context(), request, limit)
}

// askForOption returns the number of the option in the arguments. If they have none, it shows the decision and asks.
func (c *command) askForOption(cmd *cobra.Command, args []string) (int, error) {
	option := ""
	if len(args) == 2 {
		option = args[1]
	} else if c.Interactive {
		if err := term.Run(c.Command, cmd, ops.Call(ops.GetDecision, args[0]), c.printQuestion); err != nil {
			return 0, err
		}
	}
	if err := c.Need(&option, "option", "the number or title of the option"); err != nil {
		return 0, err
	}
	return c.chosenOption(cmd, args[0], option)
}

// sendChoice sends a choice and waits until the corrections that it applied are enforced.
func (c *command) sendChoice(ctx context.Context, request ops.Request[api.DecisionRecord], limit time.Duration) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	sent := time.Now()
	d, raw, err := term.DoWithJSON(ctx, cl, request)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		var ids []string
		if d.Decided != nil {
			for _, applied := range d.Decided.Applied {
				ids = append(ids, applied.ID)
			}
		}
		return errors.Join(c.JSON(raw), c.AwaitCorrections(ctx, cl, ids, sent, limit))
	}
	if err := c.printQuestion(&d); err != nil {
		return err
	}
	if d.Decided == nil { // A temporary containment was extended.
		return nil
	}
	var late error
	for _, applied := range d.Decided.Applied {
		outcome := term.Outcome{What: term.Tidy(applied.Says), Undo: term.TextOf(words.Lift.On(applied.ID)), Together: true}
		err := c.Settle(ctx, cl, applied.ID, sent, limit, outcome)
		if term.ExitCode(err) == term.ExitPending {
			late = err
		} else if err != nil {
			return err
		}
	}
	return late
}

func (c *command) dissentCmd() *cobra.Command {
	var prefer int
	cmd := &cobra.Command{
		Use: "dissent ID [TEXT]", Short: "Permanently record that you disagree with a decision", Args: cobra.RangeArgs(1, 2),
		Example: `  andon incidents decisions dissent d-1 "the block misses the attackers" --prefer 3`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.recordDissent(cmd, args, prefer) },
	}
	cmd.Flags().IntVar(&prefer, "prefer", 0, "`number` of the option that you prefer")
	return cmd
}

func (c *command) recordDissent(cmd *cobra.Command, args []string, prefer int) error {
	dissent := api.NewDissent{Text: strings.Join(args[1:], ""), Prefer: prefer}
	if err := c.Need(&dissent.Text, "TEXT", "what you would do instead"); err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.RecordDissent, dissent, args[0]), func(d *api.DecisionRecord) error {
		if err := c.printQuestion(d); err != nil {
			return err
		}
		c.Printf("Recorded your dissent in audit log entry %d.\n", d.Dissents[len(d.Dissents)-1].Entry)
		return nil
	})
}

func (c *command) criteriaCmd() *cobra.Command {
	var tick api.CriterionTick
	cmd := &cobra.Command{
		Use: "criteria ID [NUMBER --evidence TEXT]", Short: "List a decision's criteria for lifting, or mark one as met", Args: cobra.RangeArgs(1, 2),
		Example: `  andon incidents decisions criteria d-1
  andon incidents decisions criteria d-1 2 --evidence "probe 17 passed on all three gateways"`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.showOrMarkCriteria(cmd, args, tick) },
	}
	cmd.Flags().StringVar(&tick.Evidence, "evidence", "", "how you know whether the criterion is met (required with NUMBER)")
	cmd.Flags().BoolVar(&tick.Unmet, "unmet", false, "mark the criterion as not met")
	return cmd
}

func (c *command) showOrMarkCriteria(cmd *cobra.Command, args []string, tick api.CriterionTick) error {
	if len(args) == 1 {
		return c.showCriteria(cmd, args[0])
	}
	n, err := optionNumber(args[0], "a criterion", args[1])
	if err != nil {
		return err
	}
	tick.Criterion = n
	if err := c.Need(&tick.Evidence, "--evidence", "how you know whether the criterion is met"); err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.TickCriterion, tick, args[0]), func(d *api.DecisionRecord) error {
		if err := c.printQuestion(d); err != nil {
			return err
		}
		if !tick.Unmet {
			c.PrintUndo(markCriterion.On(d.ID, strconv.Itoa(n), "--unmet"))
		}
		return nil
	})
}

func (c *command) showCriteria(cmd *cobra.Command, id string) error {
	d, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetDecision, id))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"id": d.ID, "criteria": d.Criteria})
	}
	if len(d.Criteria) == 0 {
		c.Printf("Decision %s has no criteria for lifting its corrections.\n", d.ID)
	}
	c.printCriteria(&d)
	return nil
}

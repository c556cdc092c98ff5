package prepare

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/plan"
)

var (
	waiveFinding   = words.NewVerb("waiver.create", "plan", "waive")
	withdrawWaiver = words.NewVerb("waiver.withdraw", "plan", "unwaive")
)

func (c *command) planWaiveCmd() *cobra.Command {
	var reason, until string
	cmd := &cobra.Command{
		Use: "waive RULE SUBJECT --until DATE --reason TEXT", Short: "Accept a finding of the plan check for up to 90 days",
		Long: `Keep a finding of "andon plan check" from blocking for up to 90 days. Copy RULE and SUBJECT from the
finding's Rule line. When the waiver ends, the finding blocks again.

A waiver needs the same approvals as applying a plan, and is recorded in the audit log. You cannot
waive a finding about yourself.

You can waive a finding for a plan that you have not applied yet. If the active plan has no such
finding, Andon asks for confirmation in a terminal, and prints a warning otherwise.`,
		Example: `  andon plan waive ANDON-PLAN-801 contact/desk --until 2027-01-31 --reason "new address next week"`,
		Args:    term.Exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.waiveFinding(cmd, args[0], args[1], until, reason)
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason why the finding is acceptable for now")
	cmd.Flags().StringVar(&until, "until", "", "when the waiver ends, as a last day in UTC (2027-01-31), a time (2027-01-31T12:00:00Z) or a duration (30d) (required)")
	return cmd
}

func (c *command) waiveFinding(cmd *cobra.Command, rule, subject, until, reason string) error {
	if err := c.Need(&reason, "--reason", "new address next week"); err != nil {
		return err
	}
	end, err := endOf(until, c.Now())
	if err != nil {
		return err
	}
	if c.Interactive && c.Output != "json" && c.lacksFinding(cmd.Context(), rule, subject) &&
		!c.Confirm("The active plan has no finding "+rule+" for "+subject+". Waive it anyway, for a plan that you will apply later?") {
		c.Printf("Canceled. The finding was not waived.\n")
		return term.Exits(term.ExitFailed, "not confirmed")
	}
	waiver := api.NewWaiver{Rule: rule, Subject: subject, Reason: reason, Until: end.Truncate(time.Second)}
	return term.Run(c.Command, cmd, ops.Send(ops.WaiveFinding, waiver), c.printNewWaiver)
}

func (c *command) printNewWaiver(w *api.Waiver) error {
	c.Printf("Created waiver %s. Finding %s for %s does not block the plan check until %s.\n", w.ID, w.Rule, w.Subject, w.Until.UTC().Format("2006-01-02 15:04 UTC"))
	for _, x := range w.Warnings {
		c.PrintWarning("%s", term.Prose(x.Detail))
	}
	c.PrintUndo(withdrawWaiver.On(w.ID))
	return nil
}

// lacksFinding reports whether no plan is in force, or a rule was checked and found nothing about a
// subject. It returns false if that cannot be found out.
func (c *command) lacksFinding(ctx context.Context, rule, subject string) bool {
	r, err := c.checked(ctx, nil, false)
	if p := new(term.Problem); errors.As(err, &p) {
		return p.Code == "no_plan"
	}
	return err == nil && !slices.ContainsFunc(r.NotMade, func(n plan.NotMade) bool { return n.Rule == rule }) &&
		!slices.ContainsFunc(r.Findings, func(f plan.Finding) bool { return f.Rule == rule && f.Subject == subject })
}

// endOf parses a day, and returns its end in UTC, or a time.
func endOf(s string, now time.Time) (time.Time, error) {
	if s == "" {
		return time.Time{}, term.Usagef("Add a date or a duration, such as --until 30d.", "The --until flag is required, because every waiver needs an end date.")
	}
	if day, err := time.Parse("2006-01-02", s); err == nil {
		return day.AddDate(0, 0, 1), nil
	}
	return term.Future("--until", s, now)
}

func (c *command) planUnwaiveCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "unwaive ID", Short: "Withdraw a waiver, so that its finding counts again", Args: term.Exactly(1),
		Example: `  andon plan unwaive w-1 --reason "the address works again"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Send(ops.WithdrawWaiver, api.Lift{Reason: reason}, args[0])
			return term.Run(c.Command, cmd, request, func(w *api.Waiver) error {
				c.Printf("Withdrew waiver %s. Finding %s for %s counts in the plan check again.\n", w.ID, w.Rule, w.Subject)
				return nil
			})
		},
	}
	term.AddReason(cmd, &reason)
	term.SetKind(cmd, kinds.Waiver)
	return cmd
}

func (c *command) planWaiversCmd() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "waivers", Short: "List the waived findings of the plan check", Args: cobra.NoArgs,
		Example: "  andon plan waivers\n  andon plan waivers --all",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listWaivers(cmd, all) },
	}
	cmd.Flags().BoolVar(&all, "all", false, "include expired and withdrawn waivers")
	return cmd
}

func (c *command) listWaivers(cmd *cobra.Command, all bool) error {
	request := ops.Call(ops.ListWaivers).With("limit", "500")
	if !all {
		request = request.With("state", "active")
	}
	return term.List(c.Command, cmd, request, term.Listing[api.WaiverList, api.Waiver]{
		Items: func(list *api.WaiverList) *[]api.Waiver { return &list.Waivers },
		Empty: term.Textf("No findings of the plan check are waived."),
		Head:  []string{"ID", "STATE", "RULE", "SUBJECT", "BY", "UNTIL", "REASON"},
		Row:   c.formatWaiverRow,
	})
}

func (c *command) formatWaiverRow(w *api.Waiver) []string {
	return []string{w.ID, w.State, w.Rule, c.Cut(w.Subject, 28), c.Cut(w.ByName, 12), words.Until(w.Until, c.Now()), c.Cut(w.Reason, 26)}
}

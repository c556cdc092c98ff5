package prepare

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/plan"
)

func (c *command) planWaiveCmd() *cobra.Command {
	var reason, until string
	cmd := &cobra.Command{
		Use: "waive RULE SUBJECT --until DATE --reason TEXT", Short: "Accept a readiness finding for a limited time, at most 90 days",
		Long: `Accept a finding of andon plan check for a limited time. The authority rules for the
act "plan" apply, and the waiver is recorded in the ledger. When it ends, the finding
blocks again. You cannot waive a finding about yourself. andon plan check shows the rule
and the subject of each finding.

If the plan in force has no such finding, it asks first at a terminal, and warns otherwise:
the waiver may be for a plan that is not applied yet.`,
		Example: `  andon plan waive ANDON-PLAN-801 contact/desk --until 2027-01-31 --reason "the new address answers next week"`,
		Args:    term.Exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "why it is acceptable until then"); err != nil {
				return err
			}
			end, err := endOf(until, c.Now())
			if err != nil {
				return err
			}
			if c.Interactive && c.Output != "json" && c.lacksFinding(cmd.Context(), args[0], args[1]) &&
				!c.Confirm("there is no finding "+args[0]+" for "+args[1]+" (andon plan check). Waive it anyway, for a plan that is not in force yet?") {
				c.Printf("nothing was done\n")
				return term.Exits(term.ExitFailed, "not confirmed")
			}
			body := map[string]any{"rule": args[0], "subject": args[1], "reason": reason, "until": end.Format(time.RFC3339)}
			return term.Send(c.Command, cmd, http.MethodPost, "/readiness/waivers", body, func(w *api.Waiver) error {
				c.Printf("%s  %s for %s does not block until %s\n", w.ID, w.Rule, w.Subject, w.Until.UTC().Format("2006-01-02 15:04 UTC"))
				for _, x := range w.Warnings {
					c.Printf("warning: %s: %s\n", x.Field, x.Detail)
				}
				c.Printf("undo: andon plan unwaive %s\n", w.ID)
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	cmd.Flags().StringVar(&until, "until", "", "last day, such as 2027-01-31 (UTC), or a time, such as 2027-01-31T12:00:00Z (required)")
	return cmd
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
		return time.Time{}, term.Usagef("--until 2027-01-31", "--until is required: when the waiver ends")
	}
	if day, err := time.Parse("2006-01-02", s); err == nil {
		return day.AddDate(0, 0, 1), nil
	}
	return term.Future("--until", s, now)
}

func (c *command) planUnwaiveCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "unwaive ID", Short: "End a waiver: the finding counts again at once", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, "/readiness/waivers/"+url.PathEscape(args[0])+"/withdraw", map[string]string{"reason": reason}, func(w *api.Waiver) error {
				c.Printf("%s  withdrawn; %s for %s counts again\n", w.ID, w.Rule, w.Subject)
				return nil
			})
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) planWaiversCmd() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "waivers", Short: "List the waived findings", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			path := "/readiness/waivers?limit=500"
			if !all {
				path += "&state=active"
			}
			return term.List(c.Command, cmd, path, "waivers", "no finding is waived", []string{"ID", "STATE", "RULE", "SUBJECT", "BY", "UNTIL", "REASON"}, func(w *api.Waiver) []string {
				return []string{w.ID, w.State, w.Rule, c.Cut(w.Subject, 28), c.Cut(w.ByName, 12), term.Until(w.Until, c.Now()), c.Cut(w.Reason, 26)}
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "include waivers that have ended")
	return cmd
}

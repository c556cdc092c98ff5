package respond

import (
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

func (c *command) reportsCmd() *cobra.Command {
	cmd := term.Group("reports", "Reports of users and researchers, from the public form", c.reportListCmd(), c.reportShowCmd(), c.reportEraseCmd())
	cmd.Long = "Reports that users and researchers have sent through the public form (control.reports.listen).\nEach is part of a triage case, and its reporter's status follows that case."
	return cmd
}

func (c *command) reportListCmd() *cobra.Command {
	q := map[string]*string{}
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List reports, newest first", Args: cobra.NoArgs,
		Example: "  andon signals reports list --status received",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/reports?"+encoded(q), "reports", "no reports", []string{"ID", "RECEIVED", "STATUS", "KIND", "TOPIC", "MODEL", "CASE"}, func(v *api.Report) []string {
				return []string{v.ID, term.Until(v.ReceivedAt, c.Now()), v.Status, v.Kind, v.Topic, term.Dash(v.Model), v.Case}
			})
		},
	}
	filters(cmd, q, "case", "after", "limit")
	q["status"] = cmd.Flags().String("status", "", "only in this status: received, in_review or closed")
	return cmd
}

func (c *command) reportShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a report with its text and contact", Args: term.Exactly(1),
		Example: "  andon signals reports show rp-482019375561",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/reports/"+url.PathEscape(args[0]), func(v *api.Report) error {
				c.Printf("%s  %s  %s report about %s\nreceived %s (%s); case %s\n", v.ID, v.Status, v.Kind, v.Topic, v.ReceivedAt.Format(time.RFC3339), term.Until(v.ReceivedAt, c.Now()), v.Case)
				// Each line of the reporter is marked, so that none can pass for a line of Andon.
				var lines []string
				for _, f := range [][2]string{{"model", v.ModelNamed}, {"request", v.Request}, {"contact", v.Contact}} {
					if f[1] != "" {
						lines = append(lines, f[0]+": "+f[1])
					}
				}
				if v.Text != "" {
					lines = append(lines, strings.Split(v.Text, "\n")...)
				}
				if len(lines) > 0 {
					c.Printf("the reporter wrote (not verified):\n")
				}
				for _, line := range lines {
					c.Printf("  | %s\n", term.Tidy(line))
				}
				if len(v.Erased) > 0 {
					c.Printf("erased: %s\n", strings.Join(v.Erased, ", "))
				}
				c.Printf("its case: andon cases show %s\n", v.Case)
				return nil
			})
		},
	}
}

func (c *command) reportEraseCmd() *cobra.Command {
	var reason string
	var onlyContact bool
	cmd := &cobra.Command{
		Use: "erase ID --reason TEXT", Short: "Erase the text and the contact of a report permanently", Args: term.Exactly(1),
		Long:    "Erase the text and the contact of a report, each as andon ledger erase does. Its topic, case and\nstatus stay. This cannot be undone.",
		Example: `  andon signals reports erase rp-482019375561 --reason "asked for by the reporter"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "asked for by the reporter"); err != nil {
				return err
			}
			return term.EraseSubmitted(cmd.Context(), c.Command, "/reports", args[0], reason, onlyContact)
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	cmd.Flags().BoolVar(&onlyContact, "only-contact", false, "keep the text")
	return cmd
}

package respond

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) reportsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Report, "reports", "Read reports that users and researchers sent through the public form", c.reportListCmd(), c.reportShowCmd(), c.reportEraseCmd())
	cmd.Long = "Read the reports that users and researchers sent through the public form, which is served at\ncontrol.reports.listen. Each report belongs to a case, and the reporter sees a status that follows\nthat case."
	return cmd
}

func (c *command) reportListCmd() *cobra.Command {
	q := queryFlags{}
	cmd := &cobra.Command{
		Use: "list", Short: "List reports, newest first", Args: cobra.NoArgs,
		Example: "  andon signals reports list --status received",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listReports(cmd, q.values()) },
	}
	q.add(cmd, "case", "after", "limit")
	q["status"] = cmd.Flags().String("status", "", "show only reports with this status: received, in_review or closed")
	return cmd
}

func (c *command) listReports(cmd *cobra.Command, query url.Values) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListReports).WithQuery(query), term.Listing[api.ReportList, api.Report]{
		Items: func(list *api.ReportList) *[]api.Report { return &list.Reports },
		Empty: term.Textf("No reports found."),
		Head:  []string{"ID", "RECEIVED", "STATUS", "KIND", "TOPIC", "MODEL", "CASE"},
		Row: func(v *api.Report) []string {
			return []string{v.ID, words.Until(v.ReceivedAt, c.Now()), v.Status, v.Kind, v.Topic, term.Dash(v.Model), v.Case}
		},
	})
}

func (c *command) reportShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a report with its text and the reporter's contact details", Args: term.Exactly(1),
		Example: "  andon signals reports show rp-482019375561",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetReport, args[0]), c.printReport)
		},
	}
}

func (c *command) printReport(v *api.Report) error {
	c.Printf("%s  %s report about %s\n", v.ID, words.Capital(v.Kind), v.Topic)
	term.Row(c.Command, "Status", v.Status)
	term.Row(c.Command, "Received", v.ReceivedAt.UTC().Format(time.RFC3339)+" ("+words.Until(v.ReceivedAt, c.Now())+")")
	term.Row(c.Command, "Case", v.Case)
	c.printReportText(v)
	c.PrintNext(words.ShowCase.On(v.Case))
	return nil
}

// printReportText prints what a reporter wrote. Each line is marked, so that none can pass for a line of Andon.
func (c *command) printReportText(v *api.Report) {
	var lines []string
	for _, f := range [][2]string{{"Model", v.ModelNamed}, {"Request", v.Request}, {"Contact", v.Contact}} {
		if f[1] != "" {
			lines = append(lines, f[0]+": "+f[1])
		}
	}
	if v.Text != "" {
		lines = append(lines, strings.Split(v.Text, "\n")...)
	}
	if len(lines) > 0 {
		c.Printf("Report %s says (not verified):\n", v.ID)
	}
	for _, line := range lines {
		c.Printf("  | %s\n", term.Tidy(line))
	}
	if len(v.Erased) > 0 {
		c.Printf("Report %s has had its %s erased.\n", v.ID, strings.Join(v.Erased, " and "))
	}
}

// printCaseReports prints the newest public reports of a case that the operator may read, without contact details.
// It reports whether one of them names a request.
func (c *command) printCaseReports(cmd *cobra.Command, k *api.TriageCase) (namesRequest bool) {
	fromForm := func(s api.Signal) bool { return strings.HasPrefix(s.Type, "report.") }
	if !slices.ContainsFunc(k.Signals, fromForm) {
		return false
	}
	list, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.ListReports).With("limit", "3").With("case", k.ID))
	if err != nil {
		return false
	}
	for _, listed := range list.Reports {
		v, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetReport, listed.ID))
		if err != nil {
			c.PrintWarning("Cannot read report %s: %v", listed.ID, err)
			continue
		}
		v.Contact = ""
		c.printReportText(&v)
		namesRequest = namesRequest || api.IsRequestID(v.Request)
	}
	if list.Total > len(list.Reports) {
		c.PrintHint("To list all %d reports in this case: %s", list.Total, listReports.With("--case", k.ID))
	}
	return namesRequest
}

func (c *command) reportEraseCmd() *cobra.Command {
	var reason string
	var onlyContact bool
	cmd := &cobra.Command{
		Use: "erase ID --reason TEXT", Short: "Permanently erase a report's text and contact details", Args: term.Exactly(1),
		Long:    "Erase the text and contact details of a report, for example when the reporter asks you to. The\nreport's topic, case and status are kept. You cannot undo this.",
		Example: `  andon signals reports erase rp-482019375561 --reason "asked for by the reporter"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "asked for by the reporter"); err != nil {
				return err
			}
			return term.EraseSubmitted(cmd.Context(), c.Command, ops.Call(ops.GetReport, args[0]), reason, onlyContact)
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for erasing the report, for the audit log")
	cmd.Flags().BoolVar(&onlyContact, "only-contact", false, "erase only the contact details, and keep the text")
	return cmd
}

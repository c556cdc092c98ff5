package prepare

import (
	"io"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

func (c *command) planReportCmd() *cobra.Command {
	var since, format, file string
	var public bool
	cmd := &cobra.Command{
		Use: "report", Short: "Write the readiness report for an auditor", Args: cobra.NoArgs,
		Long: `Write a report on how you would contain a model, with the measured results of drills, probes,
actuators and real incidents. Each figure cites its entries in the audit log. The report describes
evidence, and makes no claim of legal compliance.`,
		Example: "  andon plan report -f readiness.html\n  andon plan report --public --since 365d",
		RunE: func(cmd *cobra.Command, _ []string) error {
			from, err := term.Past("--since", since, c.Now())
			if err != nil {
				return err
			}
			format, err := c.ChooseFormat(format, file, "markdown", "html", "json")
			if err != nil {
				return err
			}
			query := url.Values{"since": {from.Format(time.RFC3339)}, "format": {format}}
			if public {
				query.Set("public", "true")
			}
			return c.Save(file, func(w io.Writer) error { return c.CopyPath(cmd.Context(), "/plan/report?"+query.Encode(), w) })
		},
	}
	cmd.Flags().BoolVar(&public, "public", false, "write a summary without names, contacts, thresholds or patterns")
	cmd.Flags().StringVar(&since, "since", "90d", "start of the measured period, as a duration or a `time`")
	cmd.Flags().StringVar(&format, "format", "", "markdown, html or json (default: from the file extension, or markdown)")
	cmd.Flags().StringVarP(&file, "file", "f", "", "new `file` to write (default: stdout)")
	return cmd
}

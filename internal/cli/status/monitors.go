package status

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *command) monitorsCmd() *cobra.Command {
	return term.Noun(nil, "monitors", "Inspect classifiers that score sampled requests in the background", &cobra.Command{
		Use: "list", Short: "List monitors with their flagged texts and precision", Args: cobra.NoArgs,
		Long: `See what your monitors have flagged. A monitor is a classifier that scores a sample of prompts and
responses in the background, without delaying or changing them. PRECISION is how often its closed
cases turned out to be real problems.

Each gateway queues up to 1,024 texts or 32 MiB per monitor, and drops the rest. For a text above
64 KiB, only the first 16 KiB and the last 48 KiB are scored, but built-in detectors read whole
prompts. Counts reset when a gateway restarts.`,
		Example: "  andon signals monitors list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListMonitors), c.printMonitors)
		},
	}, &cobra.Command{
		Use: "show NAME", Short: "Show a monitor's results per gateway and how to make it a filter", Args: cobra.ExactArgs(1),
		Example: "  andon signals monitors show guard",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetMonitor, args[0]), c.printMonitor)
		},
	})
}

func (c *command) printMonitors(l *api.MonitorList) error {
	if len(l.Monitors) == 0 {
		c.Printf("No connected gateway runs a monitor. To score 10%% of requests in the background, add monitor: {share: 0.1} to a detector in gateway.detectors.\n")
		return nil
	}
	rows := [][]string{append(monitorHead("MONITOR"), "PRECISION", "FILTER")}
	for _, m := range l.Monitors {
		rows = append(rows, append(monitorRow(m.Name, &m.Monitor), precision(&m), term.Dash(strings.Join(m.Filters, " "))))
	}
	term.Table(c.Stdout, rows)
	c.PrintNext(words.ShowMonitor.On(l.Monitors[0].Name))
	return nil
}

func (c *command) printMonitor(m *api.Monitor) error {
	rows := [][]string{append(monitorHead("GATEWAY"), "QUEUED", "ERROR")}
	for _, p := range m.Gateways {
		rows = append(rows, append(monitorRow(p.Gateway, &p.Monitor), words.Number(p.Waiting), p.Error))
	}
	term.Table(c.Stdout, rows)
	if len(m.Missing) > 0 {
		c.PrintWarning("This monitor does not run on these gateways: %s.", strings.Join(m.Missing, ", "))
	}
	if m.Dropped > 0 {
		c.PrintWarning("The monitor skipped %s because its queue was full. Lower monitor.share, or add capacity.", words.Plural(m.Dropped, "text"))
	}
	if m.Shortened > 0 {
		c.Printf("The monitor scored only the beginning and the end of %s.\n", words.Plural(m.Shortened, "long text"))
	}
	c.Printf("Precision in closed cases: %s\n", precision(m))
	c.Printf("To see what the monitor flagged, run: %s\n", term.ListSignals.With("--source", m.Source))
	if len(m.Filters) > 0 {
		c.Printf("This monitor's classifier is already used as a content filter in %s.\n", strings.Join(m.Filters, ", "))
		return nil
	}
	if m.Scored == 0 && m.Error != "" {
		c.PrintWarning("The classifier has failed on every text, so a filter would refuse all requests. Fix the error above first.")
		return nil
	}
	c.Printf("To preview this monitor as a content filter, run: %s\nTo apply that filter, run: %s\n", term.Prose(m.Preview), term.Prose(m.Promote))
	return nil
}

func monitorHead(name string) []string {
	return []string{name, "SHARE", "TEXTS", "THRESHOLD", "SCORED", "FLAGGED", "DROPPED", "FAILED"}
}

func monitorRow(name string, m *order.Monitor) []string {
	texts := map[string]string{"input": "prompts", "output": "responses", "both": "prompts, responses"}[m.Direction]
	if len(m.Models) > 0 {
		texts += " of " + strings.Join(m.Models, ", ")
	}
	return []string{name, term.Percent(m.Share), texts, fmt.Sprint(m.Threshold), words.Number(m.Scored), words.Number(m.Flagged), words.Number(m.Dropped), words.Number(m.Failed)}
}

// precision says how many closed cases were right, with a percentage from ten on.
func precision(m *api.Monitor) string {
	return cmp.Or(incident.Rating{Right: m.Right, Judged: m.Judged}.Says(), "no closed cases yet")
}

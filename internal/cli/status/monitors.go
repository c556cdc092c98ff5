package status

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/order"
)

func (c *command) monitorsCmd() *cobra.Command {
	return term.Group("monitors", "Guard models that score a share of the calls in the background", &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the monitors, with what they flagged and how often that was right", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/monitors", func(l *api.MonitorList) error {
				if len(l.Monitors) == 0 {
					c.Printf("no connected gateway runs a monitor; give a detector in gateway.detectors a section monitor: {share: 0.1}\n")
					return nil
				}
				rows := [][]string{append(monitorHead("MONITOR"), "RIGHT", "FILTER")}
				for _, m := range l.Monitors {
					rows = append(rows, append(monitorRow(m.Name, &m.Monitor), precision(&m), term.Dash(strings.Join(m.Filters, " "))))
				}
				term.Table(c.Stdout, rows)
				c.Printf("next: andon signals monitors show %s\n", l.Monitors[0].Name)
				return nil
			})
		},
	}, &cobra.Command{
		Use: "show NAME", Short: "Show a monitor at each gateway, and how to make it a filter", Args: cobra.ExactArgs(1),
		Example: "  andon signals monitors show guard",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/monitors/"+url.PathEscape(args[0]), c.printMonitor)
		},
	})
}

func (c *command) printMonitor(m *api.Monitor) error {
	rows := [][]string{append(monitorHead("GATEWAY"), "WAITING", "")}
	for _, p := range m.Gateways {
		rows = append(rows, append(monitorRow(p.Gateway, &p.Monitor), term.Number(p.Waiting), p.Error))
	}
	term.Table(c.Stdout, rows)
	if len(m.Missing) > 0 {
		c.Printf("it does not run at %s\n", strings.Join(m.Missing, ", "))
	}
	if m.Dropped > 0 {
		c.Printf("warning: the queue was full for %s; lower monitor.share, or give the detector more capacity\n", term.Plural(m.Dropped, "text"))
	}
	if m.Shortened > 0 {
		c.Printf("of %s only the beginning and the end were scored\n", term.Plural(m.Shortened, "long text"))
	}
	c.Printf("closed cases that were right: %s\nits findings: andon signals list --source %s\n", precision(m), m.Source)
	if len(m.Filters) > 0 {
		c.Printf("it is a filter in %s\n", strings.Join(m.Filters, ", "))
		return nil
	}
	c.Printf("what it would do as a filter: %s\nto make it one: %s\n", m.Preview, m.Promote)
	return nil
}

func monitorHead(name string) []string {
	return []string{name, "SHARE", "SCORES", "THRESHOLD", "SCORED", "FLAGGED", "DROPPED", "FAILED"}
}

func monitorRow(name string, m *order.Monitor) []string {
	texts := map[string]string{"input": "prompts", "output": "answers", "both": "prompts, answers"}[m.Direction]
	if len(m.Models) > 0 {
		texts += " of " + strings.Join(m.Models, ", ")
	}
	return []string{name, term.Percent(m.Share), texts, fmt.Sprint(m.Threshold), term.Number(m.Scored), term.Number(m.Flagged), term.Number(m.Dropped), term.Number(m.Failed)}
}

// precision says how many closed cases were right, with a percentage from ten on.
func precision(m *api.Monitor) string {
	return cmp.Or(incident.Rating{Right: m.Right, Judged: m.Judged}.Says(), "none closed yet")
}

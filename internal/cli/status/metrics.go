package status

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var metricNames = []string{"detect", "triage", "decide", "effect", "verify", "restore", "exposure"}

// metricsOptions are the flags of andon incidents metrics.
type metricsOptions struct {
	since     string
	exercises bool
}

func (c *command) metricsCmd() *cobra.Command {
	var o metricsOptions
	cmd := &cobra.Command{
		Use: "metrics [NAME]", Short: "Show how fast and how well incidents were handled", Args: cobra.ArbitraryArgs, ValidArgs: metricNames,
		Long: `Measure how quickly your team responds to incidents, and how many restrictions were unjustified.
Give the NAME of a metric to see its full definition and its ten largest values.

NAME is one of:
  detect    from the start of an incident until an operator assesses it
  triage    from the opening of a case until an operator assesses, closes or acts on it
  decide    from detection until the command for the first restriction
  effect    from a command until the last connected gateway enforces the restriction
  verify    from a command until the correction's verdict is verified
  restore   from the start of an incident's first restriction until its last one ends
  exposure  matching requests served between the first signal and the containment

The figures come from the audit log and cover the incidents that you may see, except those closed
as tests. Pending and unknown values do not count toward the percentiles. Set the thresholds under
control.thresholds in the configuration.`,
		Example: "  andon incidents metrics --since 30d\n  andon incidents metrics triage\n  andon incidents metrics --exercises",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.showMetrics(cmd, args, o) },
	}
	cmd.Flags().StringVar(&o.since, "since", "", "include only what began after this time, such as 30d or 2026-11-01 (default: all)")
	cmd.Flags().BoolVar(&o.exercises, "exercises", false, "show exercises instead of real incidents; JSON always has both")
	return cmd
}

func (c *command) showMetrics(cmd *cobra.Command, args []string, o metricsOptions) error {
	if len(args) > 0 && slices.Contains([]string{"ls", "list", "show"}, args[0]) {
		args = args[1:]
	}
	name := strings.Join(args, " ")
	if len(args) > 0 && !slices.Contains(metricNames, name) {
		return term.Usagef(showMetrics.With("triage"), "%q is not an incident response metric. Choose from %s.", name, strings.Join(metricNames, ", "))
	}
	request := ops.Call(ops.GetResponseMetrics)
	if o.since != "" {
		start, err := term.Past("--since", o.since, c.Now())
		if err != nil {
			return err
		}
		request = request.With("since", start.Format(time.RFC3339))
	}
	return term.Run(c.Command, cmd, request, func(v *api.Metrics) error {
		c.printResponseMetrics(v, name, o)
		return nil
	})
}

// printResponseMetrics prints the metric with a name, or all metrics if there is none with that name.
func (c *command) printResponseMetrics(v *api.Metrics, name string, o metricsOptions) {
	set := &v.Real
	subject := "real incidents"
	nextArgs := []string{"detect"}
	if o.exercises {
		set = &v.Exercises
		subject = "exercises"
		nextArgs = append(nextArgs, "--exercises")
	}
	if !v.Since.IsZero() {
		subject += " since " + v.Since.Format(time.RFC3339)
		nextArgs = append(nextArgs, "--since", o.since)
	}
	c.Printf("Response metrics for %s\n", subject)
	for _, d := range set.Distributions {
		if d.Name == name {
			c.printMetric(&d)
			return
		}
	}
	c.printMetrics(set)
	c.PrintNext(showMetrics.With(nextArgs...))
}

// inUnit formats a value of a distribution.
func inUnit(d *api.Distribution, v *float64) string {
	switch {
	case v == nil:
		return "-"
	case d.Unit == "seconds":
		return inSeconds(*v)
	}
	return words.Number(int64(*v))
}

func inSeconds(s float64) string {
	if s == 0 {
		return "0 s"
	}
	return words.Span(time.Duration(min(s, 1e9) * float64(time.Second)))
}

const ownThreshold = "For detect, the OVER column uses the threat's detect_within from the plan, if set, instead of THRESHOLD."

var metricHead = []string{"METRIC", "PER", "COUNT", "P50", "P90", "P99", "MAX", "THRESHOLD", "OVER", "PENDING", "UNKNOWN"}

func metricRow(d *api.Distribution) []string {
	pending := strconv.Itoa(d.Pending)
	if d.Overdue > 0 {
		pending += fmt.Sprintf(" (%d overdue)", d.Overdue)
	}
	return []string{d.Name, d.Per, strconv.Itoa(d.Count), inUnit(d, d.P50), inUnit(d, d.P90), inUnit(d, d.P99), inUnit(d, d.Max),
		inUnit(d, &d.Threshold), strconv.Itoa(d.Over), pending, strconv.Itoa(d.Unknown)}
}

func (c *command) printMetrics(set *api.MetricSet) {
	rows := [][]string{metricHead}
	for i := range set.Distributions {
		rows = append(rows, metricRow(&set.Distributions[i]))
	}
	term.Table(c.Stdout, rows)
	c.Printf("The verify time ends when a correction's verdict is verified. Exposure is a number of requests.\n")
	c.Printf("%s\n", ownThreshold)
	w := &set.Wrong
	c.Printf("Unjustified restrictions: %d of %d assessed", w.Wrong, w.Judged)
	if w.Share != nil && *w.Share > w.Threshold {
		c.Printf(", above the threshold of %.0f%%", 100*w.Threshold)
	}
	c.Printf(" (%d not assessed)\n", w.All-w.Judged)
	if w.Wrong > 0 {
		c.Printf("  The latest were %s. Unjustified restrictions were active for %s in total, and triggers applied %d of them.\n", strings.Join(w.Latest, ", "), inSeconds(w.Seconds), w.Automatic)
	}
}

func (c *command) printMetric(d *api.Distribution) {
	c.Wrapped(d.Name+": ", "  ", d.Says)
	term.Table(c.Stdout, [][]string{metricHead, metricRow(d)})
	if d.Name == "detect" {
		c.Printf("%s\n", ownThreshold)
	}
	if len(d.Worst) == 0 {
		return
	}
	rows := [][]string{{"ID", "VALUE", "THRESHOLD", "NOTE"}}
	for _, x := range d.Worst {
		if x.Pending {
			x.Note = "pending"
		}
		rows = append(rows, []string{x.ID, inUnit(d, &x.Value), inUnit(d, &x.Threshold), term.Dash(x.Note)})
	}
	c.Printf("\nLargest values\n")
	term.Table(c.Stdout, rows, term.StatusColumn("NOTE"))
}

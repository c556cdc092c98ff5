package status

import (
	"cmp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// customerUsageCmd returns andon callers usage.
func (c *command) customerUsageCmd() *cobra.Command {
	var model, org, since, until string
	cmd := &cobra.Command{
		Use: "usage", Short: "List all organizations that used a model", Args: term.Exactly(0),
		Long: `List all organizations that used a model, also through gateways that have left.
Totals are kept by hour for two days and by day after that, so the period can be longer than you ask for.`,
		Example: "  andon callers usage --model sim-large --since 30d\n  andon callers usage --model sim-large --org acme",
	}
	cmd.Flags().StringVar(&model, "model", "", "only requests for this model")
	cmd.Flags().StringVar(&org, "org", "", "list the API keys of this organization")
	cmd.Flags().StringVar(&since, "since", "", "start of the period, such as 7d (default: 30 days before its end)")
	cmd.Flags().StringVar(&until, "until", "", "end of the period, such as 1h (default: now)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		request := ops.Call(ops.GetCustomerUsage).With("model", model).With("org", org)
		asked := map[string]time.Time{}
		for _, flag := range []struct{ name, text string }{{"since", since}, {"until", until}} {
			if flag.text == "" {
				continue
			}
			at, err := term.Past("--"+flag.name, flag.text, c.Now())
			if err != nil {
				return err
			}
			asked[flag.name] = at
			request = request.With(flag.name, at.UTC().Format(time.RFC3339Nano))
		}
		return term.Run(c.Command, cmd, request, func(v *api.CustomerUsage) error {
			return c.printCustomerUsage(v, asked["since"], asked["until"])
		})
	}
	return cmd
}

// formatUsageTime returns a time to the second, because many requests fit into a minute.
func formatUsageTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// describeCountedPeriod says which period was counted, and how it differs from the requested one. since and until are
// zero if the operator left them out.
func describeCountedPeriod(v *api.CustomerUsage, since, until time.Time) string {
	text := "The period is from " + formatUsageTime(v.Since) + " to " + formatUsageTime(v.Until) + "."
	var excess []string
	if v.Since.Before(since) {
		excess = append(excess, "starts "+words.Span(since.Sub(v.Since))+" earlier")
	}
	if !until.IsZero() && v.Until.After(until) {
		excess = append(excess, "ends "+words.Span(v.Until.Sub(until))+" later")
	}
	if len(excess) == 0 {
		return text
	}
	return text + "\nThat period " + strings.Join(excess, " and ") + " than you asked for, because totals are kept by hour or by day."
}

// printCustomerUsage prints every customer, and then the period and its gaps.
func (c *command) printCustomerUsage(v *api.CustomerUsage, since, until time.Time) error {
	rows := [][]string{{"ORG", "API KEYS", "REQUESTS", "SERVED", "VERSIONS"}}
	for _, t := range v.Customers {
		keys := cmp.Or(t.Key, words.Number(int64(t.Keys)))
		rows = append(rows, []string{cmp.Or(t.Org, "(unknown)"), keys, words.Number(t.Requests), words.Number(t.Served), cmp.Or(strings.Join(t.Versions, ", "), "-")})
	}
	if len(v.Customers) == 0 {
		c.Printf("No requests were counted.\n")
	} else {
		term.Table(c.Stdout, rows)
	}
	c.Printf("%s\n", describeCountedPeriod(v, since, until))
	if !v.CompleteSince.IsZero() {
		c.Printf("The totals are complete only since %s.\n", formatUsageTime(v.CompleteSince))
	}
	for i, gap := range v.Missing { // Unlike a search, the table keeps what these gateways reported earlier.
		if i == mostMissing {
			c.PrintWarning("The totals have %s. To list them, add -o json.", words.Plural(int64(len(v.Missing)-i), "other gap"))
			break
		}
		when := ""
		if !gap.Until.IsZero() {
			when = " before " + gap.Until.UTC().Format(time.RFC3339)
		}
		c.PrintWarning("The totals may omit some requests from gateway %s%s, because %s.", gap.Gateway, when, term.Prose(gap.Why))
	}
	return nil
}

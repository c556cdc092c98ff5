package status

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/spend/reportfile"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// customerUsageCmd returns andon callers usage.
func (c *command) customerUsageCmd() *cobra.Command {
	var model, org, since, until, month, by, file string
	cmd := &cobra.Command{
		Use: "usage", Short: "List requests, tokens and spend by organization, API key or model", Args: term.Exactly(0),
		Long: `List requests, tokens and spend, the most expensive row first. This includes gateways that have left.
Totals are kept by hour for two days and by day after that, so the period can be longer than you ask for.`,
		Example: `  andon callers usage --month 2027-01 --by org,model --csv january.csv
  andon callers usage --model sim-large --since 30d
  andon callers usage --org acme`,
	}
	cmd.Flags().StringVar(&model, "model", "", "only requests for this model")
	cmd.Flags().StringVar(&org, "org", "", "list the API keys of this organization")
	cmd.Flags().StringVar(&since, "since", "", "start of the period, such as 7d (default: 30 days before its end)")
	cmd.Flags().StringVar(&until, "until", "", "end of the period, such as 1h (default: now)")
	cmd.Flags().StringVar(&month, "month", "", "a calendar month in UTC, such as 2027-01, instead of --since and --until")
	cmd.Flags().StringVar(&by, "by", "", "group by org, key or model, or by several, such as org,model (default: org)")
	cmd.Flags().StringVar(&file, "csv", "", "write the rows to this `FILE` for a spreadsheet, or with - to standard output")
	term.MustNotBeEmpty(cmd, "month", "by", "csv")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		request := ops.Call(ops.GetCustomerUsage).With("model", model).With("org", org).With("month", month).With("by", by)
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
		if file != "" {
			return c.saveCustomerUsage(cmd.Context(), request, file)
		}
		return term.Run(c.Command, cmd, request, func(v *api.CustomerUsage) error {
			c.printCustomerRows(v, by == "model")
			c.Printf("%s\n", describeCountedPeriod(v, asked["since"], asked["until"]))
			c.printUsageGaps(v)
			return nil
		})
	}
	return cmd
}

// saveCustomerUsage writes a report as CSV.
func (c *command) saveCustomerUsage(ctx context.Context, request ops.Request[api.CustomerUsage], file string) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	v, err := term.Do(ctx, cl, request)
	if err != nil {
		return err
	}
	data := reportfile.Encode(v.Customers)
	if file == "-" {
		_, err = c.Stdout.Write(data)
		return err
	}
	if err := os.WriteFile(file, data, 0o600); err != nil {
		return fmt.Errorf("cannot write the report: %w", err)
	}
	if c.Output == "json" {
		return c.JSON(v)
	}
	c.Printf("Wrote %s to %s%s.\n", words.Plural(int64(len(v.Customers)), "row"), file, describeTotalSpend(&v.Total))
	c.Printf("%s\n", describeCountedPeriod(&v, time.Time{}, time.Time{}))
	c.printUsageGaps(&v)
	return nil
}

// describeTotalSpend returns the end of a sentence about a report, or "" if its cost is unknown.
func describeTotalSpend(t *api.CustomerTotal) string {
	if t.Cost == nil {
		return ""
	}
	return ", with a spend of " + describeSpend(t)
}

// describeSpend returns the cost of a row, and says if that lacks some requests.
func describeSpend(t *api.CustomerTotal) string {
	switch {
	case t.Cost == nil:
		return "unknown"
	case t.Unpriced > 0:
		return "at least " + words.Cost(*t.Cost)
	}
	return words.Cost(*t.Cost)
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

// printCustomerRows prints every row of a report, and their sum.
func (c *command) printCustomerRows(v *api.CustomerUsage, isOnlyByModel bool) {
	if len(v.Customers) == 0 {
		c.Printf("No requests were counted.\n")
		return
	}
	rows := [][]string{{"ORG", "API KEYS", "MODEL", "REQUESTS", "SERVED", "INPUT", "OUTPUT", "SPEND", "VERSIONS"}}
	for i := range v.Customers {
		t := &v.Customers[i]
		rows = append(rows, []string{
			cmp.Or(t.Org, "(unknown)"), cmp.Or(t.Key, words.Number(int64(t.Keys))), term.Dash(t.Model), words.Number(t.Requests), words.Number(t.Served),
			words.Number(t.InputTokens), words.Number(t.OutputTokens), describeSpend(t), cmp.Or(strings.Join(t.Versions, ", "), "-"),
		})
	}
	if !slices.ContainsFunc(v.Customers, func(t api.CustomerTotal) bool { return t.Model != "" }) {
		dropColumns(rows, "MODEL")
	}
	if isOnlyByModel {
		dropColumns(rows, "ORG")
	}
	term.Table(c.Stdout, rows)
	if len(v.Customers) > 1 {
		c.Printf("Total: %s%s.\n", words.Plural(v.Total.Requests, "request"), describeTotalSpend(&v.Total))
	}
}

// printUsageGaps says what a report lacks, or has only estimated.
func (c *command) printUsageGaps(v *api.CustomerUsage) {
	if text := v.Total.DescribeCosts(); text != "" {
		c.Printf("%s\n", text)
	}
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
}

package status

import (
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// reportCmd returns the command andon gateways report.
func (c *command) reportCmd() *cobra.Command {
	since := "24h"
	cmd := &cobra.Command{
		Use: "report NAME", Short: "Summarize a gateway's trial in observe mode", Args: term.Exactly(1),
		Long: `Summarize the requests that a gateway has recorded, to see whether it is ready to enforce corrections.

The report shows how many requests had a known organization and user, how much latency Andon added,
and how many requests each correction would have affected, including corrections that were lifted.
It also lists the models and routes that Andon does not know. In observe mode, their requests go to
the passthrough upstream. In enforce mode, they are refused.`,
		Example: "  andon gateways report gw-1\n  andon gateways report gw-1 --since 7d -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			start, err := term.Past("--since", since, c.Now())
			if err != nil {
				return err
			}
			request := ops.Call(ops.GetPointReport, args[0]).With("since", start.UTC().Format(time.RFC3339Nano))
			return term.Run(c.Command, cmd, request, func(r *api.GatewayReport) error {
				c.printReport(args[0], r)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&since, "since", since, "start of the period, such as 7d or \"yesterday 18:00\"")
	return cmd
}

func (c *command) printReport(gateway string, r *api.GatewayReport) {
	c.Printf("%s is in %s mode, and has recorded %s since %s UTC.\n", gateway, r.Mode, words.Plural(r.Requests, "request"), r.Since.UTC().Format(time.DateTime))
	if r.Requests > 0 {
		describeShare := func(n int64) string {
			return words.Number(n) + " (" + term.Percent(float64(n)/float64(r.Requests)) + ")"
		}
		c.Printf("  Known organization  %s\n", describeShare(r.WithOrg))
		c.Printf("  Known user          %s\n", describeShare(r.WithUser))
		c.Printf("  Unreadable body     %s\n", describeShare(r.Unreadable))
		c.Printf("  Added latency       %.2f ms (median), %.2f ms (99th percentile)\n", r.AddedMS.P50, r.AddedMS.P99)
	}
	corrections := slicesx.Map(r.Corrections, func(x order.CorrectionRequests) order.NamedRequests {
		return order.NamedRequests{Name: x.ID, Requests: x.Requests}
	})
	if len(corrections) == 0 {
		c.Printf("\nNo correction matched a request in observe or shadow mode.\n")
	}
	c.printRequestCounts("These corrections matched requests in observe or shadow mode, and changed nothing.", "CORRECTION", corrections)
	c.printRequestCounts("These models are missing from gateway.models. Add them, or enforce mode will refuse them.", "MODEL", r.UnknownModels)
	c.printRequestCounts("Enforce mode refuses these routes, because Andon does not know them or they need account: pass.", "ROUTE", r.UnknownRoutes)
	c.Printf("\nIf LiteLLM is in front of Andon, remove its second deployment, its fallbacks and its cache before\n" +
		"you enforce, because they can serve a request that Andon refuses. Then run the conformance check.\n")
	c.PrintNext(term.CheckGateway.With("--help"))
}

// printRequestCounts prints a table with its introduction, unless it has no rows.
func (c *command) printRequestCounts(introduction, column string, counts []order.NamedRequests) {
	if len(counts) == 0 {
		return
	}
	rows := [][]string{{column, "REQUESTS"}}
	for _, n := range counts {
		rows = append(rows, []string{term.Tidy(n.Name), words.Number(n.Requests)})
	}
	c.Printf("\n%s\n", introduction)
	term.Table(c.Stdout, rows)
}

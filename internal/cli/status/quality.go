package status

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/rating"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) modelQualityCmd() *cobra.Command {
	var since string
	cmd := &cobra.Command{
		Use: "quality [MODEL]", Short: "Compare versions and deployments by their bad responses", Args: cobra.MaximumNArgs(1),
		Long: `Show how many responses of each version and deployment were declined, malformed, truncated or rated bad.
A dash means that no response could have had the mark, for example because no application sends ratings.`,
		Example: "  andon models quality\n  andon models quality sim-large --since 2h",
		RunE: func(cmd *cobra.Command, args []string) error {
			start, err := term.Past("--since", since, c.Now())
			if err != nil {
				return err
			}
			request := ops.Call(ops.GetQuality).With("model", strings.Join(args, "")).With("since", start.UTC().Format(time.RFC3339))
			return term.Run(c.Command, cmd, request, c.printQuality)
		},
	}
	cmd.Flags().StringVar(&since, "since", "24h", "start of the period, such as 2h or \"yesterday 18:00\"")
	return cmd
}

func (c *command) printQuality(q *api.Quality) error {
	columns := q.ListColumns()
	rows := [][]string{{"MODEL", "VERSION", "RESPONSES"}}
	for _, d := range columns {
		rows[0] = append(rows[0], strings.ToUpper(d.Label))
	}
	for _, r := range q.Rows {
		row := []string{words.Join(" for ", r.Model, r.FallbackFor), term.Dash(c.Cut(r.Version, 60)), words.Number(r.Responses)}
		for _, d := range columns {
			row = append(row, term.Dash(r.Marks[string(d.Mark)].Describe()))
		}
		rows = append(rows, row)
	}
	if len(q.Rows) == 0 {
		c.Printf("Gateways have reported no responses in this period. They report every 10 seconds.\n")
	} else {
		term.Table(c.Stdout, rows)
	}
	for _, caveat := range q.ListCaveats() {
		c.Printf("%s\n", term.Prose(caveat))
	}
	return nil
}

func (c *command) rateCmd() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "rate ID good|bad", Short: "Rate a response as good or bad", Args: term.Exactly(2),
		Long: `Rate a response by its own ID, or by its header andon-request-id. A later rating with the same name
replaces yours. Applications send their users' ratings to /andon/ratings at a gateway.`,
		Example: "  andon requests rate r-d91c2ffc-3d bad\n  andon requests rate chatcmpl-abc123 good --name judge",
		RunE: func(cmd *cobra.Command, args []string) error {
			body := rating.Ratings{Rating: rating.Rating{Request: args[0], Rating: args[1], Name: name}}
			if _, wrong := body.List(); wrong != "" {
				return term.Misusef(cmd, "%s", term.Prose(wrong))
			}
			return term.Run(c.Command, cmd, ops.Send(ops.SendRatings, body), func(*rating.Accepted) error {
				c.Printf("Sent the rating. It counts within seconds, if a gateway has the record of that request.\n")
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "keeps ratings from different sources apart, such as judge (default: user)")
	return cmd
}

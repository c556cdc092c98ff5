package status

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

func (c *command) logCmd() *cobra.Command {
	var by, kind, since, search string
	limit := 50
	cmd := &cobra.Command{
		Use: "log", Short: "Show the audit log of who did what, newest first", Args: term.NoneBelow,
		Example: `  andon ledger log --since 12h
  andon ledger log --by oncall-1 --type correction`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.Operator(cmd.Context(), "--by", by); err != nil {
				return err
			}
			q := term.Query(map[string]string{"actor": by, "type": kind, "q": search, "limit": strconv.Itoa(limit)})
			if since != "" {
				at, err := term.Past("--since", since, c.Now())
				if err != nil {
					return err
				}
				q.Set("since", at.UTC().Format(time.RFC3339))
			}
			return term.Show(c.Command, cmd, "/log?"+q.Encode(), func(l *api.Log) error {
				if len(l.Entries) == 0 {
					c.Printf("No matching entries were found in the audit log.\n")
					return nil
				}
				rows := [][]string{{"ENTRY", "TIME", "ACTOR", "INCIDENT", "EVENT"}}
				for _, e := range l.Entries {
					who, what := e.Name, e.Text
					who = cmp.Or(who, e.Actor)
					what = cmp.Or(what, e.Type+" (you do not have permission to see the details)")
					rows = append(rows, []string{strconv.FormatUint(e.Seq, 10), e.At.In(c.Now().Location()).Format("2006-01-02 15:04:05"), who, term.Dash(strings.Join(e.Incidents, " ")), c.Cut(what, 160)})
				}
				term.Table(c.Stdout, rows)
				if l.Next != "" {
					c.Printf("There are more entries. Use --limit to show up to 500.\n")
				}
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&by, "by", "", "show only actions of the operator with this name or ID")
	f.StringVar(&kind, "type", "", "show only entries of this type, such as correction or correction.lifted")
	f.StringVarP(&search, "search", "q", "", "show only entries that contain these `words`")
	f.StringVar(&since, "since", "", "show only entries since this time, such as 12h or \"yesterday 18:00\"")
	f.IntVar(&limit, "limit", limit, "maximum number of entries to show, up to 500")
	return cmd
}

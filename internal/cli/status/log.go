package status

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/ops"
)

// logOptions are the flags of andon ledger log.
type logOptions struct {
	by, kind, since, search string
	limit                   int
}

func (c *command) logCmd() *cobra.Command {
	var o logOptions
	cmd := &cobra.Command{
		Use: "log", Short: "Show the audit log of who did what, newest first", Args: term.NoneBelow,
		Example: `  andon ledger log --since 12h
  andon ledger log --by oncall-1 --type correction`,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.showLog(cmd, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.by, "by", "", "show only actions of the operator with this name or ID")
	f.StringVar(&o.kind, "type", "", "show only entries of this type, such as correction or correction.lifted")
	f.StringVarP(&o.search, "search", "q", "", "show only entries that contain these `words`")
	f.StringVar(&o.since, "since", "", "show only entries since this time, such as 12h or \"yesterday 18:00\"")
	f.IntVar(&o.limit, "limit", 50, "maximum number of entries to show, up to 500")
	return cmd
}

func (c *command) showLog(cmd *cobra.Command, o logOptions) error {
	if err := c.Operator(cmd.Context(), "--by", o.by); err != nil {
		const firstOperator = "op-1" // The log shows this operator's title instead of the account's name.
		if !strings.EqualFold(o.by, c.Person(firstOperator)) {
			return err
		}
		o.by = firstOperator
	}
	request := ops.Call(ops.GetLog).With("actor", o.by).With("type", o.kind).With("q", o.search).With("limit", strconv.Itoa(o.limit))
	if o.since != "" {
		start, err := term.Past("--since", o.since, c.Now())
		if err != nil {
			return err
		}
		request = request.With("since", start.UTC().Format(time.RFC3339))
	}
	return term.Run(c.Command, cmd, request, c.printLog)
}

func (c *command) printLog(l *api.Log) error {
	if len(l.Entries) == 0 {
		c.Printf("No matching entries were found in the audit log.\n")
		return nil
	}
	rows := [][]string{{"ENTRY", "TIME", "ACTOR", "INCIDENT", "EVENT"}}
	for _, e := range l.Entries {
		event := cmp.Or(e.Text, e.Type+" (you do not have permission to see the details)")
		rows = append(rows, []string{
			strconv.FormatUint(e.Seq, 10), e.At.In(c.Now().Location()).Format(time.DateTime),
			cmp.Or(api.NameInSentences(e.Actor, e.Name), e.Actor), term.Dash(strings.Join(e.Incidents, " ")), c.Cut(event, 160),
		})
	}
	term.Table(c.Stdout, rows)
	if l.Next != "" {
		c.Printf("There are more entries. Use --limit to show up to 500.\n")
	}
	return nil
}

package respond

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/report"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// signalOptions are the flags of andon signals send.
type signalOptions struct {
	body                     incident.SignalSpec
	severity, observed, data string
	mark                     markFlags
}

func (c *command) signalSendCmd() *cobra.Command {
	var o signalOptions
	cmd := &cobra.Command{
		Use: "send TITLE --type TYPE --source SOURCE", Short: "Send an observation to be triaged as part of a case", Args: term.Exactly(1),
		Example: `  andon signals send "refusals fell by half" --type drift --source monitor --model sim-large --dedup drift-17
  andon signals send "provider's alert" --type safety.alert --source provider --data alert.json`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.sendSignal(cmd, args[0], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.body.Type, "type", "", "type of signal, as used by the plan's threats and triggers (required)")
	f.StringVar(&o.body.Source, "source", "", "person or system that made the observation (required)")
	f.StringVar(&o.body.Text, "text", "", "longer description of the observation")
	f.StringVar(&o.severity, "severity", "", "suggested severity, SEV-1 to SEV-4")
	f.StringVar(&o.body.Dedup, "dedup", "", "deduplication `key`: signals with the same key are counted as one")
	f.StringVar(&o.observed, "observed", "", "time of the observation, such as \"20m ago\" or \"yesterday 18:00\" (default: now)")
	f.StringVar(&o.data, "data", "", "`file` with extra data as a JSON object, or - for standard input")
	f.StringSliceVar(&o.body.Subject.Models, "model", nil, "affected `models`")
	f.StringSliceVar(&o.body.Subject.Orgs, "org", nil, "`organizations` involved")
	f.StringSliceVar(&o.body.Subject.Users, "user", nil, "`users` involved")
	f.StringSliceVar(&o.body.Subject.Keys, "key", nil, "`IDs` of the API keys involved")
	f.StringVar(&o.body.Group, "group", "", "`name` that groups signals into one case (default: group by type, source, topic and models)")
	f.Int64Var(&o.body.Count, "count", 0, "number of similar observations that this signal represents (default 1)")
	f.StringVar(&o.body.Request, "request", "", "`ID` of the request that showed the problem")
	f.StringVar(&o.body.Topic, "topic", "", "what a report is about: "+words.Either(report.ListTopics())+"; only misuse makes the request's caller a suspect")
	f.BoolVar(&o.body.Exercise, "exercise", false, "mark the signal as part of an exercise")
	o.mark.add(cmd)
	term.SetCommonFlags(cmd, "type source severity text model org user request topic")
	return cmd
}

func (c *command) sendSignal(cmd *cobra.Command, title string, o signalOptions) (err error) {
	signal := o.body
	signal.Title = title
	signal.Severity = incident.Severity(severityFlag(o.severity))
	if o.observed != "" {
		signal.ObservedAt, err = term.Past("--observed", o.observed, c.Now())
		if err != nil {
			return err
		}
	}
	if o.data != "" {
		signal.Data, err = c.dataFile(o.data)
		if err != nil {
			return err
		}
	}
	signal.Marking, err = o.mark.marking()
	if err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.SendSignal, ops.NewSignals{SignalSpec: signal}), c.printSentSignal)
}

func (c *command) printSentSignal(v *api.SignalTaken) error {
	again := ""
	if v.Repeated {
		again = fmt.Sprintf(" (duplicate, received %d times so far)", v.Count)
	}
	c.Printf("Recorded signal %s in case %s: %s%s\n", v.ID, term.Dash(v.Case), v.Title, again)
	for _, w := range v.Warnings {
		c.PrintWarning("%s", term.Prose(w.Detail))
	}
	if v.Case != "" {
		c.PrintUndo(words.CloseCase.On(v.Case, "false_positive"))
	}
	c.PrintStep(v.Step, v.NextStep)
	return nil
}

// dataFile reads a JSON object of at most incident.MaxData bytes from a file, or from standard
// input for "-".
func (c *command) dataFile(name string) (jsontext.Value, error) {
	var from io.Reader = c.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, fmt.Errorf("cannot open the --data file: %w", err)
		}
		defer f.Close()
		from = f
	}
	data, err := io.ReadAll(io.LimitReader(from, incident.MaxData+1))
	if err == nil && len(data) <= incident.MaxData {
		data, err = textfile.Decode(data)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read the --data file: %w", err)
	case len(data) > incident.MaxData:
		return nil, term.Usagef("", "The data file %s exceeds the limit of %d bytes. Send only the relevant part.", name, incident.MaxData)
	}
	if err := textfile.CheckJSON(data); err != nil {
		return nil, term.Usagef("", "The data file %s is not a valid JSON object: %v.", name, err)
	}
	if jsontext.Value(data).Kind() != '{' {
		return nil, term.Usagef(`Wrap the value in an object, such as {"items": …}.`, "The data file %s is not a JSON object.", name)
	}
	return data, nil
}

func (c *command) signalListCmd() *cobra.Command {
	q := queryFlags{}
	cmd := &cobra.Command{Use: "list", Short: "List signals, newest first",
		Example: "  andon signals list --model sim-large --since 2h", Args: cobra.NoArgs,
		Long: "List signals, newest first. Signals of the type traffic.calls appear only if you ask for them\nwith --type."}
	since := c.sinceFlag(cmd, "show only signals received after this `time`, such as 2h or yesterday")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		from, err := since()
		if err != nil {
			return err
		}
		request := ops.Call(ops.ListSignals).WithQuery(q.values()).With("since", from)
		return term.List(c.Command, cmd, request, term.Listing[api.SignalList, api.Signal]{
			Items:  func(list *api.SignalList) *[]api.Signal { return &list.Signals },
			Head:   []string{"ID", "CASE", "TYPE", "SOURCE", "TITLE", "SUBJECT", "SEVERITY", "COUNT", "LAST SEEN"},
			Row:    c.formatSignalRow,
			Colors: []term.ColoredColumn{term.SeverityColumn("SEVERITY")},
		})
	}
	q.add(cmd, "type", "source", "case", "model", "org", "user", "key", "after", "limit")
	return cmd
}

func (c *command) formatSignalRow(v *api.Signal) []string {
	last := words.Until(v.LastAt, c.Now())
	if c.hasEnded(v) {
		last = "ended " + words.Until(v.EndedAt, c.Now())
	}
	subject := append(about(v), "-")[0]
	return []string{
		v.ID, term.Dash(v.Case), c.Cut(v.Type, 16), c.Cut(v.Source, 16), c.Titled(v.Title, 36, v.Exercise),
		c.Cut(subject, 22), term.Dash(v.Severity), strconv.Itoa(v.Count), last,
	}
}

func (c *command) hasEnded(v *api.Signal) bool {
	return !v.EndedAt.IsZero() && !v.EndedAt.After(c.Now())
}

// queryFlags are flags whose values go unchanged into the query parameters with the same names.
type queryFlags map[string]*string

func (q queryFlags) add(cmd *cobra.Command, names ...string) {
	help := map[string]string{"after": "show the page after this `ID`", "limit": "maximum number of results", "status": "filter by status; open means new or triaged", "owner": "filter by the assigned operator"}
	for _, n := range names {
		text := cmp.Or(help[n], "filter by "+n)
		q[n] = cmd.Flags().String(n, "", text)
	}
}

func (q queryFlags) values() url.Values {
	query := url.Values{}
	for name, value := range q {
		query.Set(name, *value)
	}
	return query
}

func (c *command) signalShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a signal, with its text and data", Args: term.Exactly(1),
		Example: "  andon signals show s-4",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetSignal, args[0]), c.printSignal)
		},
	}
}

func (c *command) printSignal(v *api.Signal) error {
	row := func(name, value string) { term.Row(c.Command, name, value) }
	c.Printf("%s  %s  %s  from %s\n  | %s\n", v.ID, v.Type, cmp.Or(v.Severity, "-"), v.Source, v.Title)
	row("Observed", v.ObservedAt.UTC().Format(time.RFC3339))
	row("Received", words.Plural(int64(v.Count), "time")+", most recently "+words.Until(v.LastAt, c.Now()))
	row("Sender", c.Person(v.By))
	row("Case", v.Case)
	row("Visibility", describeMarking(v.TLP, false))
	end := words.Until(v.EndedAt, c.Now()) + " (" + v.EndedAt.UTC().Format(time.RFC3339) + ")"
	if c.hasEnded(v) {
		row("Ended", end)
	} else if !v.EndedAt.IsZero() {
		row("Ends", end+", unless the signal is sent again")
	}
	row("Subject", strings.Join(about(v), "; "))
	if v.Score != nil {
		row("Score", fmt.Sprint(*v.Score))
	}
	for _, name := range slices.Sorted(maps.Keys(v.Amounts)) {
		row("Amount", name+" "+strconv.FormatFloat(v.Amounts[name], 'f', -1, 64))
	}
	for _, hash := range v.Personal {
		row("Text hash", hash)
	}
	if v.Erased {
		c.Printf("The signal's text was erased.\n")
	}
	if v.Text != "" {
		c.PrintQuoted(v.Text)
	}
	if len(v.Data) > 0 && v.Gateway == "" { // The title of a gateway's signal already has the data.
		if incident.CheckDataDepth(v.Data) == nil {
			_ = v.Data.Indent()
		}
		c.PrintQuoted(string(v.Data))
	}
	if v.Request != "" {
		c.PrintNext(words.ExplainRequest.With(words.Operands([]string{v.Request})...))
	}
	return nil
}

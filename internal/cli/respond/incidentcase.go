package respond

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
)

func (c *command) signalSendCmd() *cobra.Command {
	var body incident.SignalSpec
	var severity, observed, data string
	var mark markFlags
	cmd := &cobra.Command{
		Use: "send TITLE --type TYPE --source SOURCE", Short: "Report an observation; it is added to a triage case", Args: term.Exactly(1),
		Example: `  andon signals send "refusals fell by half" --type drift --source monitor --model sim-large --dedup drift-17
  andon signals send "provider's alert" --type safety.alert --source provider --data alert.json`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			body.Title, body.Severity = args[0], incident.Severity(severityFlag(severity))
			if observed != "" {
				if body.ObservedAt, err = term.Past("--observed", observed, c.Now()); err != nil {
					return err
				}
			}
			if data != "" {
				if body.Data, err = c.dataFile(data); err != nil {
					return err
				}
			}
			if body.Marking, err = mark.marking(); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/signals", body, func(v *api.SignalTaken) error {
				again := ""
				if v.Repeated {
					again = fmt.Sprintf("  (known signal, now received %d times)", v.Count)
				}
				c.Printf("signal %s  case %s  %s%s\n", v.ID, term.Dash(v.Case), v.Title, again)
				for _, w := range v.Warnings {
					c.Printf("warning: %s\n", w.Detail)
				}
				c.PrintNext(v.Step.LineOr(v.NextStep))
				if v.Case != "" {
					c.Printf("undo: andon cases close %s false_positive\n", v.Case)
				}
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&body.Type, "type", "", "kind of observation, as threats and triggers of the plan name it (required)")
	f.StringVar(&body.Source, "source", "", "who or what observed it (required)")
	f.StringVar(&body.Text, "text", "", "more words")
	f.StringVar(&severity, "severity", "", "suggested severity, SEV-1 to SEV-4")
	f.StringVar(&body.Dedup, "dedup", "", "deduplication `key`: signals with the same key are counted as one")
	f.StringVar(&observed, "observed", "", "when it was observed, such as 20m ago or \"yesterday 18:00\" (default: now)")
	f.StringVar(&data, "data", "", "`file` with a JSON object, - for standard input")
	f.StringSliceVar(&body.Subject.Models, "model", nil, "`models` that it is about")
	f.StringSliceVar(&body.Subject.Orgs, "org", nil, "`organisations` that it is about")
	f.StringSliceVar(&body.Subject.Users, "user", nil, "`users` that it is about")
	f.StringSliceVar(&body.Subject.Keys, "key", nil, "`ids` of callers' keys that it is about")
	f.StringVar(&body.Group, "group", "", "signals of one `group` form one case (default: those with the same type, source and models)")
	f.Int64Var(&body.Count, "count", 0, "how many alike observations it stands for (default 1)")
	f.StringVar(&body.Request, "request", "", "`id` of the request that it is about")
	f.BoolVar(&body.Exercise, "exercise", false, "it is part of an exercise")
	mark.add(cmd)
	return cmd
}

// dataFile reads a JSON object of at most incident.MaxData bytes from a file, or from standard
// input for "-".
func (c *command) dataFile(name string) (jsontext.Value, error) {
	var from io.Reader = c.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, fmt.Errorf("read data: %w", err)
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
		return nil, fmt.Errorf("read data: %w", err)
	case len(data) > incident.MaxData:
		return nil, term.Usagef("", "%s is larger than %d bytes", name, incident.MaxData)
	}
	if err := textfile.CheckJSON(data); err != nil {
		return nil, term.Usagef("", "%s is not a JSON object: %v", name, err)
	}
	if jsontext.Value(data).Kind() != '{' {
		return nil, term.Usagef(`put the value into an object, such as {"items": …}`, "%s is not a JSON object", name)
	}
	return data, nil
}

func (c *command) signalListCmd() *cobra.Command {
	q := map[string]*string{}
	cmd := &cobra.Command{Use: "ls", Aliases: []string{"list"}, Short: "List signals, newest first; traffic.calls only if --type names it", Args: cobra.NoArgs}
	since := c.sinceFlag(cmd, "only those received after this `time`, such as 2h or yesterday")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		from, err := since()
		if err != nil {
			return err
		}
		q["since"] = &from
		return term.List(c.Command, cmd, "/signals?"+encoded(q), "signals", "", []string{"ID", "CASE", "TYPE", "SOURCE", "TITLE", "ABOUT", "HINT", "TIMES", "LAST"}, func(v *api.Signal) []string {
			last := term.Until(v.LastAt, c.Now())
			if c.hasEnded(v) {
				last = "ended " + term.Until(v.EndedAt, c.Now())
			}
			return []string{v.ID, term.Dash(v.Case), c.Cut(v.Type, 16), c.Cut(v.Source, 16), c.Titled(v.Title, 36, v.Exercise), c.Cut(append(about(v), "-")[0], 22), term.Dash(v.Severity),
				strconv.Itoa(v.Count), last}
		})
	}
	filters(cmd, q, "type", "source", "case", "model", "org", "user", "key", "after", "limit")
	return cmd
}

func (c *command) hasEnded(v *api.Signal) bool {
	return !v.EndedAt.IsZero() && !v.EndedAt.After(c.Now())
}

// filters adds flags whose values go unchanged into the query.
func filters(cmd *cobra.Command, q map[string]*string, names ...string) {
	help := map[string]string{"after": "last `id` of the previous page", "limit": "maximum number of results", "status": "only in this status; open is new or triaged", "owner": "only of this operator"}
	for _, n := range names {
		text := cmp.Or(help[n], "only of this "+n)
		q[n] = cmd.Flags().String(n, "", text)
	}
}

func encoded(q map[string]*string) string {
	out := url.Values{}
	for _, n := range slices.Sorted(maps.Keys(q)) {
		if *q[n] != "" {
			out.Set(n, *q[n])
		}
	}
	return out.Encode()
}

func (c *command) signalShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a signal, with its text and data", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/signals/"+url.PathEscape(args[0]), func(v *api.Signal) error {
				c.Printf("%s  %s  %s  from %s\n  | %s\nobserved %s, %s, last %s; sent by %s; case %s; TLP:%s\n", v.ID, v.Type, term.Dash(v.Severity), v.Source, v.Title,
					v.ObservedAt.Format(time.RFC3339), term.Plural(int64(v.Count), "time"), term.Until(v.LastAt, c.Now()), c.Person(v.By), term.Dash(v.Case), v.TLP)
				if end := v.EndedAt.Format(time.RFC3339); c.hasEnded(v) {
					c.Printf("ended %s (%s)\n", term.Until(v.EndedAt, c.Now()), end)
				} else if !v.EndedAt.IsZero() {
					c.Printf("ends %s (%s) unless it is sent again\n", term.Until(v.EndedAt, c.Now()), end)
				}
				if parts := about(v); parts != nil {
					c.Printf("about %s\n", strings.Join(parts, "; "))
				}
				if v.Score != nil {
					c.Printf("score %g\n", *v.Score)
				}
				for _, name := range slices.Sorted(maps.Keys(v.Amounts)) {
					c.Printf("%s %s\n", name, strconv.FormatFloat(v.Amounts[name], 'f', -1, 64))
				}
				if v.Request != "" {
					c.Printf("the call: %s\n", words.Command(append([]string{"explain"}, words.Operands([]string{v.Request})...)...))
				}
				if v.Text != "" {
					c.PrintQuoted(v.Text)
				}
				if len(v.Data) > 0 && v.Gateway == "" { // else the title has it
					_ = v.Data.Indent()
					c.PrintQuoted(string(v.Data))
				}
				return nil
			})
		},
	}
}

func (c *command) caseListCmd() *cobra.Command {
	q := map[string]*string{}
	var urgent, overdue, all bool
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List triage cases, newest first; only open ones unless --all, --status or --overdue is given", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if *q["status"] == "" && !overdue && !all {
				*q["status"] = "open"
			}
			if urgent {
				q["order"] = new("urgent")
			}
			if overdue {
				q["overdue"] = new("true")
			}
			if err := c.Operator(cmd.Context(), "--owner", *q["owner"]); err != nil {
				return err
			}
			head := []string{"ID", "STATUS", "HINT", "TITLE", "KEY", "SIGNALS", "DEADLINE", "RIGHT", "OWNER", "BECAME", "OPENED"}
			return term.List(c.Command, cmd, "/cases?"+encoded(q), "cases", "", head, func(v *api.TriageCase) []string {
				status, right := v.Status, ""
				if v.Mute != "" {
					status += ", muted"
				}
				if v.Precision != nil {
					right = v.Precision.Says()
				}
				return []string{v.ID, status, term.Dash(v.Severity), c.Titled(v.Title, 44, v.Exercise), c.Cut(v.Key.String(), 32), term.Number(int64(v.Count + v.Repeats)), c.deadline(v), term.Dash(right),
					term.Dash(c.Person(v.Owner)), term.Dash(cmp.Or(v.Incident, v.Closing)), term.Until(v.OpenedAt, c.Now())}
			})
		},
	}
	filters(cmd, q, "status", "owner", "after", "limit")
	cmd.Flags().BoolVar(&all, "all", false, "include cases that were closed or became an incident")
	cmd.Flags().BoolVar(&urgent, "urgent", false, "first what waits for an operator, by severity and deadline")
	cmd.Flags().BoolVar(&overdue, "overdue", false, "only those that were not looked at within detect_within")
	return cmd
}

// deadline says how a case stands against detect_within.
func (c *command) deadline(v *api.TriageCase) string {
	switch d := v.Detection; {
	case d == nil:
		return "-"
	case d.Breached && v.LookedAt.IsZero():
		return "OVERDUE"
	case d.Breached:
		return "missed"
	case v.LookedAt.IsZero():
		return term.Until(d.Due, c.Now())
	}
	return "met"
}

func (c *command) caseShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a triage case, with its signals", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/cases/"+url.PathEscape(args[0]), func(v *api.TriageCase) error {
				err := c.printTriage(v)
				c.printContainment(cmd.Context(), v.Incident)
				return err
			})
		},
	}
}

// printedSignals is how many signals of a case are printed.
const printedSignals = 10

func (c *command) printCaseFacts(v *api.TriageCase) {
	row := func(name, value string) { c.Printf("%-9s %s\n", name, value) }
	if v.Key != nil {
		row("grouping", v.Key.String())
	}
	if v.Follows != "" {
		row("follows", v.Follows)
	}
	if !v.FirstAt.IsZero() {
		text := term.Number(int64(v.Count))
		if v.Repeats > 0 {
			text += ", repeated " + term.Plural(int64(v.Repeats), "time")
		}
		if text += "; the first " + term.Until(v.FirstAt, c.Now()) + ", the last " + term.Until(v.LastAt, c.Now()); v.Quiet {
			text += "; quiet"
		}
		row("signals", text)
	}
	if d := v.Detection; d != nil {
		took := "it has waited "
		if !v.LookedAt.IsZero() {
			took = "it took "
		}
		row("deadline", c.deadline(v)+": "+d.Within.String()+" from the first signal, for the threat "+d.Threat+"; "+took+term.Span(time.Duration(d.TookMS)*time.Millisecond))
	}
	if p := v.Precision; p != nil && p.Judged > 0 {
		row("source", p.Source+" was right in "+p.Says())
	}
	if v.Mute != "" {
		row("muted", "andon cases mutes show "+v.Mute)
	}
}

// printTriage prints a triage case.
func (c *command) printTriage(v *api.TriageCase) error {
	exercise := ""
	if v.Exercise {
		exercise = "  (exercise)"
	}
	c.Printf("%s  %s  %s  %s%s\n", v.ID, strings.ToUpper(v.Status), term.Dash(v.Severity), v.Title, exercise)
	c.printCaseFacts(v)
	counted := 0
	for _, s := range v.Signals[:min(len(v.Signals), printedSignals)] {
		c.Printf("  %s  %s  %s from %s, %s, last %s\n", s.ID, s.Title, s.Type, s.Source, term.Plural(int64(s.Count), "time"), term.Until(s.LastAt, c.Now()))
		counted += s.Count
	}
	all := counted >= v.Count+v.Repeats
	if !all {
		c.Printf("  … more: andon signals list --case %s\n", v.ID)
	}
	for _, e := range v.Entries {
		if all || !strings.HasPrefix(e.Type, "signal.") {
			c.Printf("%s  %-10s %s\n", c.Clock(e.At), c.Cut(c.Person(e.Actor), 10), c.Named(e.Text))
		}
	}
	c.caseNext(v)
	return nil
}

func (c *command) caseNext(v *api.TriageCase) {
	c.PrintNext(v.Step.LineOr(v.NextStep))
	if v.Status == "new" || v.Status == "triaged" {
		c.Printf("if it is no incident: andon cases close %s false_positive\n", v.ID)
	}
}

// caseAct sends a command about a triage case and prints the result briefly.
func (c *command) caseAct(cmd *cobra.Command, path string, body any, undo func(id string) string) error {
	return term.Send(c.Command, cmd, http.MethodPost, path, body, func(v *api.TriageCase) error {
		c.Printf("case %s  %s  %s  %s\n", v.ID, v.Status, term.Dash(v.Severity), v.Title)
		c.caseNext(v)
		if u := undo(v.ID); u != "" {
			c.Printf("undo: %s\n", u)
		}
		return nil
	})
}

func (c *command) caseOpenCmd() *cobra.Command {
	var body incident.CaseSpec
	var severity string
	var mark markFlags
	cmd := &cobra.Command{
		Use: "open TITLE", Short: "Open a triage case by hand", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			body.Title, body.Severity = args[0], incident.Severity(severityFlag(severity))
			if body.Marking, err = mark.marking(); err != nil {
				return err
			}
			return c.caseAct(cmd, "/cases", body, func(id string) string { return "andon cases close " + id + ` no_action` })
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&body.Signals, "signal", nil, "`signals` that belong to it")
	f.StringVar(&severity, "severity", "", "SEV-1 to SEV-4")
	f.StringVar(&body.Owner, "owner", "", "operator who investigates it")
	f.StringVar(&body.Text, "text", "", "what is known")
	f.BoolVar(&body.Exercise, "exercise", false, "it is part of an exercise")
	mark.add(cmd)
	return cmd
}

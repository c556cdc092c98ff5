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
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
)

func (c *command) signalSendCmd() *cobra.Command {
	var body incident.SignalSpec
	var severity, observed, data string
	var mark markFlags
	cmd := &cobra.Command{
		Use: "send TITLE --type TYPE --source SOURCE", Short: "Send an observation to be triaged as part of a case", Args: term.Exactly(1),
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
					again = fmt.Sprintf(" (duplicate, received %d times so far)", v.Count)
				}
				c.Printf("Recorded signal %s in case %s: %s%s\n", v.ID, term.Dash(v.Case), v.Title, again)
				for _, w := range v.Warnings {
					c.Printf("warning: %s\n", w.Detail)
				}
				if v.Case != "" {
					c.Printf("undo: andon cases close %s false_positive\n", v.Case)
				}
				c.PrintStep(v.Step, v.NextStep)
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&body.Type, "type", "", "type of signal, as used by the plan's threats and triggers (required)")
	f.StringVar(&body.Source, "source", "", "person or system that made the observation (required)")
	f.StringVar(&body.Text, "text", "", "longer description of the observation")
	f.StringVar(&severity, "severity", "", "suggested severity, SEV-1 to SEV-4")
	f.StringVar(&body.Dedup, "dedup", "", "deduplication `key`: signals with the same key are counted as one")
	f.StringVar(&observed, "observed", "", "time of the observation, such as \"20m ago\" or \"yesterday 18:00\" (default: now)")
	f.StringVar(&data, "data", "", "`file` with extra data as a JSON object, or - for standard input")
	f.StringSliceVar(&body.Subject.Models, "model", nil, "affected `models`")
	f.StringSliceVar(&body.Subject.Orgs, "org", nil, "`organizations` involved")
	f.StringSliceVar(&body.Subject.Users, "user", nil, "`users` involved")
	f.StringSliceVar(&body.Subject.Keys, "key", nil, "`IDs` of the API keys involved")
	f.StringVar(&body.Group, "group", "", "`name` that groups signals into one case (default: group by type, source and models)")
	f.Int64Var(&body.Count, "count", 0, "number of similar observations that this signal represents (default 1)")
	f.StringVar(&body.Request, "request", "", "`ID` of the request that showed the problem")
	f.BoolVar(&body.Exercise, "exercise", false, "mark the signal as part of an exercise")
	mark.add(cmd)
	term.SetCommonFlags(cmd, "type source severity text model org user request")
	return cmd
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
	q := map[string]*string{}
	cmd := &cobra.Command{Use: "list", Short: "List signals, newest first",
		Example: "  andon signals list --model sim-large --since 2h", Args: cobra.NoArgs,
		Long: "List signals, newest first. Signals of the type traffic.calls appear only if you ask for them\nwith --type."}
	since := c.sinceFlag(cmd, "show only signals received after this `time`, such as 2h or yesterday")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		from, err := since()
		if err != nil {
			return err
		}
		q["since"] = &from
		return term.ListPath(c.Command, cmd, "/signals?"+encoded(q), "signals", "", []string{"ID", "CASE", "TYPE", "SOURCE", "TITLE", "SUBJECT", "SEVERITY", "COUNT", "LAST SEEN"}, func(v *api.Signal) []string {
			last := words.Until(v.LastAt, c.Now())
			if c.hasEnded(v) {
				last = "ended " + words.Until(v.EndedAt, c.Now())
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
	help := map[string]string{"after": "show the page after this `ID`", "limit": "maximum number of results", "status": "filter by status; open means new or triaged", "owner": "filter by the assigned operator"}
	for _, n := range names {
		text := cmp.Or(help[n], "filter by "+n)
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
		Example: "  andon signals show s-4",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/signals/"+url.PathEscape(args[0]), func(v *api.Signal) error {
				row := func(name, value string) { term.Row(c.Command, name, value) }
				c.Printf("%s  %s  %s  from %s\n  | %s\n", v.ID, v.Type, term.Dash(v.Severity), v.Source, v.Title)
				row("Observed", v.ObservedAt.UTC().Format(time.RFC3339))
				row("Received", words.Plural(int64(v.Count), "time")+", most recently "+words.Until(v.LastAt, c.Now()))
				row("Sender", c.Person(v.By))
				row("Case", v.Case)
				row("Visibility", "TLP:"+string(v.TLP))
				if end := words.Until(v.EndedAt, c.Now()) + " (" + v.EndedAt.UTC().Format(time.RFC3339) + ")"; c.hasEnded(v) {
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
				if v.Text != "" {
					c.PrintQuoted(v.Text)
				}
				if len(v.Data) > 0 && v.Gateway == "" { // else the title has it
					if incident.CheckDataDepth(v.Data) == nil {
						_ = v.Data.Indent()
					}
					c.PrintQuoted(string(v.Data))
				}
				if v.Request != "" {
					c.PrintNextString(words.Command(append([]string{"explain"}, words.Operands([]string{v.Request})...)...))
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
		Use: "list", Short: "List open cases, newest first",
		Example: "  andon cases list --urgent", Args: cobra.NoArgs,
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
			head := []string{"ID", "STATUS", "SEVERITY", "TITLE", "GROUP", "SIGNALS", "DEADLINE", "PRECISION", "OWNER", "OUTCOME", "OPENED"}
			return term.ListPath(c.Command, cmd, "/cases?"+encoded(q), "cases", "", head, func(v *api.TriageCase) []string {
				status, right := v.Status, ""
				if v.Mute != "" {
					status += ", muted"
				}
				if v.Precision != nil {
					right = v.Precision.Says()
				}
				return []string{v.ID, status, term.Dash(v.Severity), c.Titled(v.Title, 44, v.Exercise), c.Cut(v.Key.String(), 32), words.Number(int64(v.Count + v.Repeats)), c.deadline(v), term.Dash(right),
					term.Dash(c.Person(v.Owner)), term.Dash(cmp.Or(v.Incident, v.Closing)), words.Until(v.OpenedAt, c.Now())}
			})
		},
	}
	filters(cmd, q, "status", "owner", "after", "limit")
	cmd.Flags().BoolVar(&all, "all", false, "include cases that were closed or became an incident")
	cmd.Flags().BoolVar(&urgent, "urgent", false, "list cases that need attention first, by severity and deadline")
	cmd.Flags().BoolVar(&overdue, "overdue", false, "show only cases, open or not, that missed the plan's triage deadline (detect_within)")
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
		return words.Until(d.Due, c.Now())
	}
	return "met"
}

func (c *command) caseShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a case with its signals and the text of its public reports", Args: term.Exactly(1),
		Example: "  andon cases show t-3",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/cases/"+url.PathEscape(args[0]), func(v *api.TriageCase) error {
				c.printTriage(v)
				c.printExplanation(cmd, v)
				if c.printCaseReports(cmd, v) && v.Status == incident.CaseNew {
					v.Step = &api.Step{Action: words.FindRelated.With("--like", v.ID)}
				}
				c.printContainment(cmd.Context(), v.Incident)
				c.caseNext(v)
				return nil
			})
		},
	}
}

func isDefaultCase(k *api.TriageCase) bool {
	return len(k.Signals) > 0 && defaultcase.IsCopy(k.Signals[0].By, k.Signals[0].Dedup)
}

// printExplanation prints what a built-in check saw last, if the case is a default case.
func (c *command) printExplanation(cmd *cobra.Command, k *api.TriageCase) {
	if !isDefaultCase(k) {
		return
	}
	var newest api.Signal
	if err := c.FetchPath(cmd, "/signals/"+url.PathEscape(k.Signals[0].ID), &newest); err != nil {
		c.Printf("warning: Cannot read signal %s: %v\n", k.Signals[0].ID, err)
		return
	}
	c.PrintQuoted(newest.Text)
	if k.Status == incident.CaseNew {
		c.Printf("hint: If this is a real problem, open an incident: %s\n", words.OpenIncident.With("--case", k.ID).Command())
	}
}

// printedSignals is how many signals of a case are printed.
const printedSignals = 10

func (c *command) printCaseFacts(v *api.TriageCase) {
	row := func(name, value string) { term.Row(c.Command, name, value) }
	row("Status", words.Join(", ", words.Capital(v.Status), string(v.Severity)))
	row("Incident", v.Incident)
	if origin := v.Key.DescribeOrigin(); origin == "" {
		row("Grouped by", v.Key.Group)
	} else if v.Key != nil {
		row("Signals from", origin)
	}
	if v.BundleRevoked {
		row("Bundle", "revoked by the peer: andon peers bundles "+v.Bundle)
	} else if v.Bundle != "" {
		row("Bundle", "andon peers bundles "+v.Bundle)
	}
	if v.Follows != "" {
		row("Previous case", v.Follows)
	}
	if !v.FirstAt.IsZero() {
		text := words.Number(int64(v.Count))
		if v.Repeats > 0 {
			text += ", repeated " + words.Plural(int64(v.Repeats), "time")
		}
		if text += ", first seen " + words.Until(v.FirstAt, c.Now()) + ", last seen " + words.Until(v.LastAt, c.Now()); v.Quiet {
			text += " (now quiet)"
		}
		row("Signals", text)
	}
	if d := v.Detection; d != nil {
		took := "waiting for "
		if !v.LookedAt.IsZero() {
			took = "triaged after "
		}
		row("Deadline", fmt.Sprintf("%s (%s%s; the plan allows %s for threat %s)", c.deadline(v), took, words.Span(time.Duration(d.TookMS)*time.Millisecond), d.Within, d.Threat))
	}
	if p := v.Precision; p != nil && p.Judged > 0 {
		row("Precision", "Source "+p.Source+" reported a real problem in "+p.Says()+" cases")
	}
	if v.Mute != "" {
		row("Mute", "andon cases mutes show "+v.Mute)
	}
}

// printTriage prints a triage case.
func (c *command) printTriage(v *api.TriageCase) {
	exercise := ""
	if v.Exercise {
		exercise = "  (exercise)"
	}
	c.Printf("%s  %s%s\n", v.ID, v.Title, exercise)
	c.printCaseFacts(v)
	counted := 0
	for _, s := range v.Signals[:min(len(v.Signals), printedSignals)] {
		c.Printf("  %s  %s  %s from %s, %s, last seen %s\n", s.ID, s.Title, s.Type, s.Source, words.Plural(int64(s.Count), "time"), words.Until(s.LastAt, c.Now()))
		counted += s.Count
	}
	all := counted >= v.Count+v.Repeats
	if !all {
		c.Printf("  To list all signals in this case: andon signals list --case %s\n", v.ID)
	}
	for _, e := range v.Entries {
		if all && e.Actor != "anonymous" && !isDefaultCase(v) || !strings.HasPrefix(e.Type, "signal.") { // the text of public reports and default cases is printed separately
			c.Printf("%s  %-10s %s\n", c.Clock(e.At), c.Cut(c.Person(e.Actor), 10), c.Named(e.Text))
		}
	}
}

func (c *command) caseNext(v *api.TriageCase) {
	if v.Status == "new" || v.Status == "triaged" {
		c.Printf("hint: If this is a false alarm, close the case: andon cases close %s false_positive\n", v.ID)
	}
	c.PrintStep(v.Step, v.NextStep)
}

// caseAct sends a command about a triage case and prints the result briefly.
func (c *command) caseAct(cmd *cobra.Command, path string, body any, undo func(id string) string) error {
	return term.Send(c.Command, cmd, http.MethodPost, path, body, func(v *api.TriageCase) error {
		c.Printf("Case %s is %s%s: %s\n", v.ID, v.Status, term.Because(string(v.Severity)), v.Title)
		if u := undo(v.ID); u != "" {
			c.Printf("undo: %s\n", u)
		}
		c.caseNext(v)
		return nil
	})
}

func (c *command) caseOpenCmd() *cobra.Command {
	var body incident.CaseSpec
	var severity string
	var mark markFlags
	cmd := &cobra.Command{
		Use: "create TITLE", Short: "Create a case manually", Args: term.Exactly(1),
		Example: `  andon cases create "A customer reports wrong responses" --owner lead-1`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			body.Title, body.Severity = args[0], incident.Severity(severityFlag(severity))
			if body.Marking, err = mark.marking(); err != nil {
				return err
			}
			return c.caseAct(cmd, "/cases", body, func(id string) string { return "andon cases close " + id + ` no_action` })
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&body.Signals, "signal", nil, "IDs of the `signals` to move into the case")
	f.StringVar(&severity, "severity", "", "severity from SEV-1 (worst) to SEV-4")
	f.StringVar(&body.Owner, "owner", "", "operator who investigates the case")
	f.StringVar(&body.Text, "text", "", "description of what you know so far")
	f.BoolVar(&body.Exercise, "exercise", false, "mark the case as part of an exercise")
	mark.add(cmd)
	return cmd
}

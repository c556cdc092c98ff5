package respond

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// caseListOptions are the flags of andon cases list.
type caseListOptions struct {
	filters              queryFlags
	urgent, overdue, all bool
}

func (c *command) caseListCmd() *cobra.Command {
	o := caseListOptions{filters: queryFlags{}}
	cmd := &cobra.Command{
		Use: "list", Short: "List open cases, newest first",
		Example: "  andon cases list --urgent", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.listCases(cmd, o) },
	}
	o.filters.add(cmd, "status", "owner", "after", "limit")
	cmd.Flags().BoolVar(&o.all, "all", false, "include cases that were closed or became an incident")
	cmd.Flags().BoolVar(&o.urgent, "urgent", false, "list cases that need attention first, by severity and deadline")
	cmd.Flags().BoolVar(&o.overdue, "overdue", false, "show only cases, open or not, that missed the plan's triage deadline (detect_within)")
	return cmd
}

func (c *command) listCases(cmd *cobra.Command, o caseListOptions) error {
	query := o.filters.values()
	if err := c.Operator(cmd.Context(), "--owner", query.Get("owner")); err != nil {
		return err
	}
	if query.Get("status") == "" && !o.overdue && !o.all {
		query.Set("status", "open")
	}
	if o.urgent {
		query.Set("order", "urgent")
	}
	request := ops.Call(ops.ListCases).WithQuery(query).WithFlag("overdue", o.overdue)
	return term.List(c.Command, cmd, request, term.Listing[api.TriageCaseList, api.TriageCase]{
		Items:    func(list *api.TriageCaseList) *[]api.TriageCase { return &list.Cases },
		Head:     []string{"ID", "STATUS", "SEVERITY", "TITLE", "GROUP", "SIGNALS", "DEADLINE", "PRECISION", "OWNER", "OUTCOME", "OPENED"},
		Optional: []string{"DEADLINE", "PRECISION", "OWNER", "OUTCOME"},
		Empty:    term.TextOf("No cases found."),
		Row:      c.formatCaseRow,
		Colors:   []term.ColoredColumn{term.SeverityColumn("SEVERITY"), term.StatusColumn("DEADLINE")},
	})
}

func (c *command) formatCaseRow(v *api.TriageCase) []string {
	status := v.Status
	if v.Mute != "" {
		status += ", muted"
	}
	precision := ""
	if v.Precision != nil {
		precision = v.Precision.Says()
	}
	return []string{
		v.ID, status, term.Dash(v.Severity), c.Titled(v.Title, 44, v.Exercise), c.Cut(v.Key.String(), 32),
		words.Number(int64(v.Count + v.Repeats)), c.deadline(v), term.Dash(precision), term.Dash(c.Person(v.Owner)),
		term.Dash(cmp.Or(v.Incident, v.Closing)), words.Until(v.OpenedAt, c.Now()),
	}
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
	var wantsExcerpt bool
	var read api.CaseExcerptRead
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show a case with its signals and the text of its public reports", Args: term.Exactly(1),
		Long: `Show a case with its signals, its evidence and the text of its public reports.

With --transcript, show the tool calls or the changed lines of a system prompt that gateways have
reported for an open case. That needs no incident. The approval rules for transcripts apply, and the
audit log records the read.`,
		Example: "  andon cases show t-3\n  andon cases show t-3 --transcript",
		RunE: func(cmd *cobra.Command, args []string) error {
			if wantsExcerpt {
				return c.showCaseExcerpt(cmd, args[0], read)
			}
			if read.Reason != "" {
				return term.Usagef(words.ShowCase.On(args[0], "--transcript"), "The flag --reason applies only with --transcript.")
			}
			return c.showCase(cmd, args[0])
		},
	}
	cmd.Flags().BoolVar(&wantsExcerpt, "transcript", false, "show the matched tool calls or the changed lines")
	cmd.Flags().StringVar(&read.Reason, "reason", "", "reason for --transcript in the audit log (default: the case)")
	return cmd
}

func (c *command) showCase(cmd *cobra.Command, id string) error {
	return term.Run(c.Command, cmd, ops.Call(ops.GetTriageCase, id), func(v *api.TriageCase) error {
		c.printTriage(v)
		c.printExplanation(cmd, v)
		c.printCaseEvidence(cmd.Context(), v)
		namesRequest := c.printCaseReports(cmd, v)
		if namesRequest && v.Status == incident.CaseNew && v.MatchingRequests == nil && (v.Step == nil || v.Step.Action.Is(words.ShowCase, words.OpenIncident)) {
			v.Step = &api.Step{Action: words.FindRelated.With("--like", v.ID)}
		}
		c.printCaseTimeline(v)
		c.printContainment(cmd.Context(), v.Incident)
		c.suggestEvidence(v)
		c.printIncidentHint(v)
		c.caseNext(v)
		return nil
	})
}

func isDefaultCase(k *api.TriageCase) bool {
	if len(k.Signals) == 0 {
		return false
	}
	newest := &k.Signals[0]
	return defaultcase.IsCopy(newest.By, newest.Dedup) || defaultcase.IsBypass(newest.By, newest.Type)
}

// printExplanation prints what a built-in check saw last, if the case is a default case.
func (c *command) printExplanation(cmd *cobra.Command, k *api.TriageCase) {
	if !isDefaultCase(k) {
		return
	}
	if k.Outage != nil {
		c.Printf("%s.\n", k.Outage.Says)
		return
	}
	newest, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetSignal, k.Signals[0].ID))
	if err != nil {
		c.PrintWarning("Cannot read signal %s: %v", k.Signals[0].ID, err)
		return
	}
	c.PrintQuoted(newest.Text)
}

// printIncidentHint offers to open an incident for a new default case, whose next step is something else.
func (c *command) printIncidentHint(k *api.TriageCase) {
	if !isDefaultCase(k) || k.Status != incident.CaseNew {
		return
	}
	open := words.OpenIncident.With("--case", k.ID)
	if k.Outage != nil {
		c.PrintHint("To notify customers or write a postmortem, open an incident: %s", open)
		return
	}
	c.PrintHint("If this is a real problem, open an incident: %s", open)
}

// printedSignals is how many signals of a case are printed.
const printedSignals = 10

func (c *command) printCaseFacts(v *api.TriageCase) {
	row := func(name, value string) { term.Row(c.Command, name, value) }
	term.Row(c.Command, "Status", term.JoinTexts(", ", term.TextOf(words.Capital(v.Status)), term.TextOf(v.Severity)))
	if v.Problem != nil {
		row("Problem", v.Problem.Says)
	}
	row("Requests", v.MatchingRequests.Describe())
	for _, rise := range v.Quality {
		row("Quality", rise.Says)
	}
	row("Incident", v.Incident)
	if origin := v.Key.DescribeOrigin(); origin == "" {
		row("Grouped by", v.Key.Group)
	} else if v.Key != nil {
		row("Signals from", origin)
	}
	if v.BundleRevoked {
		term.Row(c.Command, "Bundle", term.Textf("revoked by the peer: %s", words.ShowBundle.On(v.Bundle)))
	} else if v.Bundle != "" {
		term.Row(c.Command, "Bundle", words.ShowBundle.On(v.Bundle))
	}
	c.printCaseAgents(v)
	if v.Follows != "" {
		row("Previous case", v.Follows)
	}
	if !v.FirstAt.IsZero() {
		text := words.Number(int64(v.Count))
		if v.Repeats > 0 {
			text += ", repeated " + words.Plural(int64(v.Repeats), "time")
		}
		text += ", first seen " + words.Until(v.FirstAt, c.Now()) + ", last seen " + words.Until(v.LastAt, c.Now())
		if v.Quiet {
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
		term.Row(c.Command, "Mute", words.ShowMute.On(v.Mute))
	}
}

// printTriage prints the facts and the signals of a triage case.
func (c *command) printTriage(v *api.TriageCase) {
	exercise := ""
	if v.Exercise {
		exercise = "  (exercise)"
	}
	c.Printf("%s  %s%s\n", v.ID, v.Title, exercise)
	c.printCaseFacts(v)
	printed := map[string]bool{} // by title
	for _, s := range v.Signals[:min(len(v.Signals), printedSignals)] {
		if printed[s.Title] && !printsAllSignals(v) { // The list is only a sample, so one of each kind is enough.
			continue
		}
		printed[s.Title] = true
		c.Printf("  %s  %s  %s from %s, %s, last seen %s\n", s.ID, s.Title, s.Type, s.Source, words.Plural(int64(s.Count), "time"), words.Until(s.LastAt, c.Now()))
	}
	if !printsAllSignals(v) {
		c.Printf("  To list all signals in this case: %s\n", term.ListSignals.With("--case", v.ID))
	}
}

// printsAllSignals reports whether the signals that printTriage prints are all that the case has.
func printsAllSignals(v *api.TriageCase) bool {
	counted := 0
	for _, s := range v.Signals[:min(len(v.Signals), printedSignals)] {
		counted += s.Count
	}
	return counted >= v.Count+v.Repeats
}

// printCaseTimeline prints what has happened to a case. It leaves out the signals of public reports and default cases,
// because their text is printed separately.
func (c *command) printCaseTimeline(v *api.TriageCase) {
	showsSignals := printsAllSignals(v) && !isDefaultCase(v)
	for _, e := range v.Entries {
		isSignal := strings.HasPrefix(e.Type, "signal.")
		if !isSignal || showsSignals && e.Actor != "anonymous" {
			c.Printf("%s  %-13s %s\n", c.Clock(e.At), c.Cut(c.Person(e.Actor), 13), c.Named(e.Text))
		}
	}
}

// awaitsEndOfBypass reports whether the next step of a case is to check that a bypass has ended.
func awaitsEndOfBypass(v *api.TriageCase) bool {
	isBypass := func(s api.Signal) bool { return defaultcase.IsBypass(s.By, s.Type) }
	return slices.ContainsFunc(v.Signals, isBypass) && v.Step != nil && v.Step.Action.Is(words.ShowTraffic)
}

func (c *command) caseNext(v *api.TriageCase) {
	isOpen := v.IsOpen()
	switch {
	case v.Outage != nil && v.Incident == "":
		c.PrintHints(v.Outage.Hints)
	case isOpen:
		if awaitsEndOfBypass(v) {
			c.PrintHint("When the bypass has ended, close the case: %s", words.CloseCase.On(v.ID, "true_positive"))
		}
		c.PrintHint("If this is a false alarm, close the case: %s", words.CloseCase.On(v.ID, "false_positive"))
	}
	if isOpen && v.Step != nil && v.Step.Action.Is(words.ShowCase) { // The reader has just looked at it.
		c.PrintStep(&api.Step{Action: incident.OpenFromCase(v.ID, v.Exercise)}, "")
		return
	}
	c.PrintStep(v.Step, v.NextStep)
}

// printCaseChange prints a case briefly after a command has changed it. undo may be nil.
func (c *command) printCaseChange(v *api.TriageCase, undo *words.Action) {
	var severity term.Text
	if v.Severity != "" {
		severity = term.Textf(" (%s)", v.Severity)
	}
	c.Printf("Case %s is %s%s: %s\n", v.ID, v.Status, severity, v.Title)
	if undo != nil {
		c.PrintUndo(undo)
	}
	c.caseNext(v)
}

// caseOptions are the flags of andon cases create.
type caseOptions struct {
	body     incident.CaseSpec
	severity string
	mark     markFlags
}

func (c *command) caseCreateCmd() *cobra.Command {
	var o caseOptions
	cmd := &cobra.Command{
		Use: "create TITLE", Short: "Create a case manually", Args: term.Exactly(1),
		Example: `  andon cases create "A customer reports wrong responses" --owner lead-1`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.createCase(cmd, args[0], o) },
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.body.Signals, "signal", nil, "IDs of the `signals` to move into the case")
	f.StringVar(&o.severity, "severity", "", "severity from SEV-1 (worst) to SEV-4")
	f.StringVar(&o.body.Owner, "owner", "", "operator who investigates the case")
	f.StringVar(&o.body.Text, "text", "", "description of what you know so far")
	f.BoolVar(&o.body.Exercise, "exercise", false, "mark the case as part of an exercise")
	o.mark.add(cmd)
	return cmd
}

func (c *command) createCase(cmd *cobra.Command, title string, o caseOptions) (err error) {
	spec := o.body
	spec.Title = title
	spec.Severity = incident.Severity(severityFlag(o.severity))
	spec.Marking, err = o.mark.marking()
	if err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.OpenCase, spec), func(v *api.TriageCase) error {
		c.printCaseChange(v, words.CloseCase.On(v.ID, "no_action"))
		return nil
	})
}

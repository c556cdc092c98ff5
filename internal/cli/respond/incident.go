package respond

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

func (c *command) incidentsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Incident, "incidents", "Track an incident from the first signal until it is closed", c.incidentOpenCmd(), c.incidentListCmd(), c.incidentShowCmd(), c.incidentTimelineCmd(),
		c.incidentSplitCmd(), c.incidentAttachCmd(), c.incidentFetchCmd(), c.incidentDetachCmd(), c.incidentCloseCmd(), c.incidentPatternsCmd(), c.incidentExportCmd())
	cmd.Long = `Track a problem that you are responding to. Each command prints the next step.

  open → investigating → contained → recovering → resolved → closed

You can skip statuses. Before an incident can be contained, it needs a recorded decision or a
correction that is or was active. Pass --incident ID with each correction to link the two.

The severity cannot be lower than the recorded harm requires. An incident with a need-to-know list
is hidden from everyone except those on the list, its role holders, auditors and administrators.`
	cmd.Example = "  andon incidents create --case t-1\n  andon incidents show i-1"
	for i := range incidentVerbs {
		cmd.AddCommand(c.recordCmd("incident", "/incidents/", &incidentVerbs[i]))
	}
	return cmd
}

func (c *command) signalsCmd() *cobra.Command {
	return term.Noun(kinds.Signal, "signals", "Send and list observations that something may be wrong",
		c.signalSendCmd(), c.signalEvaluationCmd(), c.signalListCmd(), c.signalShowCmd(), c.signalTypesCmd(), c.signalSourcesCmd(),
		c.signalOutcomesCmd(), c.signalReviewedCmd(), c.reportsCmd())
}

func (c *command) casesCmd() *cobra.Command {
	cmd := term.Noun(kinds.TriageCase, "cases", "Triage groups of similar signals", c.caseListCmd(), c.caseShowCmd(), c.caseOpenCmd())
	for i := range caseVerbs {
		cmd.AddCommand(c.recordCmd("cases", "/cases/", &caseVerbs[i]))
	}
	cmd.AddCommand(c.mutesCmd())
	return cmd
}

// severityText returns the severity, and whether an operator set it.
func severityText(v *api.Incident) string {
	if v.Assumed {
		return string(v.Severity) + " (assumed)"
	}
	return string(v.Severity)
}

// printIncident prints a summary of an incident, with its playbook runs that have not ended.
func (c *command) printIncident(v *api.Incident, runs []api.Run, all bool) {
	c.Printf("%s  %s\n", v.ID, v.Title)
	p := incidentPage{c.Command, v, c.Now(), all, new([][2]string)}
	p.addStatus()
	p.leaders()
	p.addCorrections()
	p.runs(runs)
	p.facts()
	p.work()
	p.times()
	if all {
		p.row("Timeline", words.Plural(int64(v.Entries), "entry")+": andon incidents timeline "+v.ID)
	}
	width := 0
	for _, r := range *p.rows {
		width = max(width, len(r[0]))
	}
	for _, r := range *p.rows {
		c.Printf("%-*s  %s\n", width, r[0], r[1])
	}
	c.printNextDeadline(v)
	for _, w := range v.Warnings {
		c.Printf("warning: %s\n", w)
	}
	c.printBlockHints(v)
	c.PrintStep(v.Step, v.NextStep)
}

// incidentPage collects the rows of an incident's summary.
type incidentPage struct {
	*term.Command
	v    *api.Incident
	now  time.Time
	all  bool // include what Andon recorded by itself
	rows *[][2]string
}

func (p incidentPage) row(name, value string) {
	if value != "" {
		*p.rows = append(*p.rows, [2]string{name, value})
	}
}

func (p incidentPage) addStatus() {
	v := p.v
	since, what := v.OpenedAt, "created"
	if !v.FirstSignal.IsZero() && v.FirstSignal.Before(since) {
		since, what = v.FirstSignal, "first signal"
		if v.Fired {
			what = "trigger threshold reached"
		}
	}
	status := words.Capital(string(v.Status))
	if !v.ClosedAt.IsZero() {
		status += " " + words.Until(v.ClosedAt, p.now) + " as " + v.Closing
	}
	p.row("Status", status+", "+severityText(v)+", "+what+" "+words.Until(since, p.now))
	if v.Kind == incident.Exercise {
		p.row("Type", "EXERCISE (no requests are refused)")
	}
}

func (p incidentPage) addCorrections() {
	name := "Corrections" // only on the first row
	for _, x := range p.v.Corrections {
		if x.Status.Ended() {
			continue
		}
		s := x.ID + "  " + x.Says
		if x.Assessment != nil {
			s += "  " + string(x.Assessment.Verdict)
		} else if x.Verified != "" { // The control plane is older.
			s += "  probes: " + term.ProbeResult(x.Verified)
		}
		if x.Owner != "" {
			s += "  (owner: " + p.Person(x.Owner) + ")"
		}
		p.row(name, s)
		for _, doubt := range x.Assessment.ListDoubts() {
			p.row("", "  "+term.UnconvertedString(term.DescribeDoubt(doubt)))
		}
		if x.Assessment == nil && x.Warning != "" {
			p.row("", "warning: "+x.Warning)
		}
		name = ""
	}
	if name != "" {
		p.row(name, "None active")
	}
}

// runs adds the runs with the steps that are still ahead: a lift does not end a run.
func (p incidentPage) runs(live []api.Run) {
	for _, r := range live {
		var ahead []string
		for _, s := range r.Steps {
			if s.State == "waiting" || s.State == "ready" || s.State == "failed" {
				ahead = append(ahead, s.Name)
			}
		}
		text := r.ID + " " + r.Playbook + " is " + r.State
		if len(ahead) > 0 {
			text += " (remaining steps: " + p.Cut(strings.Join(ahead, ", "), 80) + ")"
		}
		p.row("Playbook run", text+": andon playbooks runs show "+r.ID)
		if r.StopGap == nil {
			p.row("", "If you no longer need this run: "+term.QuoteAll([]string{"playbooks", "runs", "abort", r.ID, "--reason", "no longer needed"}))
		}
	}
}

func (p incidentPage) leaders() {
	var team []string
	for _, r := range p.v.Roles {
		if r.Until.IsZero() && r.Role != incident.Commander {
			team = append(team, p.Person(r.Operator)+" ("+string(r.Role)+")")
		}
	}
	p.row("Lead", cmp.Or(p.Person(p.v.Lead), "None"))
	p.row("Team", strings.Join(team, ", "))
}

// facts prints the harm, the subject, who may see the incident, and the records that belong to it.
func (p incidentPage) facts() {
	v := p.v
	var harm []string
	for _, f := range v.Harm {
		harm = append(harm, strings.ReplaceAll(string(f.Harm)+" "+f.Status, "_", " "))
	}
	p.row("Harm", strings.Join(harm, ", "))
	if p.all {
		p.row("Subject", strings.Join(v.Subject.All(), ", "))
		p.row("Cases", strings.Join(v.Cases, ", "))
	}
	if v.Restricted {
		p.row("Visibility", "TLP:"+string(v.TLP)+", need to know")
	} else if p.all || v.TLP != "AMBER" {
		p.row("Visibility", "TLP:"+string(v.TLP))
	}
	if v.NearMiss != nil {
		p.row("Near miss", v.NearMiss.Pattern+" (harm prevented by "+v.NearMiss.Barrier+")")
	}
	p.row("Merged from", strings.Join(v.Merged, ", "))
	p.row("Split into", strings.Join(v.Splits, ", "))
	p.row("Split from", v.SplitFrom)
}

// work prints what responders have added: hypotheses, tasks and files.
func (p incidentPage) work() {
	for _, h := range p.v.Hypotheses {
		p.row("Hypothesis", fmt.Sprintf("%s %s, %s (%.2f): %s (evidence: %d for, %d against)", h.ID, h.Status, h.Words, h.Confidence, h.Text, len(h.For), len(h.Against)))
	}
	for _, t := range p.v.Tasks {
		s := t.ID + " " + t.Status + ": " + t.Text
		if t.Owner != "" {
			s += " (" + p.Person(t.Owner) + ")"
		}
		if !t.Due.IsZero() && t.Status == "open" {
			s += ", due " + words.Until(t.Due, p.now)
		}
		p.row("Task", s)
	}
	for _, a := range p.v.Attachments {
		s := a.ID + " " + a.Name + ", " + a.Media + ", " + strconv.FormatInt(a.Size, 10) + " bytes"
		if !a.RemovedAt.IsZero() {
			s += ", removed"
		}
		p.row("Attachment", s)
	}
	for _, r := range p.v.Redactions {
		p.row("Redacted", r.DescribeTarget()+" as "+r.Category+", for "+r.DescribeRecipients())
	}
}

// times prints the latest value of each recorded time.
func (p incidentPage) times() {
	for _, t := range p.v.Times {
		if len(t.History) == 0 || !p.all && t.Last().Auto {
			continue
		}
		text := "unknown"
		if latest := t.History[len(t.History)-1]; !latest.Value.IsZero() {
			text = timeText(latest)
		}
		p.row(words.Capital(strings.ReplaceAll(strings.TrimSuffix(t.Name, "_at"), "_", " ")), text)
	}
}

// timeText formats a time with the precision to which it is known.
func timeText(t incident.TimeSet) string {
	form := map[string]string{"year": "2006", "month": "2006-01", "day": "2006-01-02", "hour": "2006-01-02 15h", "minute": "2006-01-02 15:04"}[t.Precision]
	if form == "" {
		form = "2006-01-02 15:04:05"
	}
	s := t.Value.UTC().Format(form)
	if t.Precision != "year" && t.Precision != "month" && t.Precision != "day" {
		s += " UTC"
	}
	if t.Status == "estimated" {
		s += ", estimated"
	}
	return s
}

func (c *command) incidentOpenCmd() *cobra.Command {
	var severity, text, commander string
	var harm, cases, corrections []string
	var finding, exercise bool
	var subject incident.Subject
	var mark markFlags
	cmd := &cobra.Command{
		Use: "create [TITLE]", Short: "Create an incident, directly or from a case", Args: cobra.MaximumNArgs(1),
		Long: `Create an incident to coordinate the response to a problem. With --case, the incident takes its
title, severity and subject from the case. Without any severity or harm, Andon assumes SEV-2.`,
		Example: `  andon incidents create --case t-3
  andon incidents create "Wrong doses" --model sim-large --harm serious_health:suspected
  andon incidents create "November drill" --exercise`,
		RunE: func(cmd *cobra.Command, args []string) error {
			facts, err := harmFlag(harm)
			if err != nil {
				return err
			}
			m, err := mark.marking()
			if err != nil {
				return err
			}
			title, err := c.titleOf(cmd, args, cases)
			if err != nil {
				return err
			}
			body := incident.OpenSpec{Title: title, Severity: incident.Severity(severityFlag(severity)), Harm: facts, Text: text, Subject: subject, Marking: m, Cases: cases, Commander: commander, Corrections: corrections}
			if finding {
				body.Entry = incident.EntryFinding
			}
			if exercise {
				body.Kind = incident.Exercise
			}
			err = c.incidentAct(cmd, http.MethodPost, "/incidents", body, func(v *api.Incident) string { return undoOpen(v.ID, exercise, facts) })
			if err == nil && c.Output != "json" {
				c.UnknownModels(cmd.Context(), subject.Models)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&severity, "severity", "", "severity from SEV-1 (worst) to SEV-4; if unsure, choose the more severe level")
	f.StringArrayVar(&harm, "harm", nil, "harm that the incident caused, as `HARM[:suspected|known]`: "+strings.Join(harmNames(), ", "))
	f.StringVar(&text, "text", "", "description of what you know so far")
	f.StringSliceVar(&cases, "case", nil, "IDs of the `cases` that led to the incident")
	f.StringSliceVar(&corrections, "correction", nil, "IDs of existing `corrections` to add to the incident")
	f.StringVar(&commander, "lead", "", "`operator` who leads the incident (default: you)")
	addCommanderAlias(cmd)
	f.BoolVar(&finding, "finding", false, "record a finding that has not caused harm yet")
	f.BoolVar(&exercise, "exercise", false, "mark the incident as an exercise; this cannot be changed later")
	f.StringSliceVar(&subject.Models, "model", nil, "affected `models`")
	f.StringSliceVar(&subject.Orgs, "org", nil, "`organizations` involved")
	f.StringSliceVar(&subject.Users, "user", nil, "`users` involved, by name or pseudonym")
	f.StringSliceVar(&subject.Keys, "key", nil, "`IDs` of the API keys involved")
	mark.add(cmd)
	term.SetCommonFlags(cmd, "case model harm severity lead text correction exercise")
	return cmd
}

// addCommanderAlias keeps --commander as a hidden spelling of --lead.
func addCommanderAlias(cmd *cobra.Command) {
	cmd.Flags().VarPF(cmd.Flags().Lookup("lead").Value, "commander", "", "same as --lead").Hidden = true
}

// titleOf returns the title of an incident: the one that was given, or that of its triage case.
func (c *command) titleOf(cmd *cobra.Command, args, cases []string) (title string, err error) {
	switch {
	case len(args) == 1:
		return args[0], nil
	case len(cases) > 0:
		var v api.TriageCase
		err = c.FetchPath(cmd, "/cases/"+url.PathEscape(cases[0]), &v)
		return v.Title, err
	}
	return title, c.Need(&title, "TITLE", "what happened, in one line")
}

// undoOpen returns the commands that close an incident opened by mistake.
func undoOpen(id string, exercise bool, facts []incident.Fact) string {
	if exercise {
		return "andon incidents close " + id + ` exercise_ended`
	}
	undo := ""
	if incident.FloorOf(facts).Worse(incident.Sev4) { // it cannot be closed as a false positive while harm is recorded
		undo = "andon incidents severity " + id
		for _, f := range facts {
			undo += " --harm " + string(f.Harm) + ":ruled_out"
		}
		undo += `, then `
	}
	return undo + "andon incidents close " + id + ` false_positive`
}

// printFound prints where the words were found, and how far the search went.
func (c *command) printFound(found []api.IncidentFound, cut []string, searched int, after string) {
	for _, f := range found {
		c.Printf("  %s, entry %d, %s, %s: %s\n", f.Incident, f.Seq, words.Until(f.At, c.Now()), f.Type, c.Cut(f.Text, 120))
	}
	if len(cut) > 0 {
		c.Printf("warning: These incidents have long timelines, so only their newest entries were searched: %s.\n", c.Cut(strings.Join(cut, ", "), 200))
	}
	if after != "" {
		c.Printf("Searched %d timeline entries, back to incident %s. To search older incidents, add --after %s.\n", searched, after, after)
	}
}

func (c *command) incidentListCmd() *cobra.Command {
	var status, severity, model, search, after, limit string
	var all, exercises, texts bool
	cmd := &cobra.Command{
		Use: "list", Short: "List open incidents, newest first",
		Example: "  andon incidents list --severity 1\n  andon incidents list --all --search dose --texts", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{}
			if !all && status == "" {
				q.Set("open", "true")
			}
			if exercises {
				q.Set("kind", "all")
			}
			if texts {
				if search == "" {
					return term.Usagef(`andon incidents list --texts --search "wrong dose"`, "--texts searches timelines, so it needs search words. Pass them with --search.")
				}
				q.Set("in", "texts")
			}
			for name, v := range map[string]string{"status": status, "severity": severityFlag(severity), "model": model, "q": search, "after": after, "limit": limit} {
				if v != "" {
					q.Set(name, v)
				}
			}
			var list struct {
				Total     int                 `json:"total"`
				Incidents []jsontext.Value    `json:"incidents"`
				After     string              `json:"after"`
				Searched  int                 `json:"searched"`
				Found     []api.IncidentFound `json:"found"`
				Cut       []string            `json:"cut"`
			}
			if err := c.FetchPath(cmd, "/incidents?"+q.Encode(), &list); err != nil {
				return err
			}
			switch {
			case c.Output == "json" && texts:
				return c.JSON(list)
			case c.Output == "json":
				return c.JSON(list.Incidents)
			}
			rows := [][]string{{"ID", "STATUS", "SEVERITY", "TITLE", "LEAD", "CORRECTIONS", "OPENED"}}
			for _, raw := range list.Incidents {
				var v api.Incident
				if err := term.Unmarshal(raw, &v); err != nil {
					return fmt.Errorf("cannot decode an incident in the control plane's response: %w", err)
				}
				rows = append(rows, []string{v.ID, string(v.Status), severityText(&v), c.Titled(v.Title, 48, v.Kind == incident.Exercise), term.Dash(c.Person(v.Lead)), strconv.Itoa(v.InForce), words.Until(v.OpenedAt, c.Now())})
			}
			term.Table(c.Stdout, rows)
			if texts {
				c.printFound(list.Found, list.Cut, list.Searched, list.After)
				return nil
			}
			if list.After != "" {
				c.Printf("Showing %d of %d incidents. For the next page, add --after %s.\n", len(list.Incidents), list.Total, list.After)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.BoolVar(&all, "all", false, "include closed incidents")
	f.BoolVar(&exercises, "exercises", false, "include exercises")
	f.StringVar(&status, "status", "", "show only incidents with this status, such as contained")
	f.StringVar(&severity, "severity", "", "show only incidents with this severity, such as SEV-1")
	f.StringVar(&model, "model", "", "show only incidents that affect this model")
	f.BoolVar(&texts, "texts", false, "with --search: also search notes, hypotheses, evidence and the rest of the timeline")
	f.StringVarP(&search, "search", "q", "", "`words` to find in the title or the subject")
	f.StringVar(&after, "after", "", "show the page after this incident `ID`")
	f.StringVar(&limit, "limit", "", "maximum number of results")
	return cmd
}

func (c *command) incidentShowCmd() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show an incident's status, lead, corrections and next step", Args: term.Exactly(1),
		Example: "  andon incidents show i-1\n  andon incidents show i-1 --all",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/incidents/"+url.PathEscape(args[0]), func(v *api.Incident) error {
				var live api.RunList
				_ = c.FetchPath(cmd, "/runs?state=live&incident="+url.QueryEscape(v.ID), &live) // not every reader may see runs
				c.printIncident(v, live.Runs, all)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also show the subject, cases, visibility and automatically recorded times")
	return cmd
}

func (c *command) printNextDeadline(v *api.Incident) {
	if f := v.NextFiling; f != nil {
		c.Printf("Next reporting deadline: %s, for filing %s (%s %s)\n", filing.DescribeDeadline(*f, c.Now()), f.ID, f.Regime, f.Report)
	}
}

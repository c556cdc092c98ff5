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
	"andon/internal/domain/monitoring/incident"
)

func (c *command) incidentCmds() []*cobra.Command {
	inc := term.Group("incident", "Manage incidents: open, lead, contain, investigate, close", c.incidentOpenCmd(), c.incidentListCmd(), c.incidentShowCmd(), c.incidentTimelineCmd(),
		c.incidentSplitCmd(), c.incidentAttachCmd(), c.incidentFetchCmd(), c.incidentDetachCmd(), c.incidentCloseCmd(), c.incidentPatternsCmd(), c.incidentExportCmd())
	inc.Aliases = []string{"incidents"}
	inc.Long = `Manage incidents: open, lead, contain, investigate, close.
  open → investigating → contained → recovering → resolved → closed
Each command prints the next step. Statuses can be left out, but from contained on, a
correction of the incident (--incident ID) has to be or have been in force, or a decision
recorded. The severity follows from the harm, and cannot be lower than the recorded
facts require. An incident that is restricted to need to know does not exist for others.`
	for i := range incidentVerbs {
		inc.AddCommand(c.recordCmd("incident", "/incidents/", &incidentVerbs[i]))
	}
	sig := term.Group("signal", "Signals: report observations, and list them", c.signalSendCmd(), c.signalEvaluationCmd(), c.signalListCmd(), c.signalShowCmd(), c.signalTypesCmd(), c.signalSourcesCmd(), c.signalOutcomesCmd(), c.signalReviewedCmd())
	sig.Aliases = []string{"signals"}
	cases := term.Group("cases", "Triage cases: assess signals before they become an incident", c.caseListCmd(), c.caseShowCmd(), c.caseOpenCmd())
	cases.Aliases = []string{"triage"} // as the console calls them
	cases.Aliases = []string{"case"}
	for i := range caseVerbs {
		cases.AddCommand(c.recordCmd("cases", "/cases/", &caseVerbs[i]))
	}
	return []*cobra.Command{inc, sig, cases}
}

// severityText returns the severity, and whether an operator set it.
func severityText(v *api.Incident) string {
	if v.Assumed {
		return string(v.Severity) + " (assumed)"
	}
	return string(v.Severity)
}

// printIncident prints a summary of an incident, with its playbook runs that have not ended.
func (c *command) printIncident(v *api.Incident, runs []api.Run) error {
	head := v.ID + "  " + strings.ToUpper(string(v.Status)) + "  " + severityText(v) + "  " + v.Title
	if v.Kind == "exercise" {
		head += "  (EXERCISE: nothing is refused)"
	}
	c.Printf("%s\n", head)
	p := incidentPage{c.Command, v, c.Now()}
	p.clock()
	p.inForce()
	p.runs(runs)
	p.leaders()
	p.row("next", v.Step.LineOr(v.NextStep))
	for i, block := range blockCommands(v) {
		p.row([]string{"or block", "and"}[min(i, 1)], block)
	}
	p.facts()
	p.work()
	p.times()
	for _, w := range v.Warnings {
		p.row("check", w)
	}
	p.row("timeline", strconv.Itoa(v.Entries)+" in all: andon incidents timeline "+v.ID)
	return nil
}

// incidentPage prints the rows of an incident's summary.
type incidentPage struct {
	*term.Command
	v   *api.Incident
	now time.Time
}

func (p incidentPage) row(name, value string) { term.Row(p.Command, name, value) }

func (p incidentPage) clock() {
	v := p.v
	since, what := v.OpenedAt, "since it was opened"
	if !v.FirstSignal.IsZero() && v.FirstSignal.Before(since) {
		since, what = v.FirstSignal, "since the first signal"
		if v.Fired {
			what = "since its trigger was reached, which counted earlier signals"
		}
	}
	if end := v.ClosedAt; end.IsZero() {
		p.row("clock", term.Span(p.now.Sub(since))+" "+what+" ("+since.Format(time.RFC3339)+")")
	} else {
		p.row("clock", term.Span(end.Sub(since))+" "+what+"; closed "+term.Until(end, p.now)+" as "+v.Closing)
	}
}

func (p incidentPage) inForce() {
	name := "in force" // only on the first row
	if p.v.Status == incident.StatusClosed {
		name = "in force now"
	}
	for _, x := range p.v.Corrections {
		if x.Status.Ended() {
			continue
		}
		s := x.ID + " " + x.Says
		if x.Verified != "" {
			s += " (probes: " + term.Verdict(x.Verified) + ")"
		}
		if x.Warning != "" {
			s += ", but " + x.Warning
		}
		if x.Owner != "" {
			s += " (owner " + p.Person(x.Owner) + ")"
		}
		p.row(name, s)
		name = ""
	}
	if name != "" {
		p.row(name, "none of this incident")
	}
}

// runs prints the runs with the steps that are still ahead: a lift does not end a run.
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
			text += "; still ahead: " + p.Cut(strings.Join(ahead, ", "), 80)
		}
		p.row("run", text+": andon playbooks runs show "+r.ID)
		if r.StopGap == nil {
			p.row("", "if it is no longer needed: "+term.QuoteAll([]string{"playbooks", "runs", "abort", r.ID, "--reason", "no longer needed"}))
		}
	}
}

func (p incidentPage) leaders() {
	lead := cmp.Or(p.Person(p.v.Lead), "no one")
	for _, r := range p.v.Roles {
		if r.Until.IsZero() && r.Role != "commander" {
			lead += ", " + p.Person(r.Operator) + " " + string(r.Role)
		}
	}
	p.row("led by", lead)
}

// facts prints the harm, the subject, who may see the incident, and the records that belong to it.
func (p incidentPage) facts() {
	v := p.v
	var harm []string
	for _, f := range v.Harm {
		harm = append(harm, strings.ReplaceAll(string(f.Harm)+" "+f.Status, "_", " "))
	}
	p.row("harm", strings.Join(harm, ", "))
	p.row("about", strings.Join(v.Subject.All(), ", "))
	marking := "TLP:" + string(v.TLP)
	if v.Restricted {
		marking += ", need to know"
	}
	p.row("marking", marking)
	if v.NearMiss != nil {
		p.row("near miss", v.NearMiss.Pattern+"; stopped by "+v.NearMiss.Barrier)
	}
	p.row("cases", strings.Join(v.Cases, ", "))
	p.row("merged in", strings.Join(v.Merged, ", "))
	p.row("split off", strings.Join(v.Splits, ", "))
	p.row("part of", v.SplitFrom)
}

// work prints what responders have added: hypotheses, tasks and files.
func (p incidentPage) work() {
	for _, h := range p.v.Hypotheses {
		p.row("hypothesis", fmt.Sprintf("%s %s, %s (%.2f): %s; %d for, %d against", h.ID, h.Status, h.Words, h.Confidence, h.Text, len(h.For), len(h.Against)))
	}
	for _, t := range p.v.Tasks {
		s := t.ID + " " + t.Status + ": " + t.Text
		if t.Owner != "" {
			s += " (" + p.Person(t.Owner) + ")"
		}
		if !t.Due.IsZero() && t.Status == "open" {
			s += ", due " + term.Until(t.Due, p.now)
		}
		p.row("task", s)
	}
	for _, a := range p.v.Attachments {
		s := a.ID + " " + a.Name + ", " + a.Media + ", " + strconv.FormatInt(a.Size, 10) + " bytes"
		if !a.RemovedAt.IsZero() {
			s += ", removed"
		}
		p.row("file", s)
	}
}

// times prints the latest value of each recorded time.
func (p incidentPage) times() {
	for _, t := range p.v.Times {
		if len(t.History) == 0 {
			continue
		}
		text := "unknown"
		if latest := t.History[len(t.History)-1]; !latest.Value.IsZero() {
			text = timeText(latest)
		}
		p.row(strings.TrimSuffix(t.Name, "_at"), text)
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
		Use: "open [TITLE]", Short: "Open an incident, directly or from triage cases", Args: cobra.MaximumNArgs(1),
		Example: `  andon incidents create "wrong doses in answers" --model sim-large --harm serious_health:suspected
  andon incidents create "drill in November" --exercise
  andon incidents create "odd answers" --case t-3`,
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
	f.StringVar(&severity, "severity", "", "SEV-1 (worst) to SEV-4; if unsure, use the worse one")
	f.StringArrayVar(&harm, "harm", nil, "fact of harm, `HARM[:suspected|known]`: "+strings.Join(harmNames(), ", "))
	f.StringVar(&text, "text", "", "what is known")
	f.StringSliceVar(&cases, "case", nil, "triage `cases` that led to it")
	f.StringSliceVar(&corrections, "correction", nil, "`corrections` that were made before, and belong to it")
	f.StringVar(&commander, "commander", "", "operator who leads (default: you)")
	f.BoolVar(&finding, "finding", false, "it is a finding, without harm so far")
	f.BoolVar(&exercise, "exercise", false, "it is an exercise; this cannot be changed later")
	f.StringSliceVar(&subject.Models, "model", nil, "`models` that it is about")
	f.StringSliceVar(&subject.Orgs, "org", nil, "`organisations` that it is about")
	mark.add(cmd)
	return cmd
}

// titleOf returns the title of an incident: the one that was given, or that of its triage case.
func (c *command) titleOf(cmd *cobra.Command, args, cases []string) (title string, err error) {
	switch {
	case len(args) == 1:
		return args[0], nil
	case len(cases) > 0:
		var v api.TriageCase
		err = c.Fetch(cmd, "/cases/"+url.PathEscape(cases[0]), &v)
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
		c.Printf("  %s, entry %d, %s, %s: %s\n", f.Incident, f.Seq, term.Until(f.At, c.Now()), f.Type, c.Cut(f.Text, 120))
	}
	if len(cut) > 0 {
		c.Printf("only the newest entries were searched of %s\n", c.Cut(strings.Join(cut, ", "), 200))
	}
	if after != "" {
		c.Printf("%d entries searched, back to %s; for older ones: --after %s\n", searched, after, after)
	}
}

func (c *command) incidentListCmd() *cobra.Command {
	var status, severity, model, words, after, limit string
	var all, exercises, texts bool
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List open incidents, newest first", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{}
			if !all && status == "" {
				q.Set("open", "true")
			}
			if exercises {
				q.Set("kind", "all")
			}
			if texts {
				if words == "" {
					return term.Usagef(`andon incidents list --texts --search "wrong dose"`, "--texts needs --search")
				}
				q.Set("in", "texts")
			}
			for name, v := range map[string]string{"status": status, "severity": severityFlag(severity), "model": model, "q": words, "after": after, "limit": limit} {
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
			if err := c.Fetch(cmd, "/incidents?"+q.Encode(), &list); err != nil {
				return err
			}
			switch {
			case c.Output == "json" && texts:
				return c.JSON(list)
			case c.Output == "json":
				return c.JSON(list.Incidents)
			}
			rows := [][]string{{"ID", "STATUS", "SEVERITY", "TITLE", "LED BY", "IN FORCE", "OPENED"}}
			for _, raw := range list.Incidents {
				var v api.Incident
				if err := term.Unmarshal(raw, &v); err != nil {
					return fmt.Errorf("read an incident: %w", err)
				}
				rows = append(rows, []string{v.ID, string(v.Status), severityText(&v), c.Titled(v.Title, 48, v.Kind == incident.Exercise), term.Dash(c.Person(v.Lead)), strconv.Itoa(v.InForce), term.Until(v.OpenedAt, c.Now())})
			}
			term.Table(c.Stdout, rows)
			if texts {
				c.printFound(list.Found, list.Cut, list.Searched, list.After)
				return nil
			}
			if list.After != "" {
				c.Printf("%d of %d; more: --after %s\n", len(list.Incidents), list.Total, list.After)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.BoolVar(&all, "all", false, "include closed incidents")
	f.BoolVar(&exercises, "exercises", false, "include exercises")
	f.StringVar(&status, "status", "", "only in this status")
	f.StringVar(&severity, "severity", "", "only of this severity")
	f.StringVar(&model, "model", "", "only about this model")
	f.BoolVar(&texts, "texts", false, "with --search: also search notes, hypotheses, evidence and the rest of the timeline")
	f.StringVarP(&words, "search", "q", "", "`words` to find in the title or the subject")
	f.StringVar(&after, "after", "", "last `id` of the previous page")
	f.StringVar(&limit, "limit", "", "maximum number of results")
	return cmd
}

func (c *command) incidentShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show an incident: status, corrections in force, commander, next step", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/incidents/"+url.PathEscape(args[0]), func(v *api.Incident) error {
				var live api.RunList
				_ = c.Fetch(cmd, "/runs?state=live&incident="+url.QueryEscape(v.ID), &live) // not every reader may see runs
				return c.printIncident(v, live.Runs)
			})
		},
	}
}

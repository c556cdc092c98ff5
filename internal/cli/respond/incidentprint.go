package respond

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/stoprows"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// severityText returns the severity, and whether an operator set it.
func severityText(v *api.IncidentRow) term.Text {
	if v.Assumed {
		return term.Textf("%s (assumed)", v.Severity)
	}
	return term.TextOf(v.Severity)
}

// printIncident prints a summary of an incident, with its playbook runs that have not ended.
func (c *command) printIncident(v *api.Incident, runs []api.Run, all bool) {
	c.Printf("%s  %s\n", v.ID, v.Title)
	p := incidentPage{c.Command, v, c.Now(), all, new([]pageRow)}
	p.addStatus()
	p.leaders()
	p.addCorrections()
	p.runs(runs)
	p.facts()
	p.work()
	p.times()
	if all {
		p.addText("Timeline", term.Textf("%s: %s", words.Plural(int64(v.Entries), "entry"), showTimeline.On(v.ID)))
	}
	width := 0
	for _, r := range *p.rows {
		width = max(width, len(r.name))
	}
	for _, r := range *p.rows {
		c.Printf("%-*s  %s\n", width, r.name, r.value)
	}
	for _, w := range v.Warnings {
		c.PrintWarning("%s", term.Prose(w))
	}
	c.warnOfExposed(v)
	c.WarnOfExclusion(v.Excluded)
	c.printReachAndTold(v)
	c.printBlockHints(v)
	c.printUnstartedDeadlines(v)
	c.printSteps(v)
}

// incidentPage collects the rows of an incident's summary.
type incidentPage struct {
	*term.Command
	v    *api.Incident
	now  time.Time
	all  bool // include what Andon recorded by itself
	rows *[]pageRow
}

type pageRow struct {
	name  string
	value term.Text
}

func (p incidentPage) row(name, value string) { p.addText(name, term.TextOf(value)) }

func (p incidentPage) addText(name string, value term.Text) {
	if !value.IsEmpty() {
		*p.rows = append(*p.rows, pageRow{name, value})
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
	p.addText("Status", term.Textf("%s, %s, %s %s", status, severityText(&v.IncidentRow), what, words.Until(since, p.now)))
	if v.Kind == incident.Exercise {
		p.row("Type", "EXERCISE (no requests are refused)")
	}
	p.row("Requests", v.MatchingRequests.Describe())
	if v.NoSubject && !v.Status.Contained() {
		p.row("Requests", api.NoSubjectText)
	}
	if x := v.Affected; x.IsCounted() && !x.IsOfAllModels && (x.Requests > 0 || x.Restricted.Describe() != "") {
		served := "Gateways served " + x.Qualify(words.Plural(x.Requests, "matching request")) + " during the incident."
		p.row("Affected", words.Join(" ", served, x.Restricted.Describe()))
	}
}

func (p incidentPage) addCorrections() {
	name := "Corrections" // only on the first row
	for _, x := range stoprows.MergeInIncident(p.v.Corrections) {
		if x.Status.Ended() {
			continue
		}
		parts := []term.Text{term.Textf("%s  %s", x.ID, x.Says+stoprows.DescribeCopies(x.Copies))}
		if x.Assessment != nil {
			parts = append(parts, term.TextOf(term.Status(term.DescribeVerdict(x.Assessment.Verdict, x.NoMatchYet))))
		}
		if x.Owner != "" {
			parts = append(parts, term.Textf("(owner: %s)", p.Person(x.Owner)))
		}
		p.addText(name, term.JoinTexts("  ", parts...))
		for _, doubt := range x.Assessment.ListDoubts() {
			p.addText("", term.Textf("  %s", term.DescribeDoubt(doubt)))
		}
		if x.Assessment == nil && x.Warning != "" {
			p.addText("", term.Textf("%s %s", term.Warning, term.Prose(x.Warning)))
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
		p.addText("Playbook run", term.Textf("%s: %s", text, words.ShowRun.On(r.ID)))
		if r.StopGap == nil {
			abort := words.AdvanceRun.With("abort", r.ID, "--reason", "no longer needed")
			p.addText("", term.Textf("If you no longer need this run: %s", abort))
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
	for _, f := range v.Findings {
		p.row("Found", f.DescribeWithSource())
	}
	p.row("Harm", strings.Join(harm, ", "))
	if p.all {
		p.row("Subject", strings.Join(v.Subject.All(), ", "))
		p.row("Cases", strings.Join(v.Cases, ", "))
	}
	marking := describeMarking(v.TLP, v.Restricted)
	if p.all {
		marking = cmp.Or(marking, "TLP:"+string(v.TLP))
	}
	p.row("Visibility", marking)
	if v.InternalUse {
		p.row("Internal use", "yes")
	}
	if v.NearMiss != nil {
		p.row("Near miss", v.NearMiss.Pattern+" (harm prevented by "+v.NearMiss.Barrier+")")
	}
	p.row("Merged from", strings.Join(v.Merged, ", "))
	p.row("Split into", strings.Join(v.Splits, ", "))
	p.row("Split from", v.SplitFrom)
}

// describeMarking says who may see a record. It returns "" for the default marking.
func describeMarking(tlp incident.TLP, isRestricted bool) string {
	switch {
	case isRestricted:
		return "TLP:" + string(tlp) + ", need to know"
	case tlp == "AMBER":
		return ""
	}
	return "TLP:" + string(tlp)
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

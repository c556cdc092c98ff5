// Package document lays out an after-action review for people: as sections of plain text, from which
// Markdown, a printable HTML page, the console's page and the command line's output are made.
//
// No text of a review is ever markup: each format escapes all of it, and no control character gets
// through. The package does no I/O.
package document

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/markdown"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Section is one part of a review. Its texts are plain, and each is one line.
type Section struct {
	Name  string // that of its item, if it is one
	Title string
	Lines []api.Sentence
	Code  string // a file, after the lines

	Detail bool // the section is empty or part of the full record, so a short view can leave it out
}

// Titles has the title of each item that an operator can be asked for.
var Titles = map[string]string{
	"origins": "Cause category", "let_through": "Contributing factors", "surprised": "What surprised us", "went_well": "What went well",
	"actions": "Action items", "plan": "Plan changes", "disclosure": "Disclosure",
	"description": "What happened", "affected": "Who was harmed", "cause": "Why it happened",
	"started_at": "Start of the incident", "ended_at": "End of the incident",
}

// Command returns a command that answers an item of Titles or records a time, with placeholders in capitals.
func Command(id, item string) string {
	if IsTime(item) {
		return words.Command("incidents", "time", id, item, "TIME", "--reason", "TEXT")
	}
	return words.Command(append([]string{"postmortems"}, map[string][]string{
		"description": {"update", id, "--description", "TEXT"},
		"affected":    {"update", id, "--affected", "TEXT"},
		"cause":       {"update", id, "--cause", "TEXT"},
		"origins":     {"update", id, "--origin", "CAUSE"},
		"let_through": {"update", id, "--let-through", "none"},
		"surprised":   {"update", id, "--surprised", "TEXT"},
		"went_well":   {"update", id, "--went-well", "TEXT"},
		"actions":     {"action", id, "TEXT", "--owner", "me", "--due", "14d"},
		"plan":        {"update", id, "--plan", "TEXT"},
		"disclosure":  {"disclose", id, "withheld", "--reason", "TEXT"},
	}[item]...)...)
}

// IsTime reports whether an unknown item is one of the incident's times, and not a finding of the postmortem.
func IsTime(item string) bool { return strings.HasSuffix(item, "_at") }

// Plain returns a text as one line, without characters that mislead a screen.
func Plain(text string) string { return markdown.Flatten(text) }

// Time formats a time as all formats show it.
func Time(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05") }

// Seconds formats a duration.
func Seconds(s float64) string { return afteraction.Span(time.Duration(s * float64(time.Second))) }

// Standing says in one line what state a review is in.
func Standing(v *api.AfterActionRow) string {
	switch day := v.Due.UTC().Format("Mon 2006-01-02"); {
	case v.State == afteraction.Waived:
		return "waived by " + api.LabelInSentences(v.CompletedBy) + ": " + Plain(v.Waived)
	case v.State == afteraction.Complete:
		return "completed by " + api.LabelInSentences(v.CompletedBy) + " on " + v.CompletedAt.UTC().Format(time.DateOnly)
	case v.State == afteraction.Pending && len(v.Reasons) > 0:
		return "draft, due five business days after the incident is contained"
	case v.Late:
		return "draft, OVERDUE since " + day
	case !v.Due.IsZero():
		return "draft, due " + day
	}
	return "optional draft"
}

// StandingOf is Standing, and says who has changed a review since it was completed.
func StandingOf(v *api.AfterAction) string {
	text := Standing(&v.AfterActionRow)
	if len(v.Changed) > 0 {
		text += ", changed since completion" + labelled(" by ", strings.Join(v.ChangedBy, ", "))
	}
	return text
}

// Head returns the lines below the title on a screen, which leave out the default sharing label.
func Head(v *api.AfterAction) []string { return composeHead(v, v.TLP != incident.DefaultTLP) }

// composeHead returns the lines below the title. An export always needs its label, because it is passed on.
func composeHead(v *api.AfterAction, withLabel bool) []string {
	first := StandingOf(v)
	if v.Severity != "" {
		first = string(v.Severity) + ", " + first
	}
	if v.Exercise {
		first = "EXERCISE, " + first
	}
	first = words.EndSentence(v.ID + ": " + first)
	if withLabel {
		first += " Sharing label: TLP:" + string(v.TLP) + "."
	}
	lines := []string{Plain(first)}
	if why := afteraction.Whys(v.Reasons); len(why) > 0 {
		lines = append(lines, "This postmortem is required because "+words.And(why)+".")
	}
	return append(lines, strings.TrimSpace(Filled(v)+" Times are in UTC, and #N refers to audit log entry N."))
}

// Filled says how much of a draft the ledger has filled; "" once the review is done, where it would read as unfinished.
func Filled(v *api.AfterAction) string {
	if v.State == afteraction.Complete || v.State == afteraction.Waived {
		return ""
	}
	return fmt.Sprintf("Andon filled in %d of %d items from the audit log.", v.FromLedger, len(v.Items))
}

// recordSections names the sections that list the full record of the incident, or that the first page repeats.
var recordSections = []string{"durations", "delays", "origins", "restrictions", "decisions", "told", "restoration", "people", "timeline"}

// Sections returns the parts of a review, in the order of reading.
func Sections(v *api.AfterAction) (out []Section) {
	add := func(name, title, none string, lines []api.Sentence) {
		if len(lines) == 0 && none == "" {
			return
		}
		s := Section{Name: name, Title: cmp.Or(title, Titles[name]), Detail: len(lines) == 0 || slices.Contains(recordSections, name)}
		if len(lines) == 0 {
			lines = texts(none)
		}
		for _, l := range lines {
			l.Text = Plain(l.Text)
			s.Lines = append(s.Lines, l)
		}
		out = append(out, s)
	}
	const missing = "Not filled in yet."
	out = listFirstPage(v)
	if len(v.Changed) > 0 {
		add("changed", "Changes since completion", "", append(texts("These audit log entries were added after "+api.LabelInSentences(v.CompletedBy)+
			" completed the postmortem. The text and figures include them, so they may differ from what "+api.LabelInSentences(v.CompletedBy)+" saw. The answers, causes and plan changes have not changed."), v.Changed...))
	}
	add("summary", "Key events", "", v.Summary)
	add("durations", "Response times", "", durations(v))
	add("delays", "Longest delays", "The timeline shows no delays.", delays(v.Delays))
	add("unanswered", "Undelivered or unacknowledged notices", "None.", v.Unanswered)
	add("refused", "Refused commands", "None.", v.Refused)
	add("origins", "", missing, chosen(v.Findings.Origins, afteraction.Origins))
	add("let_through", "", "The audit log shows no contributing factors. "+missing, letThrough(v))
	add("surprised", "", missing, texts(strings.Split(v.Findings.Surprised, "\n")...))
	add("went_well", "", missing, texts(strings.Split(v.Findings.WentWell, "\n")...))
	add("actions", "", missing, append(actions("", v.Actions), texts(labelled("No action items are needed: ", v.Findings.NoActions))...))
	add("ideas", "Ideas without an owner or due date", "", actions("", v.Ideas))
	add("plan", "", missing, planLines(v))
	out[len(out)-1].Code = v.Plan.YAML
	if lacksPlan(v) && v.Findings.Plan == "" {
		out[len(out)-1].Detail = true
	}
	add("recurrence", "Similar incidents", "No incident in the past year had the same threat, or the same root cause and contributing factor on the same model.", recurrences(v.Recurs))
	add("disclosure", "", "Not decided yet.", disclosure(v))
	add("restrictions", "Corrections", "None.", v.Restrictions)
	add("decisions", "Decisions and approvals", "", v.Decisions)
	add("told", "Notices sent", "No notices were sent.", v.Told)
	add("restoration", "Evals and restorations", "", v.Restoration)
	add("people", "Participants", "", v.People)
	add("timeline", "Audit log", "", v.Timeline)
	if last := &out[len(out)-1]; v.Truncated {
		last.Lines = append(last.Lines, texts("The incident has more audit log entries than a postmortem can include. To see them: andon incidents timeline "+v.ID)...)
	}
	return out
}

// texts returns a line for each text that is not empty.
func texts(all ...string) (lines []api.Sentence) {
	for _, text := range all {
		if strings.TrimSpace(text) != "" {
			lines = append(lines, api.Sentence{Text: text})
		}
	}
	return lines
}

func labelled(label, text string) string {
	if text == "" {
		return ""
	}
	return label + text
}

func figure(label, value, status, note string) string {
	switch status {
	case "unknown":
		value = "unknown"
	case "estimated":
		value += ", estimated"
	}
	if note != "" {
		value += " (" + note + ")"
	}
	return words.Capital(label) + ": " + value + "."
}

func durations(v *api.AfterAction) (lines []api.Sentence) {
	for _, d := range v.Durations {
		value := ""
		if d.Seconds != nil {
			value = Seconds(*d.Seconds)
		}
		lines = append(lines, texts(figure(d.Says, value, d.Status, d.Note))...)
	}
	value := ""
	if n := v.Exposure.Requests; n != nil {
		value = words.Plural(*n, "request") + " served after the first signal that the containment would have restricted"
	}
	exposure := figure("requests during the response", value, v.Exposure.Status, v.Exposure.Note)
	if v.Exposure.Requests == nil && len(v.Found) > 0 {
		return lines // The impact has the number of requests.
	}
	if v.Exposure.Requests != nil {
		exposure += " This measures the response. For the whole incident, see Impact."
	}
	if n := v.Exposure.Cut; n > 0 {
		exposure += " This does not include " + words.Plural(int64(n), "running request") + " that the correction ended."
	}
	return append(lines, texts(exposure)...)
}

func delays(all []api.Delay) (lines []api.Sentence) {
	for _, d := range all {
		text := Seconds(d.Seconds) + " spent waiting for " + d.WaitedFor + "."
		if d.While != "" {
			text = Seconds(d.Seconds) + " passed while " + d.While + "."
		}
		lines = append(lines, api.Sentence{At: d.From, Text: text, Entries: d.Entries})
	}
	return lines
}

func chosen(names []string, of afteraction.Choices) (lines []api.Sentence) {
	for _, name := range names {
		lines = append(lines, texts(words.Capital(of.Says(name))+".")...)
	}
	return lines
}

func letThrough(v *api.AfterAction) []api.Sentence {
	lines := chosen(v.Findings.LetThrough, afteraction.LetThrough)
	if len(lines) > 0 {
		return lines
	}
	for _, c := range listDraftedCauses(v) {
		lines = append(lines, texts(words.Capital(afteraction.LetThrough.Says(c.Cause))+": "+c.Why+".")...)
	}
	return lines
}

// Action describes an action or an idea in one line.
func Action(a *api.CorrectiveAction) string {
	facts := []string{cmp.Or(api.LabelInSentences(a.Owner), "no owner"), "no due date", a.Status}
	if !a.Due.IsZero() {
		facts[1] = "due " + a.Due.UTC().Format(time.DateOnly)
	}
	if a.Late {
		facts[2] = "OVERDUE"
	}
	return Plain(a.ID + ": " + a.Text + " (" + strings.Join(facts, ", ") + labelled("; evidence: ", a.Evidence) + labelled("; ", a.Reason) + ")")
}

func actions(prefix string, all []api.CorrectiveAction) (lines []api.Sentence) {
	for i := range all {
		lines = append(lines, texts(prefix+Action(&all[i]))...)
	}
	return lines
}

// PlanLeft says why a review still lacks what changes in the plan.
func PlanLeft(p *api.PlanPatch) string {
	if len(p.ByHand) == 0 || p.YAML != "" && !p.Applied {
		return p.Says
	}
	return "Record what you did about these manual plan changes: " + strings.Join(p.ByHand, " ")
}

func planLines(v *api.AfterAction) []api.Sentence {
	p := &v.Plan
	all := []string{p.Says}
	if p.Applied && len(p.ByHand) > 0 {
		all[0] = "The active plan includes " + p.File + ". You still need to make the manual changes below."
	} else if p.Applied {
		all[0] = "The active plan includes the proposed change."
	}
	for _, c := range p.Changes {
		all = append(all, "The proposed file adds "+c+".")
	}
	for _, problem := range p.Problems {
		all = append(all, "Fix this problem before you apply the file: "+problem)
	}
	all = append(all, p.ByHand...)
	if answer := strings.TrimSpace(v.Findings.Plan); answer != "" { // it may reject the proposal
		for i := range all {
			all[i] = labelled("Andon's proposal: ", all[i])
		}
		for line := range strings.Lines(answer) {
			all = append(all, labelled("The operator's answer: ", strings.TrimSpace(line)))
		}
	}
	return texts(all...)
}

func recurrences(all []api.Recurrence) (lines []api.Sentence) {
	for _, r := range all {
		text := r.ID + " (" + r.Title + ") had " + r.Same + "."
		if len(r.Actions) == 0 {
			text += " That incident led to no action items."
		}
		lines = append(append(lines, api.Sentence{At: r.At, Text: text}), actions(r.ID+" led to ", r.Actions)...)
	}
	return lines
}

func disclosure(v *api.AfterAction) []api.Sentence {
	d := v.Disclosure
	if d == nil {
		return nil
	}
	lines := []api.Sentence{{At: d.At, Text: api.LabelInSentences(d.By) + " decided: " + afteraction.Disclosures.Says(d.Decision) + ". Reason: " + d.Reason}}
	if !d.Until.IsZero() {
		lines = append(lines, texts("The disclosure decision must be revisited by "+d.Until.UTC().Format(time.DateOnly)+".")...)
	}
	lines = append(lines, texts(labelled("Text: ", d.Text))...)
	for _, h := range afteraction.Hazards {
		if yes, answered := d.Hazards[h.Name]; answered {
			lines = append(lines, texts(h.Says+map[bool]string{true: " Yes.", false: " No."}[yes])...)
		}
	}
	return lines
}

// Refs returns the numbers of entries as "#12 #14".
func Refs(entries []uint64) string {
	refs := slicesx.Map(entries, func(n uint64) string { return fmt.Sprint("#", n) })
	return strings.Join(refs, " ")
}

// Publish returns the command that sends the disclosed text as a notice; "" if none is disclosed.
// The subject has nothing of the incident, since only the text was checked for disclosure.
func Publish(v *api.AfterAction) string {
	d := v.Disclosure
	if d == nil || d.Decision != afteraction.Public && d.Decision != afteraction.Limited {
		return ""
	}
	args := []string{"notices", "send", "--to", map[bool]string{true: "public", false: "customers"}[d.Decision == afteraction.Public],
		"--subject", "Incident report", "--text", Plain(d.Text)}
	if !strings.HasPrefix(v.ID, "v-") {
		args = append(args, "--incident", v.ID)
	}
	return words.Command(args...)
}

// EndOf returns the last second of a day.
func EndOf(day time.Time) time.Time { return day.Add(24*time.Hour - time.Second) }

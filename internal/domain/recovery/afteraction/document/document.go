// Package document lays out an after-action review for people: as sections of plain text, from which
// Markdown, a printable HTML page, the console's page and the command line's output are made.
//
// No text of a review is ever markup: each format escapes all of it, and no control character gets
// through. The package does no I/O.
package document

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Section is one part of a review. Its texts are plain, and each is one line.
type Section struct {
	Name  string // that of its item, if it is one
	Title string
	Lines []api.Sentence
	Code  string // a file, after the lines
}

// Titles has the title of each item that an operator can be asked for.
var Titles = map[string]string{
	"origins": "Where it came from", "let_through": "What let it through", "surprised": "What surprised us", "went_well": "What went well",
	"actions": "Actions", "plan": "What changes in the plan", "disclosure": "Disclosure",
}

// Command returns a command that answers an item of Titles, with example values.
func Command(id, item string) string {
	return words.Command(append([]string{"postmortems"}, map[string][]string{
		"origins":     {"answer", id, "--origin", "misuse"},
		"let_through": {"answer", id, "--let-through", "none"},
		"surprised":   {"answer", id, "--surprised", "what we did not expect"},
		"went_well":   {"answer", id, "--went-well", "what worked"},
		"actions":     {"action", id, "what is to be done", "--owner", "me", "--due", "14d"},
		"plan":        {"answer", id, "--plan", "what changes, or why nothing does"},
		"disclosure":  {"disclose", id, "withheld", "--reason", "TEXT"},
	}[item]...)...)
}

// Plain returns a text as one line, without characters that mislead a screen.
func Plain(text string) string {
	return strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		if words.Misleads(r) {
			return ' '
		}
		return r
	}, text)), " ")
}

// Time formats a time as all formats show it.
func Time(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05") }

// Seconds formats a duration.
func Seconds(s float64) string { return afteraction.Span(time.Duration(s * float64(time.Second))) }

// Standing says in one line what state a review is in.
func Standing(v *api.AfterActionRow) string {
	switch day := v.Due.UTC().Format("Mon 2006-01-02"); {
	case v.State == afteraction.Waived:
		return "waived by " + v.CompletedBy + ": " + Plain(v.Waived)
	case v.State == afteraction.Complete:
		return "completed by " + v.CompletedBy + " on " + v.CompletedAt.UTC().Format(time.DateOnly)
	case v.State == afteraction.Pending && len(v.Reasons) > 0:
		return "draft, due five working days after containment"
	case v.Late:
		return "draft, OVERDUE since " + day
	case !v.Due.IsZero():
		return "draft, due " + day
	}
	return "draft, not required"
}

// StandingOf is Standing, and says who has changed a review since it was completed.
func StandingOf(v *api.AfterAction) string {
	text := Standing(&v.AfterActionRow)
	if len(v.Changed) > 0 {
		text += ", CHANGED SINCE" + labelled(" by ", strings.Join(v.ChangedBy, ", "))
	}
	return text
}

// Head returns the lines below the title.
func Head(v *api.AfterAction) []string {
	first := StandingOf(v)
	if v.Severity != "" {
		first = string(v.Severity) + ", " + first
	}
	if v.Exercise {
		first = "EXERCISE, " + first
	}
	lines := []string{Plain("TLP:" + string(v.TLP) + ". " + v.ID + ": " + first + ".")}
	if why := afteraction.Whys(v.Reasons); len(why) > 0 {
		lines = append(lines, "Required because "+strings.Join(why, "; ")+".")
	}
	return append(lines, strings.TrimSpace(Filled(v)+" Times are UTC; #N is ledger entry N."))
}

// Filled says how much of a draft the ledger has filled; "" once the review is done, where it would read as unfinished.
func Filled(v *api.AfterAction) string {
	if v.State == afteraction.Complete || v.State == afteraction.Waived {
		return ""
	}
	return fmt.Sprintf("%d of its %d items are filled from the ledger.", v.FromLedger, len(v.Items))
}

// Sections returns the parts of a review, in the order of reading.
func Sections(v *api.AfterAction) (out []Section) {
	add := func(name, title, none string, lines []api.Sentence) {
		if len(lines) == 0 && none == "" {
			return
		}
		if len(lines) == 0 {
			lines = texts(none)
		}
		s := Section{Name: name, Title: cmp.Or(title, Titles[name])}
		for _, l := range lines {
			l.Text = Plain(l.Text)
			s.Lines = append(s.Lines, l)
		}
		out = append(out, s)
	}
	const missing = "Not answered yet."
	if len(v.Changed) > 0 {
		add("changed", "Changed since it was completed", "", append(texts("These entries came after "+v.CompletedBy+
			" completed the review. Texts and figures below include them, and may differ from what "+v.CompletedBy+" saw. The answers, the causes and the change of the plan are as completed."), v.Changed...))
	}
	threat := "No threat of the plan was named for it, or found from its first signal."
	if len(v.Threats) > 0 {
		threat = "It matched the threat " + strings.Join(v.Threats, " and the threat ") + "."
	}
	add("summary", "What happened", "", append(v.Summary[:len(v.Summary):len(v.Summary)], texts(threat)...))
	add("durations", "How long it took", "", durations(v))
	add("delays", "What delayed us", "The timeline has no gap.", delays(v.Delays))
	add("unanswered", "Unanswered messages", "None.", v.Unanswered)
	add("refused", "Refused commands", "None.", v.Refused)
	add("origins", "", missing, chosen(v.Findings.Origins, afteraction.Origins))
	add("let_through", "", "The ledger shows no cause. "+missing, letThrough(v))
	add("surprised", "", missing, texts(strings.Split(v.Findings.Surprised, "\n")...))
	add("went_well", "", missing, texts(strings.Split(v.Findings.WentWell, "\n")...))
	add("actions", "", missing, append(actions("", v.Actions), texts(labelled("No action is needed: ", v.Findings.NoActions))...))
	add("ideas", "Ideas, without an owner or a date", "", actions("", v.Ideas))
	add("plan", "", missing, planLines(v))
	out[len(out)-1].Code = v.Plan.YAML
	add("recurrence", "Has it happened before", "Not within a year: no incident had the same threat, or the same two causes on one model.", recurrences(v.Recurs))
	add("disclosure", "", "Not decided yet.", disclosure(v))
	add("restrictions", "What was restricted", "Nothing.", v.Restrictions)
	add("decisions", "Decisions and approvals", "", v.Decisions)
	add("told", "Who was told", "No notice was sent.", v.Told)
	add("restoration", "Evaluation and restoration", "", v.Restoration)
	add("people", "Who took part", "", v.People)
	add("timeline", "Timeline", "", v.Timeline)
	if last := &out[len(out)-1]; v.Truncated {
		last.Lines = append(last.Lines, texts("There are more entries, which this review does not cover: andon incidents timeline "+v.ID)...)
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
		value = words.Plural(*n, "request") + " served in the scope of the first restriction, between the first signal and its effect"
	}
	exposure := figure("exposure", value, v.Exposure.Status, v.Exposure.Note)
	if n := v.Exposure.Cut; n > 0 {
		exposure += " Not counted: " + words.Plural(int64(n), "running request") + " that the restriction cut."
	}
	return append(lines, texts(exposure)...)
}

func delays(all []api.Delay) (lines []api.Sentence) {
	for _, d := range all {
		lines = append(lines, api.Sentence{At: d.From, Text: Seconds(d.Seconds) + ", waiting for " + d.WaitedFor + ".", Entries: d.Entries})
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
	for _, c := range v.Drafted {
		lines = append(lines, texts(words.Capital(afteraction.LetThrough.Says(c.Cause))+": "+c.Why+".")...)
	}
	return lines
}

// Action describes an action or an idea in one line.
func Action(a *api.CorrectiveAction) string {
	facts := []string{cmp.Or(a.Owner, "no owner"), "no date", a.Status}
	if !a.Due.IsZero() {
		facts[1] = "by " + a.Due.UTC().Format(time.DateOnly)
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
	return "Say in your answer what became of this: " + strings.Join(p.ByHand, " ")
}

func planLines(v *api.AfterAction) []api.Sentence {
	p := &v.Plan
	all := []string{p.Says}
	if p.Applied && len(p.ByHand) > 0 {
		all[0] = "The plan in force has " + p.File + ". That file does not include the changes below that have to be made by hand."
	} else if p.Applied {
		all[0] = "The plan in force has the proposed change."
	}
	for _, c := range p.Changes {
		all = append(all, "It adds "+c+".")
	}
	for _, problem := range p.Problems {
		all = append(all, "Correct this first: "+problem)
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
			text += " It led to no action."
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
	lines := []api.Sentence{{At: d.At, Text: d.By + " decided: " + afteraction.Disclosures.Says(d.Decision) + ". Reason: " + d.Reason}}
	if !d.Until.IsZero() {
		lines = append(lines, texts("It is decided again by "+d.Until.UTC().Format(time.DateOnly)+".")...)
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

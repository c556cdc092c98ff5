package thread

import (
	"cmp"
	"fmt"
	"strings"

	"andon/internal/domain/execution/notice"
	"andon/internal/lib/words"
	"andon/plan"
)

// noEnd stands for the end of restrictions that do not expire.
const noEnd = "further notice"

// PromisePrefix begins the line that promises the next update, whose time follows it.
const PromisePrefix = "Next update: by "

const (
	topic       = `{{if .Model}}restricted access to {{.Model}}{{else}}{{if .What}}restricted access to models{{else}}%sincident {{.Incident}}{{end}}{{end}}`
	whatChanged = "{{with .WhatChanged}}What we changed:{{range .}}\n- {{.}}{{end}}\n\n{{end}}"
	facts       = `{{range .What}}
- {{.}}{{end}}

` + whatChanged + `{{with .Changes}}Changes since our last message:{{range .}}
- {{.}}{{end}}

{{end}}` + terms
	terms = `{{with .Since}}From: {{.}}
{{end}}{{if .What}}Until: {{with .Until}}{{.}}{{else}}` + noEnd + `{{end}}
{{end}}{{with .Reason}}Reason: {{.}}
{{end}}{{with .Instead}}Fallback model: {{.}}. {{$.Differences}}
The fallback model serves affected requests instead, unless another restriction refuses them.
{{end}}`
	next   = "{{with .NextUpdate}}" + PromisePrefix + "{{.}}\n{{end}}{{with .Page}}Details: {{.}}\n{{end}}"
	appeal = "{{with .Appeal}}If you think this is a mistake, you can appeal: {{.}}\n{{end}}"
	ended  = `{{if .What}}These restrictions no longer apply{{with .Until}} as of {{.}}{{end}}:{{range .What}}
- {{.}}{{end}}{{else}}{{if .Since}}The restrictions that we wrote to you about no longer apply{{with .Until}} as of {{.}}{{end}}.
Any other restrictions still apply.{{else}}The incident is over, and its restrictions have ended.{{end}}{{end}}

` + whatChanged + `{{if .What}}{{with .Since}}Start of the restrictions: {{.}}
{{end}}{{with .Reason}}Reason for the restrictions: {{.}}
{{end}}Any other restrictions still apply.
{{end}}{{with .Page}}Details: {{.}}{{end}}`
)

// changesFirst is an update to staff, in which What has only the restrictions that have not changed.
const changesFirst = `Changes since our last message:{{range .Changes}}
- {{.}}{{end}}

` + whatChanged + `{{with .What}}These restrictions still apply:{{range .}}
- {{.}}{{end}}

{{end}}Until: {{with .Until}}{{.}}{{else}}` + noEnd + `{{end}}
{{with .Reason}}Reason: {{.}}
{{end}}{{with .Instead}}Fallback model: {{.}}.{{with $.Differences}} {{.}}{{end}}
{{end}}`

// The parts of the templates for audiences that read sentences.
const (
	paragraphs       = "{{range .What}}{{.}}\n\n{{end}}"
	endedInSentences = `{{if .What}}` + paragraphs + whatChanged + `{{with .Since}}From: {{.}}
{{end}}{{with .Until}}Until: {{.}}
{{end}}{{with .Reason}}Reason: {{.}}
{{end}}Any other restrictions still apply.
{{else}}{{if .Since}}The restrictions that we wrote to you about no longer apply{{with .Until}} as of {{.}}{{end}}.
Any other restrictions still apply.{{else}}%s{{end}}

` + whatChanged + `{{end}}{{with .Page}}Details: {{.}}{{end}}`
	greeting = "Hello {{.You}},\n\n"
)

var subjectPrefixes = map[string]string{notice.First: "Notice: ", notice.Update: "Update: ", notice.Last: "Ended: "}

// Builtin returns Andon's own template for an audience and a kind of message.
func Builtin(audience, kind string) plan.Template {
	t := plan.Template{Audience: audience, Kind: kind, Subject: chooseSubject(audience, kind)}
	switch {
	case IsCaller(audience):
		t.Text = greeting + chooseSentences(kind, "", next+appeal, "The matter that we wrote to you about no longer affects you.")
	case audience == notice.Public:
		t.Text = chooseSentences(kind, "This is an update to our earlier message.", next, "The incident is over, and its restrictions have ended.")
	case audience == notice.Staff && kind == notice.Update:
		t.Text = "{{if .Changes}}" + changesFirst + next + "{{else}}" + chooseList(kind) + "{{end}}"
	case audience == notice.Staff:
		t.Text = chooseList(kind)
	case (audience == notice.Authorities || audience == notice.Peers) && kind != notice.Last:
		const incident = "{{with .Title}}Incident: {{.}}\n{{end}}{{with .Severity}}Severity: {{.}}\n{{end}}{{with .Harms}}Harms: {{.}}\n{{end}}\n"
		t.Text = greeting + incident + chooseList(kind)
	default:
		t.Text = greeting + chooseList(kind)
	}
	return t
}

func chooseSubject(audience, kind string) string {
	prefix := subjectPrefixes[kind]
	const ofModels = "{{with .Model}}restricted access to {{.}}{{else}}"
	switch {
	case IsCaller(audience) && kind == notice.Last:
		return prefix + ofModels + "{{if .What}}restrictions on your account{{else}}the matter that we wrote to you about{{end}}{{end}}"
	case IsCaller(audience):
		return prefix + ofModels + "{{if .What}}restrictions on your account{{else}}service incident{{end}}{{end}}"
	case audience == notice.Public && kind == notice.First: // the title of a page
		return "{{with .Model}}Restricted access to {{.}}{{else}}Service incident{{end}}"
	case audience == notice.Public && kind == notice.Last: // restrictions can be over while their incident is open
		return prefix + ofModels + "{{if .Since}}the restrictions of the {{end}}service incident{{end}}"
	case audience == notice.Public:
		return prefix + ofModels + "service incident{{end}}"
	}
	part := ""
	if kind == notice.Last {
		part = "{{if .Since}}the restrictions of {{end}}"
	}
	subject := prefix + fmt.Sprintf(topic, part)
	if audience == notice.Staff {
		subject += " ({{.Incident}})"
	}
	return subject
}

// chooseList returns the text of a message that lists the restrictions.
func chooseList(kind string) string {
	switch kind {
	case notice.First:
		return "{{if .What}}These restrictions apply:{{else}}We are investigating an incident.{{end}}" + facts + next
	case notice.Update:
		return "{{if .What}}This is the current state of the restrictions:{{else}}We are still working on the incident.{{end}}" + facts + next
	}
	return ended
}

// chooseSentences returns the text of a message that has a paragraph for each restriction. over is the last message
// of a thread without restrictions.
func chooseSentences(kind, updateOpening, footer, over string) string {
	switch kind {
	case notice.First:
		return "{{if .What}}" + paragraphs + "{{else}}We are investigating an incident.\n\n{{end}}" + whatChanged + terms + footer
	case notice.Update:
		opening := "{{if .What}}" + updateOpening + "{{else}}We are still working on the incident.{{end}}\n\n"
		return opening + "{{range .Changes}}{{.}}\n\n{{end}}" + paragraphs + whatChanged + terms + footer
	}
	return fmt.Sprintf(endedInSentences, over)
}

// Write returns the subject and the text of a message, by the plan's template or else Andon's own.
// p may be nil.
func Write(p *plan.Plan, audience, kind string, f *notice.Fields) (subject, text string) {
	builtin := Builtin(audience, kind)
	own := cmp.Or(p.Template(audience, kind), &builtin)
	return Shorten(first(f, own.Subject, builtin.Subject), notice.MaxSubject-prefixRoom, true), Shorten(first(f, own.Text, builtin.Text), notice.MaxText-prefixRoom, false)
}

// prefixRoom is left in a subject and a text for EXERCISE and a TLP label, in bytes.
const prefixRoom = 40

// first returns the first template that gives a text, so that a message is never empty.
func first(f *notice.Fields, templates ...string) string {
	for _, t := range templates {
		if text, err := notice.Render(t, f); err == nil && text != "" {
			return text
		}
	}
	return ""
}

// Subject returns a subject for a text that has none: its first line. A line that is too long
// ends with its last whole sentence or word.
func Subject(text string) string {
	const most = 78 // the recommended length of a line in a mail
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	subject := Shorten(line, most, true)
	if subject == Shorten(line, len(line), true) {
		return subject
	}
	if lastPeriod := strings.LastIndex(subject, ". "); lastPeriod > most/2 {
		return subject[:lastPeriod+1]
	}
	if lastSpace := strings.LastIndexByte(subject, ' '); lastSpace > most/2 {
		return subject[:lastSpace] + "…"
	}
	return subject
}

// Shorten cuts a text to at most so many bytes, and removes characters that can mislead a reader.
func Shorten(text string, most int, oneLine bool) string {
	if text = strings.Join(strings.FieldsFunc(text, words.Misleads), ""); oneLine {
		text = strings.Join(strings.Fields(text), " ")
	}
	if len(text) > most {
		text = strings.ToValidUTF8(text[:most-len("…")], "") + "…"
	}
	return text
}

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

{{end}}{{with .Since}}From: {{.}}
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

// Builtin returns Andon's own template for an audience and a kind of message.
func Builtin(audience, kind string) plan.Template {
	prefix := map[string]string{notice.First: "Notice: ", notice.Update: "Update: ", notice.Last: "Ended: "}[kind]
	part, publicPart := "", "" // restrictions can be over while their incident is open
	if kind == notice.Last {
		part, publicPart = "{{if .Since}}the restrictions of {{end}}", "{{if .Since}}the restrictions of the {{end}}"
	}
	t := plan.Template{Audience: audience, Kind: kind, Subject: prefix + fmt.Sprintf(topic, part)}
	greeting, toCalls, onCalls, more := "Hello {{.You}},\n\n", "", "", next
	switch audience {
	case notice.Staff:
		greeting, t.Subject = "", t.Subject+" ({{.Incident}})"
	case notice.Public: // the first subject is the title of a page, and each is the title of an entry in the feed
		greeting, t.Subject = "", prefix+"{{with .Model}}restricted access to {{.}}{{else}}"+publicPart+"service incident{{end}}"
		if kind == notice.First {
			t.Subject = "{{with .Model}}Restricted access to {{.}}{{else}}Service incident{{end}}"
		}
	case notice.Authorities, notice.Peers:
		if kind != notice.Last {
			greeting += "{{with .Title}}Incident: {{.}}\n{{end}}{{with .Severity}}Severity: {{.}}\n{{end}}{{with .Harms}}Harms: {{.}}\n{{end}}\n"
		}
	case notice.Customers, notice.Dependants:
		toCalls, onCalls, more = " to your requests", " on your requests", next+appeal
	}
	switch kind {
	case notice.First:
		t.Text = greeting + "{{if .What}}These restrictions apply" + toCalls + ":{{else}}We are investigating an incident.{{end}}" + facts + more
	case notice.Update:
		t.Text = greeting + "{{if .What}}This is the current state of the restrictions" + onCalls + ":{{else}}We are still working on the incident.{{end}}" + facts + more
	default:
		t.Text = greeting + ended
	}
	return t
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

// Subject returns a subject for a text that has none: its first line.
func Subject(text string) string {
	const most = 78 // the recommended length of a line in a mail
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return Shorten(line, most, true)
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

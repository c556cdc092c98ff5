package document

import (
	"bytes"
	"fmt"
	"html/template"
	"strings"

	"andon/api"
	"andon/internal/lib/markdown"
	"andon/internal/lib/mention"
	"andon/internal/lib/words"
)

// Export is a postmortem that is laid out to be passed on.
type Export struct {
	Title    string
	Head     []string
	Sections []Section
}

// NewExport returns a whole postmortem, in which nothing is said twice.
func NewExport(v *api.AfterAction) *Export {
	return &Export{Title: Plain(v.Title), Head: composeHead(v, true), Sections: explainUnknown(dropRepeats(Sections(v), v.ID), v.ID)}
}

// NewSummary returns only the first page of a postmortem. It names no record, so its commands have a placeholder.
func NewSummary(v *api.AfterAction) *Export {
	return &Export{Title: Plain(v.Title), Head: []string{Plain(describeForSummary(v))}, Sections: explainUnknown(listFirstPage(v), "INCIDENT")}
}

// unknownSection names the section with the commands that record what a draft's first page lacks.
const unknownSection = "unknown"

// explainUnknown adds that section, unless the first page lacks nothing.
func explainUnknown(sections []Section, id string) []Section {
	var commands strings.Builder
	for _, s := range sections {
		for _, line := range s.Lines {
			if Titles[line.Unknown] != "" {
				commands.WriteString(Plain(Command(id, line.Unknown)) + "\n")
			}
		}
	}
	if commands.String() == "" {
		return sections
	}
	return append(sections, Section{Name: unknownSection, Title: "Left to record", Code: commands.String(),
		Lines: texts("Some facts are missing from this summary. To record them, run these commands.")})
}

// dropRepeats removes the lines of the full record that an earlier section already has, and the sections that this
// leaves empty. The first page has the root cause.
func dropRepeats(sections []Section, id string) (out []Section) {
	said := map[string]bool{}
	for _, s := range sections {
		var lines []api.Sentence
		for _, line := range s.Lines {
			key := Refs(line.Entries) + " " + line.Text
			if !s.Detail || len(line.Entries) == 0 || !said[key] {
				lines = append(lines, line)
			}
			said[key] = true
		}
		if len(lines) == 0 || s.Name == "origins" {
			continue
		}
		if s.Name == "timeline" {
			s.Title = "Other events"
			lines = append(lines, texts("To read every audit log entry: "+words.ShowPostmortem.On(id, "--full").Command())...)
		} else if len(lines) < len(s.Lines) && s.Name != "restrictions" { // The key events refer to that section by its title.
			s.Title = "Other " + strings.ToLower(s.Title)
		}
		s.Lines = lines
		out = append(out, s)
	}
	return out
}

// HiddenUser stands for the ID of an end user in a document that is passed on.
const HiddenUser = "(ID withheld)"

// HideUsers removes the IDs of end users, because a file that was passed on cannot be erased.
func (x *Export) HideUsers(users []string) {
	x.Title = mention.Hide(x.Title, users, HiddenUser)
	for _, s := range x.Sections {
		for i := range s.Lines {
			s.Lines[i].Text = mention.Hide(s.Lines[i].Text, users, HiddenUser)
		}
	}
}

// Markdown returns the export in CommonMark.
func (x *Export) Markdown() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "# Postmortem: %s\n", markdown.Escape(x.Title))
	for _, line := range x.Head {
		fmt.Fprintf(&b, "\n%s\n", markdown.Escape(line))
	}
	for _, s := range x.Sections {
		fmt.Fprintf(&b, "\n## %s\n\n", s.Title)
		for _, l := range s.Lines {
			if b.WriteString("- "); !l.At.IsZero() {
				fmt.Fprintf(&b, "`%s` ", Time(l.At))
			}
			if b.WriteString(markdown.Escape(l.Text)); len(l.Entries) > 0 {
				fmt.Fprintf(&b, " `%s`", Refs(l.Entries))
			}
			b.WriteByte('\n')
		}
		if s.Code != "" {
			fence := "```"
			for strings.Contains(s.Code, fence) {
				fence += "`"
			}
			language := "yaml"
			if s.Name == unknownSection {
				language = "sh"
			}
			fmt.Fprintf(&b, "\n%s%s\n%s%[1]s\n", fence, language, s.Code)
		}
	}
	return b.Bytes()
}

// Policy is the Content-Security-Policy of the HTML page: it loads and runs nothing.
const Policy = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'"

var page = template.Must(template.New("review").Funcs(template.FuncMap{"time": Time, "refs": Refs}).Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="` + Policy + `">
<title>Postmortem: {{.Title}}</title>
<style>
body { font: 11pt/1.45 system-ui, sans-serif; color: #111; max-width: 48rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere; }
h1 { font-size: 1.5rem; } h2 { font-size: 1.1rem; margin: 1.4em 0 .3em; border-bottom: 1px solid #bbb; break-after: avoid; }
p { margin: .25em 0; break-inside: avoid; } time, small { color: #555; font-size: .85em; font-variant-numeric: tabular-nums; }
pre { font-size: .85em; white-space: pre-wrap; border-left: 3px solid #bbb; padding-left: .8em; }
@page { margin: 18mm; } @media print { body { margin: 0; max-width: none; } }
</style>
<h1>Postmortem: <bdi>{{.Title}}</bdi></h1>
{{range .Head}}<p>{{.}}</p>
{{end}}{{range .Sections}}<h2{{if eq .Name "summary"}} style="break-before: page"{{end}}>{{.Title}}</h2>
{{range .Lines}}<p>{{if not .At.IsZero}}<time>{{time .At}}</time> {{end}}<bdi>{{.Text}}</bdi>{{with .Entries}} <small>{{refs .}}</small>{{end}}</p>
{{end}}{{with .Code}}<pre>{{.}}</pre>
{{end}}{{end}}</html>
`))

// HTML returns the export as one file for printing.
func (x *Export) HTML() ([]byte, error) {
	var b bytes.Buffer
	err := page.Execute(&b, x)
	return b.Bytes(), err
}

// Diff returns a change of the plan as a unified diff, for patch -p1 in the plan's folder.
func Diff(p *api.PlanPatch) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "--- /dev/null\n+++ b/%s\n@@ -0,0 +1,%d @@\n", p.File, strings.Count(p.YAML, "\n"))
	for line := range strings.Lines(p.YAML) {
		b.WriteString("+" + line)
	}
	return b.Bytes()
}

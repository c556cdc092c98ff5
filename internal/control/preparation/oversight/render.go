package oversight

import (
	"bytes"
	"fmt"
	"html/template"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/lib/markdown"
	"andon/internal/lib/slicesx"
)

const (
	entriesColumn  = "Audit log entries"
	checkpointText = "This signed checkpoint covers every entry that the report cites. It does not sign the report's text. " +
		"To check that an export of the audit log contains those entries, save the lines below as a file, and pass it to andon ledger verify with --checkpoint."
	maxCited = 50 // entries that a row lists
)

func formatEntries(entries []uint64) string {
	text := strings.Join(slicesx.Map(entries[:min(len(entries), maxCited)], func(n uint64) string { return "#" + strconv.FormatUint(n, 10) }), ", ")
	if len(entries) > maxCited {
		text += fmt.Sprintf(" and %d more up to #%d, which the JSON format lists", len(entries)-maxCited, entries[len(entries)-1])
	}
	return text
}

func renderMarkdown(r *api.ReadinessReport) []byte {
	var b bytes.Buffer
	writeText := func(heading, title string, paragraphs ...string) {
		b.WriteString(heading + " " + markdown.Escape(title) + "\n")
		for _, text := range paragraphs {
			b.WriteString("\n" + markdown.Escape(text) + "\n")
		}
	}
	writeText("#", r.Title, r.Preface...)
	for _, s := range r.Sections {
		writeRow := func(cells []string, entries string) {
			cells = slicesx.Map(cells, markdown.Escape)
			if s.Cited {
				cells = append(cells, entries)
			}
			b.WriteString("| " + strings.Join(cells, " | ") + " |\n")
		}
		writeText("\n##", s.Title, s.Text...)
		if len(s.Rows) > 0 {
			b.WriteString("\n")
			writeRow(s.Columns, entriesColumn)
			columns := len(s.Columns)
			if s.Cited {
				columns++
			}
			b.WriteString("|" + strings.Repeat(" --- |", columns) + "\n")
		}
		for _, row := range s.Rows {
			writeRow(row.Cells, formatEntries(row.Entries))
		}
	}
	if r.Board { // It cites no entries.
		return b.Bytes()
	}
	writeText("\n##", "Signed checkpoint", checkpointText)
	b.WriteString("\n```text\n" + r.Checkpoint + "```\n")
	return b.Bytes()
}

var page = template.Must(template.New("report").Funcs(template.FuncMap{"entries": formatEntries}).Parse(`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>{{.Title}}</title>
<style>
body { font: 15px/1.5 system-ui, sans-serif; max-width: 62rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: break-word; }
h2 { margin: 2rem 0 0; font-size: 1.2rem; break-after: avoid; }
table { width: 100%; border-collapse: collapse; font-size: .9em; }
th, td { padding: .4rem .75rem .4rem 0; border-bottom: 1px solid #ccc; text-align: left; vertical-align: top; }
tr, pre { break-inside: avoid; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; }
@media print { body { margin: 0; font-size: 10pt; } }
</style></head>
<body><main><h1>{{.Title}}</h1>
{{range .Preface}}<p>{{.}}</p>
{{end}}{{range $s := .Sections}}<h2>{{.Title}}</h2>
{{range .Text}}<p>{{.}}</p>
{{end}}{{if .Rows}}<table>
<thead><tr>{{range .Columns}}<th scope="col">{{.}}</th>{{end}}{{if .Cited}}<th scope="col">` + entriesColumn + `</th>{{end}}</tr></thead>
{{range .Rows}}<tr>{{range .Cells}}<td>{{.}}</td>{{end}}{{if $s.Cited}}<td>{{entries .Entries}}</td>{{end}}</tr>
{{end}}</table>
{{end}}{{end}}{{if not .Board}}<h2>Signed checkpoint</h2>
<p>` + checkpointText + `</p>
<pre>{{.Checkpoint}}</pre>{{end}}</main></body></html>
`))

func renderHTML(r *api.ReadinessReport) ([]byte, error) {
	var b bytes.Buffer
	err := page.Execute(&b, r)
	return b.Bytes(), err
}

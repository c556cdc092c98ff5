package filing

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"andon/api"
	"andon/internal/lib/redact"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

const (
	statusMissing = "missing"
	notYetKnown   = "Not yet known"
)

// Content is a filing with its texts. That of an approved filing is stored as evidence.
type Content struct {
	Fields     []api.FilingField `json:"fields"`
	Redacted   Document          `json:"redacted"`
	Unredacted Document          `json:"unredacted"`
}

// Document is one version of a filing, in both formats.
type Document struct {
	JSON     api.FilingDocument `json:"json"`
	Markdown string             `json:"markdown"`
}

// ListFields returns the fields of a filing's report.
func (f *Filing) ListFields() []plan.RegimeField {
	return slicesx.Filter(f.Regime.Fields, func(x plan.RegimeField) bool { return len(x.Reports) == 0 || slices.Contains(x.Reports, f.Report) })
}

// Draft has everything that a filing's content is made of.
type Draft struct {
	Filing     api.Filing
	Fields     []plan.RegimeField
	Fills      Fills
	Texts      map[string]string // by field
	Redactions redact.Set
}

// FillFields returns the fields before redaction.
func (d *Draft) FillFields() []api.FilingField {
	return slicesx.Map(d.Fields, func(x plan.RegimeField) api.FilingField {
		out := api.FilingField{Name: x.Name, Label: x.Label, Required: x.Required, Status: statusMissing}
		if text := d.Texts[x.Name]; text != "" {
			out.Status, out.Text = "written", text
		} else if text := d.Fills[x.Fill]; text != "" {
			out.Status, out.Text = "filled", text
		}
		return out
	})
}

// Render returns the content. Unless it is final, its documents are marked as drafts.
func (d *Draft) Render(final bool) *Content {
	var marks []string
	if d.Filing.Exercise {
		marks = append(marks, "EXERCISE")
	}
	if !final {
		marks = append(marks, "DRAFT")
	}
	c := &Content{Fields: d.FillFields(), Redacted: d.renderDocument(d.Redactions, marks)}
	if len(d.Redactions) > 0 {
		marks = append(marks, "UNREDACTED")
	}
	c.Unredacted = d.renderDocument(nil, marks)
	return c
}

func (d *Draft) renderDocument(set redact.Set, marks []string) Document {
	v := &d.Filing
	doc := api.FilingDocument{ID: v.ID, Incident: v.Incident, Regime: set.Apply(v.Regime), Title: set.Apply(v.Title), Source: set.Apply(v.Source), Checked: v.Checked,
		Report: set.Apply(v.Report), To: set.Apply(v.To), Amends: v.Amends, Marks: marks, Fields: map[string]string{}}
	var text strings.Builder
	fmt.Fprintf(&text, "# %s\n\n", words.Join(": ", strings.Join(marks, ", "), escapeMarkdown(doc.Title)))
	for _, row := range [][2]string{{"To", doc.To}, {"Report", doc.Report}, {"Filing", doc.ID}, {"Amends", doc.Amends}, {"Source", doc.Source}, {"Source checked on", doc.Checked}} {
		if row[1] != "" {
			fmt.Fprintf(&text, "- %s: %s\n", row[0], escapeMarkdown(row[1]))
		}
	}
	for i, field := range d.FillFields() {
		doc.Fields[field.Name] = cmp.Or(set.Apply(field.Text, field.Name, d.Fields[i].Fill), notYetKnown)
		fmt.Fprintf(&text, "\n## %s\n\n%s\n", escapeMarkdown(set.Apply(field.Label)), escapeMarkdown(doc.Fields[field.Name]))
	}
	return Document{doc, text.String()}
}

var (
	inlineMarkup = strings.NewReplacer(`\`, `\\`, "<", `\<`, "`", "\\`", "*", `\*`, "](", `]\(`, "]:", `]\:`, "\n", "  \n")
	blockMarkup  = regexp.MustCompile(`^[ \t>+0-9.)-]*?(#|=|~|-+\s*$)`)
)

// escapeMarkdown keeps a text from becoming a heading, a link, an image or HTML. It escapes little else, because
// people paste the result into forms.
func escapeMarkdown(text string) string {
	text = inlineMarkup.Replace(strings.Map(func(r rune) rune {
		if r != '\n' && words.Misleads(r) {
			return ' '
		}
		return r
	}, text))
	var escaped strings.Builder
	for line := range strings.Lines(text) {
		if at := blockMarkup.FindStringSubmatchIndex(line); at != nil {
			line = line[:at[2]] + `\` + line[at[2]:]
		}
		escaped.WriteString(line)
	}
	return escaped.String()
}

// CheckLimits returns an error that names each field which keeps the content from being finalized.
func (d *Draft) CheckLimits(c *Content) error {
	var first string
	var faults []string
	for i, x := range d.Fields {
		name, length := "The field "+x.Name+" ("+x.Label+")", utf8.RuneCountInString(c.Redacted.JSON.Fields[x.Name])
		switch missing := c.Fields[i].Status == statusMissing; {
		case missing && x.Required:
			faults = append(faults, name+" is required.")
		case !missing && length < x.Min:
			faults = append(faults, fmt.Sprintf("%s has %d characters, but needs at least %d.", name, length, x.Min))
		case !missing && x.Max > 0 && length > x.Max:
			faults = append(faults, fmt.Sprintf("%s has %d characters, but can have at most %d.", name, length, x.Max))
		default:
			continue
		}
		first = cmp.Or(first, x.Name)
	}
	if first == "" {
		return nil
	}
	p := api.NewProblem("invalid_field", "Filing "+d.Filing.ID+" cannot be finalized yet. "+strings.Join(faults, " "))
	p.Field, p.Hint = first, words.Command("filings", "write", d.Filing.ID, first, "TEXT")
	return p
}

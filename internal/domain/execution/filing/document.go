package filing

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"andon/api"
	"andon/internal/lib/markdown"
	"andon/internal/lib/mention"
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

	Served []string `json:"served,omitempty"` // of a public filing: the organizations that it must not name
}

// Document is one version of a filing, in both formats.
type Document struct {
	JSON     api.FilingDocument `json:"json"`
	Markdown string             `json:"markdown"`
}

// ListFields returns the fields of a filing's report.
func (f *Filing) ListFields() []plan.RegimeField {
	return slicesx.Filter(f.Regime.WithCurrentWording().Fields, func(x plan.RegimeField) bool {
		return len(x.Reports) == 0 || slices.Contains(x.Reports, f.Report)
	})
}

// Draft has everything that a filing's content is made of.
type Draft struct {
	Filing     api.Filing
	Date       string            // the day on which the document is written
	Basis      string            // the legal basis
	Amended    api.FilingReceipt // of the filing that this one corrects
	Fields     []plan.RegimeField
	Fills      Fills
	Texts      map[string]string // by field
	Private    []string          // see Record
	Served     []string          // see Content
	Redactions redact.Set
}

// NeedsFill reports whether a field that nobody has written takes its text from a part of the record.
func (d *Draft) NeedsFill(name string) bool {
	return slices.ContainsFunc(d.Fields, func(x plan.RegimeField) bool { return x.Fill == name && d.Texts[x.Name] == "" })
}

// FillFields returns the fields before redaction, with their notes for operators.
func (d *Draft) FillFields() []api.FilingField { return slicesx.Map(d.Fields, d.fillField) }

func (d *Draft) fillField(x plan.RegimeField) api.FilingField {
	out := api.FilingField{Name: x.Name, Label: x.Label, Required: x.Required, Status: statusMissing}
	if text := d.Texts[x.Name]; text != "" {
		out.Status, out.Text = "written", text
		if found := mention.FindInternal(text, d.Private...); len(found) > 0 {
			out.Notes = []string{"Your text names an internal ID, an account or an end user: " + words.Few(found, 5) + ". Check that the recipient needs it."}
		}
		return out
	}
	fill := d.Fills[x.Fill]
	if fill.Text != "" {
		out.Status, out.Text = "filled", fill.Text
	}
	out.Certainty = fill.Certainty
	out.CanConfirm = fill.Confirmed != ""
	if x.Ask != "" {
		out.Notes = []string{x.Ask}
	}
	out.Notes = append(out.Notes, fill.Notes...)
	return out
}

// Confirm returns the fill of a field whose counts a person confirms.
func (d *Draft) Confirm(name string) (Fill, error) {
	x := slicesx.Find(d.Fields, func(x plan.RegimeField) bool { return x.Name == name })
	switch {
	case x.Name == "":
		return Fill{}, RefuseField(d.Filing.ID, name, d.Fields)
	case d.Texts[name] != "":
		return Fill{}, api.NewProblem("out_of_order", "The field "+name+" already has a written or confirmed text. To count again, first write an empty text.")
	case d.Fills[x.Fill].Confirmed == "":
		return Fill{}, api.BadField("name", "The field "+name+" has no counts to confirm. Write its text instead.")
	}
	return d.Fills[x.Fill], nil
}

// RefuseField returns the error for a name that is none of a filing's fields.
func RefuseField(filingID, name string, fields []plan.RegimeField) error {
	names := slicesx.Map(fields, func(x plan.RegimeField) string { return x.Name })
	return api.BadField("name", "Filing "+filingID+" has no field "+strconv.Quote(api.Short(name))+".", names...)
}

// DescribeGaps tells an approver which fields are missing, and which are only estimated.
func (c *Content) DescribeGaps() string {
	const maxListed = 12
	var missing, estimates []string
	for _, f := range c.Fields {
		label := "“" + words.Clip(f.Label, 80) + "”"
		if f.Status == statusMissing {
			missing = append(missing, label)
		} else if f.Certainty == estimated {
			estimates = append(estimates, label)
		}
	}
	text := "All fields of the filing are filled in."
	if len(missing) > 0 {
		text = fmt.Sprintf("Missing, and reported as not yet known (%d of %d fields): %s.", len(missing), len(c.Fields), words.Few(missing, maxListed))
	}
	if len(estimates) > 0 {
		text += " Estimated: " + words.Few(estimates, maxListed) + "."
	}
	return text
}

// JoinTexts returns the texts of all fields as the recipient reads them.
func (c *Content) JoinTexts() string {
	return strings.Join(slicesx.Map(c.Fields, func(f api.FilingField) string { return c.Redacted.JSON.Fields[f.Name] }), "\n")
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
	c := &Content{Fields: d.FillFields(), Served: d.Served}
	c.Redacted = d.renderDocument(c.Fields, d.Redactions, marks)
	if len(d.Redactions) > 0 {
		marks = append(marks, "UNREDACTED")
	}
	c.Unredacted = d.renderDocument(c.Fields, nil, marks)
	return c
}

// renderDocument writes the recipient's copy, which has none of the notes for operators.
func (d *Draft) renderDocument(fields []api.FilingField, set redact.Set, marks []string) Document {
	v := &d.Filing
	doc := api.FilingDocument{
		ID:       v.ID,
		Incident: v.Incident,
		Regime:   set.Apply(v.Regime),
		Title:    set.Apply(v.Title),
		Source:   set.Apply(d.Basis),
		Checked:  v.Checked,
		Report:   set.Apply(v.Report),
		To:       set.Apply(v.To),
		Date:     d.Date,
		Amends:   v.Amends,
		Marks:    marks,
		Fields:   map[string]string{},
	}
	var text strings.Builder
	fmt.Fprintf(&text, "# %s\n\n", words.Join(": ", strings.Join(marks, ", "), markdown.EscapeForPasting(doc.Title)))
	for _, row := range [][2]string{{"To", doc.To}, {"Date", doc.Date}, {"Report", words.Capital(doc.Report)}, {"Basis", doc.Source}, {"Corrects", set.Apply(d.describeAmended())}} {
		if row[1] != "" {
			fmt.Fprintf(&text, "- %s: %s\n", row[0], markdown.EscapeForPasting(row[1]))
		}
	}
	for i, field := range fields {
		doc.Fields[field.Name] = cmp.Or(set.Apply(field.Text, field.Name, d.Fields[i].Fill), notYetKnown)
		fmt.Fprintf(&text, "\n## %s\n\n%s\n", markdown.EscapeForPasting(set.Apply(field.Label)), markdown.EscapeForPasting(doc.Fields[field.Name]))
	}
	return Document{doc, text.String()}
}

// describeAmended names the corrected filing as its recipient knows it.
func (d *Draft) describeAmended() string {
	if d.Amended.At.IsZero() {
		return ""
	}
	text := "Our report of " + FormatTime(d.Amended.At)
	if d.Amended.Reference != "" {
		text += ", your reference " + d.Amended.Reference
	}
	return text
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

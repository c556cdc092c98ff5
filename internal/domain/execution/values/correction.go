// Package values lists the settings of corrections and evals, so that approvers see the same ones in the console and
// in the CLI. A value that is too long to show is marked as partial.
package values

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/words"
)

// maxRowBytes is about how much of a page one row of values may take. A filter can have megabytes of patterns.
const maxRowBytes = 3000

// Row is one setting.
type Row struct {
	Label   string
	Values  []string
	Literal bool // every character counts, as in a pattern
	Partial bool // there is more than the page can show
}

// Rows are settings in the order in which they are shown.
type Rows []Row

func (rows *Rows) addText(label, text string) {
	if text != "" {
		shown := strings.ToValidUTF8(text[:min(len(text), maxRowBytes)], "")
		*rows = append(*rows, Row{Label: label, Values: []string{shown}, Partial: len(text) > maxRowBytes})
	}
}

func (rows *Rows) addLiterals(label string, values []string) {
	const markupBytes = 15
	n := 0
	for size := 0; n < len(values) && size < maxRowBytes; n++ {
		size += len(values[n]) + markupBytes
	}
	if n > 0 {
		*rows = append(*rows, Row{Label: label, Values: values[:n], Literal: true, Partial: n < len(values)})
	}
}

func (rows *Rows) addThreshold(score float64) {
	if score > 0 {
		rows.addText("Threshold", strconv.FormatFloat(score, 'f', -1, 64))
	}
}

// correctionActionNames has the name of each action, by its command.
var correctionActionNames = map[string]string{
	"allow-only": "Allow only", "limit": "Rate limit", "clamp": "Cap", "pin": "Roll back", "prohibit": "Prohibit a use",
	"instruct": "Change the system prompt",
}

// ListCorrection returns the parameters, scope and notes of a correction, for those who decide about it.
func ListCorrection(c correction.Correction) (rows Rows) {
	rows.addText("Action", cmp.Or(correctionActionNames[c.Command()], words.Capital(c.Command())))
	rows.addParams(&c.Params)
	if c.Action() == correction.ActionAllowOnly {
		rows.addText("Allowed", c.Scope.Allowed())
	} else {
		rows.addText("Scope", c.Scope.String())
	}
	rows.addText("Covered names", strings.Join(c.ListCoveredModels(), ", "))
	limits := effect.DescribeLimits(&c)
	rows.addText("Exceptions", limits.Exceptions)
	rows.addText("Current scope", limits.CurrentScope)
	rows.addText("Mode", limits.Mode)
	rows.addText("Fallback", limits.Fallback)
	if c.Quiet {
		rows.addText("Refusals", "Quiet: callers get no details")
	}
	for f, text := range c.Texts() {
		if f.Class == correction.NoteField && f.Format != correction.IncidentText {
			rows.addText(words.Capital(f.Label), *text)
		}
	}
	return rows
}

func (rows *Rows) addParams(p *correction.Params) {
	rows.addText("Linked by", strings.Join(p.Linked, ", "))
	if p.Maximum() > 0 {
		limit := words.Number(p.Maximum()) + " " + strings.ReplaceAll(p.Metric, "_", " ")
		if p.Amount != "" {
			limit = words.Dollars(p.Amount)
		}
		if p.Window > 0 {
			limit += " per " + p.Window.String()
		}
		rows.addText("Limit", limit)
		per := map[string]string{"org": "Organization", "key": "API key", "ip": "IP address", "global": "All callers together"}
		rows.addText("Counted per", cmp.Or(per[cmp.Or(p.Per, "global")], words.Capital(p.Per)))
		rows.addText("Over the limit", words.Capital(cmp.Or(p.OnExceed, "reject")))
	}
	rows.addLiterals("Disabled", p.ListDisabled())
	for _, name := range slices.Sorted(maps.Keys(p.Clamp)) {
		rows.addText(words.Capital(strings.ReplaceAll(name, "_", " ")), "At most "+words.Clamp(name, p.Clamp[name]))
	}
	if p.Filter != nil {
		rows.addFilter(p)
	}
	*rows = append(*rows, ListInstruction(p.Instruct)...)
	rows.addText("Version", p.Pin)
	if p.Observed {
		rows.addText("Version source", "Observed in the provider's responses")
	}
	rows.addText("Use case", p.UseCase)
	rows.addText("Basis", words.Capital(p.Basis))
	rows.addText("Detector", p.Detector)
	rows.addThreshold(p.Threshold)
	rows.addText("On a match", words.Capital(p.Action))
	if !p.AcknowledgeBy.IsZero() {
		rows.addText("Acknowledge by", p.AcknowledgeBy.UTC().Format("2 Jan 2006 15:04 UTC"))
	}
	rows.addText("Level", DescribeLevel(p.Level))
	rows.addText("Cause", p.Cause)
	if p.Drain > 0 {
		rows.addText("Drain time", p.Drain.String())
	}
}

// ListInstruction returns the texts of an instruction, which may be nil. They are never shortened.
func ListInstruction(in *correction.Instruction) (rows Rows) {
	if in == nil {
		return nil
	}
	if in.Add != "" {
		rows.addLiterals("Add", []string{in.Add})
	}
	for _, r := range in.Replace {
		switch r.New {
		case "":
			rows.addLiterals("Delete", []string{r.Old})
		case r.Old:
			rows.addLiterals("Keep", []string{r.Old})
		default:
			rows.addLiterals("Replace", []string{r.Old})
			rows.addLiterals("With", []string{r.New})
		}
	}
	outcome := "Refused"
	if in.PassesUnseen() {
		outcome = "Served unchanged"
	}
	rows.addText("Unseen prompts", outcome+" (such as stored prompts, batches and realtime sessions)")
	return rows
}

func (rows *Rows) addFilter(p *correction.Params) {
	f := p.Filter
	rows.addText("Checks", map[string]string{"input": "Requests", "output": "Responses", "both": "Requests and responses"}[f.Direction])
	rows.addText("Prompt of request", f.Like)
	if f.ByName {
		rows.addLiterals("Every call to these tools", f.HeldTools())
	} else {
		rows.addLiterals("Patterns", f.Patterns)
	}
	sets, regexps := ready.Label(p)
	rows.addLiterals("Regular expressions", regexps)
	rows.addText("Built-in rules", strings.Join(sets, ", "))
	rows.addText("Checks only", describeParts(f))
	rows.addLiterals("Tool arguments", f.Arguments)
	if f.Exact {
		rows.addText("Matching", "Exact")
	} else if len(f.Patterns) > 0 {
		rows.addText("Matching", "Ignores case and spacing")
	}
	if f.Detector != "patterns" {
		rows.addText("Detector", f.Detector)
	}
	rows.addThreshold(f.Threshold)
	rows.addText("If detection fails", words.Capital(f.OnError))
	rows.addText("On a match", words.Capital(f.Action))
	if f.Lag != 0 {
		rows.addText("Lag", words.Plural(int64(f.Lag), "response"))
	}
	if f.HoldFor != 0 {
		rows.addText("Hold time", f.HoldFor.String())
	}
}

// describeParts names the parts of a response that a filter checks, or returns "" if it checks all of them.
func describeParts(f *correction.Filter) string {
	names := map[string]string{
		correction.InToolCalls: "tool calls",
		correction.InSession:   "tool calls, together with the earlier steps of their agent session",
	}
	var parts []string
	for _, part := range f.In {
		parts = append(parts, cmp.Or(names[part], part))
	}
	return words.Capital(strings.Join(parts, ", "))
}

var levelDescriptions = map[string]string{
	"L0": "Freeze (L0): no fine-tuning",
	"L1": "No new sessions (L1)",
	"L2": "Drain (L2): let running requests finish",
	"L3": "Hard stop (L3): end running requests now",
	"L4": "Everywhere (L4): no exceptions",
}

// DescribeLevel says what a stop of this level does.
func DescribeLevel(level string) string { return cmp.Or(levelDescriptions[level], level) }

package console

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/words"
)

var holdAction = correctionAction{Name: "hold", Label: "Hold tool calls", Summary: "Wait for an operator", Icon: "pause", Fields: []correctionField{
	{Name: "hold_tools", Label: "Every call to these tools", Several: true, Placeholder: "None", Help: "Separate names with commas."},
	{Name: "hold_ready", Label: "Or only dangerous calls", Several: true, Options: readyChoices},
	{Name: "hold_time", Label: "Hold time", Placeholder: "2m"},
}}

// readyChoices offers the sets of built-in rules.
var readyChoices = []choice{
	{"", "None"}, {strings.Join(ready.Names, ", "), "All kinds"}, {"sql", "SQL"}, {"shell", "Shell"}, {"cloud", "Cloud"}, {"git", "Git"},
}

// readToolHold reads the fields of holdAction.
func (f *correctionForm) readToolHold() correction.Params {
	tools := f.readList("hold_tools")
	sets := f.readList("hold_ready")
	f.require(len(tools)+len(sets) > 0, "Enter a tool, or select the dangerous calls to hold")
	p := correction.Params{Filter: &correction.Filter{Direction: "output", Detector: correction.DetectorPatterns, Action: "hold"}}
	switch {
	case len(tools) > 0 && len(sets) > 0:
		f.reject("hold_ready", "You also entered tools. Clear one of the two fields, and create a second correction if you need both.")
	case len(tools) > 0 && f.read("tool") != "":
		f.reject("tool", "Clear this field, because the tools are held whether or not a request offers them.")
	case len(tools) > 0:
		p.Filter = correction.NewToolHold(tools)
	default:
		if err := ready.Use(&p, sets); err != nil {
			f.reject("hold_ready", err.Error()+".")
		}
	}
	p.Filter.HoldFor = f.readDuration("hold_time")
	return p
}

// describeToolHold returns the consequences of a filter that holds tools by name.
func describeToolHold(f *correction.Filter) []string {
	tools := words.AndFew(slices.Clone(f.HeldTools()), listed)
	return []string{
		"Every call to " + words.Shorten(tools, maxRowText) + " waits for an operator, whatever its arguments are.",
		"A call is refused unless an operator allows it within " + correction.Duration(f.HoldTime()).String() + ".",
	}
}

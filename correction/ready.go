package correction

import (
	"cmp"
	"fmt"
	"slices"
)

// readySets are the values that Params.Ready can have.
var readySets = []string{"sql", "shell", "cloud", "git"}

// maxReady limits the entries of Params.Ready.
const maxReady = 16

// addReadyDefaults lets a request leave out the filter that belongs to Params.Ready, or its required fields.
func (p *Params) addReadyDefaults() {
	if p.Ready == nil || p.Filter == nil && (p.Disables() || p.Clamp != nil || p.Pin != "" || p.Instruct != nil) {
		return
	}
	if p.Filter == nil {
		p.Filter = &Filter{}
	}
	p.Filter.Direction = cmp.Or(p.Filter.Direction, "output")
	p.Filter.Detector = cmp.Or(p.Filter.Detector, DetectorPatterns)
	p.Filter.Action = cmp.Or(p.Filter.Action, "block")
}

// checkReady validates a filter with sets of built-in rules, which needs no patterns.
func (p *Params) checkReady(direct bool) *FieldError {
	const field = "params.ready"
	f := p.Filter
	switch {
	case len(p.Ready) == 0 || len(p.Ready) > maxReady:
		return wrong(field, fmt.Sprintf("Specify 1 to %d sets of built-in rules, or omit the field.", maxReady), readySets...)
	case f == nil:
		return wrong(field, "Built-in rules belong to a filter. Add params.filter with the direction output, the detector patterns and an action.")
	case f.Detector != DetectorPatterns, f.ByName:
		return wrong(field, `Built-in rules can be combined only with patterns. Use the detector "patterns", or create a separate filter.`)
	case f.Exact:
		return wrong("params.filter.exact", "A filter with built-in rules cannot match exactly. Create a separate filter for the exact patterns.")
	case f.Direction == "input":
		return wrong("params.filter.direction", "Built-in rules check the tool calls in responses, but this filter checks only prompts. Use the direction output.")
	case !f.Checks(InToolCalls):
		return wrong("params.filter.in", "Built-in rules check tool calls, which this filter leaves out. Add tool-calls to the parts that it checks.")
	}
	for i, name := range p.Ready {
		if err := oneOf(fmt.Sprintf("%s[%d]", field, i), "set of built-in rules", name, readySets); err != nil {
			return err
		}
	}
	if f.countPatterns() == 0 {
		withPatterns := *f
		withPatterns.Patterns = slices.Clone(p.Ready) // The sets take the place of the patterns that a filter needs.
		f = &withPatterns
	}
	return f.check(direct)
}

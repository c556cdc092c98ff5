package correction

import (
	"cmp"
	"fmt"
	"slices"
)

// NeedsReady is the feature of gateways that apply their own rules to the sets in Params.Ready.
const NeedsReady = "filter.ready"

// readySets are the values that Params.Ready can have in a new correction. A gateway accepts others in an order, and
// matches them by the filter's regular expressions.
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

// checkReady validates a filter with sets of built-in rules. A new one needs no patterns, because the control plane
// adds those of the sets.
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
		at := fmt.Sprintf("%s[%d]", field, i)
		if err := checkName(at, name, MaxValueBytes); err != nil {
			return err
		}
		if err := oneOf(at, "set of built-in rules", name, readySets); direct && err != nil {
			return err
		}
	}
	if direct && f.countPatterns() == 0 {
		withPatterns := *f
		withPatterns.Patterns = slices.Clone(p.Ready) // They stand for the patterns that the sets will get.
		f = &withPatterns
	}
	return f.check(direct)
}

func usesReady(c *Correction) bool { return c.Params.Ready != nil }

// withoutReady leaves the sets' patterns, which the filter has among its regular expressions. That can be less
// strict than the original, so package effect reports it as a gap.
func withoutReady(c *Correction) string {
	c.Params.Ready = nil
	return ""
}

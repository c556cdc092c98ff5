package correction

import "slices"

// NewToolHold returns a filter that holds every call to these tools for an operator.
func NewToolHold(tools []string) *Filter {
	return &Filter{
		Direction: "output",
		Detector:  DetectorPatterns,
		Patterns:  tools,
		Exact:     true,
		ByName:    true,
		In:        []string{InToolCalls},
		Action:    "hold",
	}
}

// HeldTools returns the tools whose calls the filter holds whatever their arguments are. f may be nil.
func (f *Filter) HeldTools() []string {
	if f == nil || !f.ByName {
		return nil
	}
	return f.Patterns
}

func (f *Filter) checkByName() *FieldError {
	const field = "params.filter.by_name"
	switch {
	case !f.ByName:
		return nil
	case f.Action != "hold":
		return wrong(field, "A filter can only hold tool calls by their name. Use the action hold, or disable the tool instead.")
	case f.Detector != DetectorPatterns, f.Regexps != nil, f.Arguments != nil, !f.Exact:
		return wrong(field, "A filter that holds tools by name takes the exact names as its patterns. Set exact, and remove other detectors, expressions and arguments.")
	case f.Direction != "output", !slices.Equal(f.In, []string{InToolCalls}):
		return wrong(field, "A filter that holds tools by name checks only tool calls. Use the direction output, and check only tool-calls.")
	}
	return nil
}

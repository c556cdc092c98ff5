package api

import (
	"andon/internal/lib/words"
	"andon/order"
)

// RulePreview says which recorded tool calls the built-in rules of a filter would have matched.
type RulePreview struct {
	Action    string            `json:"action"`    // what the filter does with a match
	Checked   int64             `json:"checked"`   // recorded tool calls in its scope that gateways have checked against their rules
	Matched   int64             `json:"matched"`   // of checked; one call can match several rules
	Rules     []order.RuleCount `json:"rules"`     // the most frequent first
	Unchecked int64             `json:"unchecked"` // recorded requests in its scope with tool calls for which the records cannot tell
}

// Describe states the result in one sentence.
func (p *RulePreview) Describe() string {
	calls := words.Plural(p.Checked, "checked tool call")
	switch {
	case p.Checked == 0:
		return "The records have no checked tool calls in this scope."
	case p.Matched == 0:
		return "The built-in rules match none of " + calls + "."
	case p.Action == "hold":
		return "The built-in rules would have held " + words.Number(p.Matched) + " of " + calls + "."
	}
	return "The built-in rules would have withheld " + words.Number(p.Matched) + " of " + calls + "."
}

// ListGaps returns a sentence for each reason why the result may lack matches.
func (p *RulePreview) ListGaps() (gaps []string) {
	if p.Unchecked > 0 {
		gaps = append(gaps, "The tool calls of "+words.Plural(p.Unchecked, "request")+" could not be checked, so more calls may match.")
	}
	return gaps
}

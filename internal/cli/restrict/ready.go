package restrict

import (
	"strings"

	"andon/api"
	"andon/internal/lib/words"
	"andon/order"
)

// printRuleMatches prints which recent tool calls the built-in rules of a filter would have matched. p may be nil.
func (c *command) printRuleMatches(p *api.RulePreview) {
	if p == nil {
		return
	}
	c.Printf("%s\n", p.Describe())
	for _, r := range p.Rules {
		latest := words.Until(r.Last, c.Now())
		if r.Request != "" {
			latest += " in request " + r.Request
		}
		c.Printf("  %s: %s, most recently %s\n", r.Rule, words.Plural(r.Calls, "call"), latest)
	}
	for _, gap := range p.ListGaps() {
		c.Printf("%s\n", gap)
	}
}

// printHeldCommand prints the built-in rules that a held tool call matches, and the commands that match them.
func (c *command) printHeldCommand(h *order.Hold) {
	if h.Rules == nil {
		return
	}
	c.Printf("  Matched %s: %s\n", words.Metric(int64(len(h.Rules)), "rules"), strings.Join(h.Rules, ", "))
	for line := range strings.Lines(h.Command) {
		c.Printf("    > %s\n", strings.TrimSuffix(line, "\n"))
	}
}

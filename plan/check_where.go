package plan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/field"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// comparison matches a comparison of a field with a text in a trigger's when, such as model == "sim-large".
var comparison = regexp.MustCompile(`(?:^|[^\w.])(?:data\.)?(\w+)\s*[=!]=\s*(?:"([^"\\]+)"|'([^'\\]+)')`)

// impossibleCondition returns the first part of a step that compares a field with a value that its signals never
// have, and says so.
func (p *Plan) impossibleCondition(step NextSignal, kind signaltype.Type) (path, why string) {
	for _, name := range slices.Sorted(maps.Keys(step.Where)) {
		if why := p.impossibleValue(kind, name, step.Where[name]); why != "" {
			return "where." + name, why
		}
	}
	for _, m := range comparison.FindAllStringSubmatch(step.When, -1) {
		if strings.Contains(m[0], "data.") && kind.Values[m[1]] == nil {
			continue // The sender chooses the members of data.
		}
		if why := p.impossibleValue(kind, m[1], m[2]+m[3]); why != "" {
			return "when", why
		}
	}
	return "", ""
}

// impossibleValue says why no signal of a type has a value in a field; "" if one may have it.
func (p *Plan) impossibleValue(kind signaltype.Type, name, value string) string {
	allowed := kind.Values[name]
	switch name {
	case "severity":
		allowed = slicesx.Strings(incident.Severities)
	case "type":
		allowed = []string{kind.Name}
	case "model":
		if len(p.Models) > 0 && p.Model(value) == nil {
			return "the plan has no model " + words.QuoteInput(value) + meant(correction.Nearest(value, p.ModelNames()))
		}
	case "network":
		if _, err := field.ParsePrefix(value); err != nil && kind.From == signaltype.Gateway {
			return words.QuoteInput(value) + " is not an IP address or a CIDR range"
		}
	}
	if allowed == nil || slices.Contains(allowed, value) {
		return ""
	}
	return fmt.Sprintf("the %s of %s signals is never %s (possible values: %s)", name, kind.Name, words.QuoteInput(value), strings.Join(allowed, ", "))
}

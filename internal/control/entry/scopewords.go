package entry

import (
	"fmt"
	"strings"

	"andon/correction"
)

// CorrectionFully is state.CorrectionFully. A filter acts on what matches, not on all that it reaches.
func CorrectionFully(c *correction.Correction) string {
	if c.Params.Filter == nil {
		return c.Does() + " of " + c.Reaches()
	}
	return c.Does() + " on a match, in " + calls(c)
}

// calls names the calls that a correction reaches: "all calls", "calls of org acme".
func calls(c *correction.Correction) string {
	if c.Scope.All {
		return "all calls" + strings.TrimPrefix(c.Reaches(), c.Scope.String())
	}
	return "calls of " + c.Reaches()
}

// ScopeWords describes a scope briefly.
func ScopeWords(sc *correction.Scope) string {
	whom := ""
	if sc.Has(correction.CallerDims) {
		whom = " for some callers"
	}
	switch {
	case sc.All:
		return "of everything"
	case len(sc.Models) == 1:
		return "of " + sc.Models[0] + whom
	case len(sc.Models) > 1:
		return fmt.Sprintf("of %s and %d more", sc.Models[0], len(sc.Models)-1) + whom
	}
	return "of " + sc.Counted()
}

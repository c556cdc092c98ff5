package effect

import (
	"slices"

	"andon/correction"
)

// ListNames returns the lists of callers that a correction uses, in its scope or in an exception.
func ListNames(c *correction.Correction) []string {
	names := slices.Clip(c.Scope.Lists)
	for _, s := range c.Except.Alternatives() {
		names = append(names, s.Lists...)
	}
	return names
}

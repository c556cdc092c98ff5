package restrict

import (
	"strings"

	"andon/internal/lib/slicesx"
)

// legacyCaveats finds the caveats among the notes of an explanation from release f3384aa4, which does not list them.
func legacyCaveats(notes []string) []string {
	return slicesx.Filter(notes, func(note string) bool { return strings.Contains(note, "pseudonym") || strings.Contains(note, "refuse") })
}

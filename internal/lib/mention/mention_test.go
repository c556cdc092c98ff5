package mention_test

import (
	"slices"
	"testing"

	"andon/internal/lib/mention"
	"andon/internal/ops/kinds"
)

// A library cannot import the table of kinds, so FindInternal has its own list of prefixes. If that list lacks a
// kind, the IDs of that kind can reach a text for outsiders unnoticed.
func TestFindInternal_KnowsThePrefixOfEveryKind(t *testing.T) {
	t.Parallel()
	for _, kind := range kinds.All {
		id := kind.Prefix + "12"
		found := mention.FindInternal("For details, see " + id + ".")
		if !slices.Equal(found, []string{id}) {
			t.Errorf("FindInternal found %q in a text with the %s %s. Add the prefix to internalID in mention.go.", found, kind.Name, id)
		}
	}
}

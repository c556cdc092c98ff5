package list

import (
	"slices"
	"testing"
)

func TestSimilarFindsOneTypingMistake(t *testing.T) {
	s := build(t, "orgs", "globex", "müller")
	for typed, want := range map[string][]string{
		"globx": {"globex"}, "globeex": {"globex"}, "glubex": {"globex"}, "golbex": {"globex"}, "globe": {"globex"}, "GLOBEX": {"globex"},
		"mlüler": {"müller"}, "globex": nil, "glbx": nil, "": nil,
	} {
		if got := s.Similar(typed); !slices.Equal(got, want) {
			t.Errorf("%q: %q", typed, got)
		}
	}
}

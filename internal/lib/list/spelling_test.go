package list

import (
	"slices"
	"strings"
	"testing"
)

func TestSpellingsOfAUserAreFound(t *testing.T) {
	const long = "Dorothea.VANDERBILT@Example.com"
	s, _, err := Load("users", strings.NewReader("Dora\ndOrA\ndoris\nÄnne\n"+long), Options{})
	if err != nil {
		t.Fatal(err)
	}
	for user, want := range map[string][]string{
		"DORA": {"Dora", "dOrA", "dora"}, "änne": {"Änne", "änne"}, "emil": nil, "4711": nil, strings.ToLower(long): {long, strings.ToLower(long)},
	} {
		if got := slices.Sorted(slices.Values(s.Spellings(user, 1000))); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", user, got, want)
		}
	}
}

func TestSpellingsWithCapitalsInsideWordsAreFound(t *testing.T) {
	names := []string{"LaToya.McKenzie@Example.com", "deShawn.McDonald@GlobexCorp.com", "MARY-ANN.o'brien@Initech.Example"}
	s, _, err := Load("users", strings.NewReader(strings.Join(names, "\n")), Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if got := s.Spellings(strings.ToLower(name), 1<<16); !slices.Contains(got, name) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

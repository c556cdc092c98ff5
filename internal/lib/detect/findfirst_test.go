package detect

import (
	"strings"
	"testing"
)

func TestFindFirst_TextThatAlwaysHasAnOccurrenceBegun(t *testing.T) {
	t.Parallel()
	set, err := Compile(Spec{Regexps: []string{`a[a é]{0,50}z`}})
	if err != nil {
		t.Fatal(err)
	}
	const size, maxSteps = 100_000, 100_000
	match, found, _ := set.Scanner().FindFirst([]byte(strings.Repeat("a", size)+"z"), 2*maxSteps)
	if want := (Match{Start: size - 51, End: size + 1}); !found || match != want {
		t.Errorf("got %+v, want %+v", match, want)
	}
	// The deterministic automaton reads only ASCII.
	_, found, stepsLeft := set.Scanner().FindFirst([]byte(strings.Repeat("aé", size)+"z"), maxSteps)
	if found || stepsLeft >= 0 || stepsLeft < -200 {
		t.Errorf("found is %t with %d steps left", found, stepsLeft)
	}
}

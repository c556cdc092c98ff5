package loops

import (
	"slices"
	"strings"
	"testing"
)

func TestFinder_ReportsEachLoopOnce(t *testing.T) {
	type report struct{ call, cycle int }
	tests := []struct {
		name  string
		calls string
		want  []report
	}{
		{"nine repeats", strings.Repeat("a", 9), nil},
		{"one call", strings.Repeat("a", 364), []report{{10, 1}}},
		{"two calls", "xy" + strings.Repeat("ab", 30), []report{{22, 2}}},
		{"five calls", strings.Repeat("abacd", 10), []report{{50, 5}}},
		{"six calls", strings.Repeat("abcdef", 30), nil},
		{"interrupted", strings.Repeat("aaaaaaaaab", 20), nil},
		{"two loops", strings.Repeat("a", 12) + strings.Repeat("b", 12), []report{{10, 1}, {22, 1}}},
		{"hash zero", strings.Repeat("\x00", 9), nil},
	}
	for _, test := range tests {
		var finder Finder
		var got []report
		for i, call := range []byte(test.calls) {
			if cycle := finder.Add(uint64(call)); cycle > 0 {
				got = append(got, report{i + 1, cycle})
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, got, test.want)
		}
	}
}

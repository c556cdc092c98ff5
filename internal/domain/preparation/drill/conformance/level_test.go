package conformance_test

import (
	"slices"
	"strings"
	"testing"

	"andon/internal/domain/preparation/drill/conformance"
)

func TestComputeLevel_IsBelowTheFirstTestThatFailsOrIsMissing(t *testing.T) {
	t.Parallel()
	for i, want := range []int{-1, 0, 0, 0, 1, 1, 2, 2} {
		tests := conformance.Tests()
		for j := range tests {
			tests[j].Passed = j != i
		}
		for _, level := range []*int{conformance.ComputeLevel(tests), conformance.ComputeLevel(slices.Delete(slices.Clone(tests), i, i+1))} {
			if (level == nil) != (want < 0) || level != nil && *level != want {
				t.Errorf("without %s: want level %d, got %v", tests[i].Name, want, level)
			}
		}
	}
}

func TestCheckURL(t *testing.T) {
	t.Parallel()
	for text, valid := range map[string]bool{
		"http://localhost:4000/v1": true, "https://[::1]/openai/v1/": true,
		"": false, "localhost:4000/v1": false, "ftp://localhost/v1": false, "http:///v1": false, "http://localhost/v1\n": false,
		"http://acme:secret@localhost/v1": false, "http://localhost/v1?key=secret": false, "http://localhost/" + strings.Repeat("a", 500): false,
	} {
		if err := conformance.CheckURL(text); (err == nil) != valid || err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

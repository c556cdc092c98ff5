package list

import (
	"slices"
	"strings"
	"testing"
)

// A file has a user in capitals, and an operator removes the user in the spelling of the calls.
// The next load blocks the user again, and reports that once.
func TestUserRemovedInAnotherSpellingIsReportedAsBack(t *testing.T) {
	load := func(o Options) (*Set, []string) {
		t.Helper()
		s, r, err := Load("users", strings.NewReader("Alice\nbob\n"), o)
		if err != nil {
			t.Fatal(err)
		}
		return s, r.Back
	}
	first, _ := load(Options{})
	without, _, err := first.Remove("alice")
	if err != nil {
		t.Fatal(err)
	}
	hashes, err := first.Hashes("alice")
	if err != nil {
		t.Fatal(err)
	}
	cleared := map[uint64]bool{hashes[0]: false}
	again, back := load(Options{Like: without, Cleared: cleared})
	if !slices.Equal(back, []string{"Alice"}) || !again.Has("alice") {
		t.Errorf("back on the list: %v", back)
	}
	if _, back = load(Options{Like: again, Cleared: cleared}); len(back) > 0 {
		t.Errorf("reported a second time: %v", back)
	}
}

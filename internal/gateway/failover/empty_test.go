package failover

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestCountEmpty_NeedsNearlyAllResponsesAndMostCallers(t *testing.T) {
	t.Parallel()
	// Each letter is one second with a response for that caller, and a capital one is empty. A dot is an idle second.
	for responses, want := range map[string]bool{
		strings.Repeat("A", 17):                                 false,
		strings.Repeat("A", 18):                                 true,
		"abc" + strings.Repeat("ABC", 6):                        true,
		strings.Repeat("ABCABCABCd", 5) + "A":                   true,
		strings.Repeat("ABCABc", 5) + "A":                       false,
		"abc" + strings.Repeat("A", 30):                         false,
		"abcB" + strings.Repeat("A", 30):                        false,
		"abcBB" + strings.Repeat("A", 30):                       true,
		"b" + strings.Repeat(".", 40) + strings.Repeat("A", 20): false,
		"b" + strings.Repeat(".", 41) + strings.Repeat("A", 20): true,
	} {
		var tracker Tracker
		var got bool
		now := time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)
		for letter := range strings.SplitSeq(responses, "") {
			now = now.Add(time.Second)
			source := Source{Hash(0, "acme"), Hash(0, strings.ToLower(letter))}
			switch letter {
			case ".":
			case strings.ToLower(letter):
				tracker.NoteServed(now, "chat", source)
			default:
				got = tracker.CountEmpty(now, "chat", source)
			}
		}
		if got != want {
			t.Errorf("%s: got %t", responses, got)
		}
	}
}

func TestCountEmpty_CallersWithOneRequestEach(t *testing.T) {
	t.Parallel()
	var tracker Tracker
	var moves bool
	now := time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)
	for i := range 1000 {
		source := Source{Hash(0, "acme"), Hash(0, strconv.Itoa(i))}
		if i < 500 {
			tracker.NoteServed(now, "chat", source)
		} else {
			moves = tracker.CountEmpty(now, "chat", source)
		}
	}
	if !moves {
		t.Error("earlier callers fill the table")
	}
}

package app

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/lib/testx/bubble"
)

func TestARemovalOfNothingFailsAndNamesSimilarEntries(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.loadUsers("banned", "alice", "u-1", "u-2", "u-3", "u-4")
		remove := func(args ...string) (int, string) {
			return offline(t, append([]string{"--server", in.a.ControlURL(), "--token", in.a.OperatorToken, "callers", "lists", "remove", "banned", "--reason", "r"}, args...)...)
		}
		for _, output := range []string{"text", "json"} {
			if code, out := remove("alcie", "-o", output); code != 1 || !strings.Contains(strings.ToLower(out), "nothing was removed") || !strings.Contains(out, "alice") {
				t.Errorf("%d: %s", code, out)
			}
		}
		if code, out := remove("u-5"); code != 1 || strings.Contains(out, "similar") {
			t.Errorf("serial numbers: %d: %s", code, out)
		}
		if code, out := remove("alcie", "--stay-off"); code != 0 || !strings.Contains(out, "warning: Nothing was removed") || !strings.Contains(out, "alice") {
			t.Errorf("--stay-off: %d: %s", code, out)
		}
		if code, out := remove("alice", "bob"); code != 0 || !strings.Contains(out, "bob was not removed") {
			t.Errorf("one of two: %d: %s", code, out)
		}
	})
}

func TestARemovalSaysWhatStillRestrictsTheUser(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, keepNames)
		in.loadUsers("banned", "alice", "bob", "carol")
		in.key(`{"org":"globex"}`)
		in.loadUsers("fraud", "alice", "dave")
		in.loadUsers("unused", "bob", "dave")
		in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"lists":["fraud"],"orgs":["acme"]},"reason":"r"}`)
		in.says(in.printed("explain", "user=alice"), "sim-large  depends on the organization")
		in.says(in.printed("callers", "lists", "remove", "banned", "alice", "--reason", "r"), "also on the list fraud", "c-1")
		if out := in.printed("callers", "lists", "remove", "banned", "bob", "--reason", "r"); strings.Contains(out, "also on") {
			t.Error(out)
		}
		in.printed("corrections", "except", "c-1", "user=dave", "--reason", "r")
		in.says(in.printed("ledger", "log"), "to exempt user dave (only if")
	})
}

func TestAPseudonymIsHintedAtInPlaceOfASimilarName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.loadUsers("banned", "u-100", "~"+strings.Repeat("a", correction.PseudonymBytes-1))
		_, out := offline(t, "--server", in.a.ControlURL(), "--token", in.a.OperatorToken, "callers", "lists", "remove", "banned", "u-105", "--reason", "r")
		if !strings.Contains(out, "this user's pseudonym") || strings.Contains(out, "u-100") || strings.Contains(out, "spelling") {
			t.Error(out)
		}
	})
}

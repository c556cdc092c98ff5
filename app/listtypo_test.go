package app

import (
	"strings"
	"testing"
)

func TestARemovalOfNothingFailsAndNamesSimilarEntries(t *testing.T) {
	in := install(t)
	in.loadUsers("banned", "alice", "u-1", "u-2", "u-3", "u-4")
	remove := func(args ...string) (int, string) {
		return offline(t, append([]string{"--server", in.a.ControlURL(), "--token", in.a.OperatorToken, "list", "remove", "banned", "--reason", "r"}, args...)...)
	}
	for _, output := range []string{"text", "json"} {
		if code, out := remove("alcie", "-o", output); code != 1 || !strings.Contains(out, "nothing was removed") || !strings.Contains(out, "alice") {
			t.Errorf("%d: %s", code, out)
		}
	}
	if code, out := remove("u-5"); code != 1 || strings.Contains(out, "similar") {
		t.Errorf("serial numbers: %d: %s", code, out)
	}
	if code, out := remove("alcie", "--stay-off"); code != 0 || !strings.Contains(out, "NOTHING WAS REMOVED") || !strings.Contains(out, "alice") {
		t.Errorf("--stay-off: %d: %s", code, out)
	}
	if code, out := remove("alice", "bob"); code != 0 || !strings.Contains(out, "bob was not removed") {
		t.Errorf("one of two: %d: %s", code, out)
	}
}

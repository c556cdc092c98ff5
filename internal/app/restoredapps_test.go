package app

import (
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

// TestApplicationsSurviveARestore checks that keys keep the use cases that their applications
// got or lost after the backup, and that the operator is told.
func TestApplicationsSurviveARestore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		key := func(app string) string {
			var k struct {
				Secret string `json:"secret"`
			}
			f.do("POST", "/keys", `{"org":"globex","attributes":["app=`+app+`"]}`, &k)
			return k.Secret
		}
		const medical = `{"use_cases":["medical"],"reason":"r"}`
		keys := []string{key("reader"), key("writer"), key("same")}
		f.correct(`{"kind":"use","params":{"use_case":"medical","action":"block"},"scope":{"all":true},"reason":"r"}`)
		f.do("PUT", "/apps/writer", medical, nil)
		f.do("PUT", "/apps/same", medical, nil)
		f.settled()
		copied := f.backup()
		f.do("PUT", "/apps/reader", medical, nil)
		f.do("DELETE", "/apps/writer?reason=r", "", nil)
		keys = append(keys, key("writer"))
		check := func(when string, want ...int) {
			t.Helper()
			f.settled()
			var got []int
			for _, k := range keys {
				got = append(got, f.call("gw-1", k, "sim-small"))
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: %v, want %v", when, got, want)
			}
		}
		check("before the loss", 403, 200, 403, 200)
		f.stopControl()
		f.restore(copied)
		f.startControl()
		testx.WaitFor(t, "both are recovered", func() bool { return slices.Equal(f.waiting(), []string{"app:reader", "app:writer"}) })
		keys = append(keys, key("reader"))
		check("after the restore", 403, 200, 403, 200, 403)
		for _, command := range []string{"status --all", "backups adopt"} {
			if _, text := f.andon(strings.Fields(command)...); !strings.Contains(text, "reader is registered for medical") || !strings.Contains(text, "writer is not registered") {
				t.Errorf("%s: %s", command, text)
			}
		}
		if code, text := f.andon("backups", "drop", "app:reader", "--reason", "r"); code == 0 || !strings.Contains(text, "andon callers apps delete") {
			t.Errorf("drop: %d %s", code, text)
		}
		f.do("POST", "/recovered/app:writer/adopt", `{"reason":"r"}`, nil)
		f.do("DELETE", "/apps/reader?reason=r", "", nil)
		f.stopControl()
		f.startControl()
		check("after the removal", 200, 200, 403, 200, 200)
		if left := f.waiting(); len(left) > 0 {
			t.Errorf("%v still waits", left)
		}
	})
}

// TestTheNextStepsOfChangedItems checks that the backup's form of a correction is named, and that
// the drop of a list waits for the gateways.
func TestTheNextStepsOfChangedItems(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		f.do("PUT", "/lists/ban?dimension=users&reason=r", "somebody\n", nil)
		f.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"lists":["ban"]},"reason":"r"}`)
		stop := f.correct(stopLarge)
		f.settled()
		copied := f.backup()
		f.do("POST", "/corrections/"+stop+"/except", `{"except":{"orgs":["acme"]},"reason":"r"}`, nil)
		f.do("POST", "/lists/ban/add", `{"entries":["user-1"],"reason":"r"}`, nil)
		f.settled()
		testx.WaitFor(t, "the list is in effect", func() bool { return f.call("gw-1", f.key, "sim-small") == 403 })
		f.stopControl()
		f.restore(copied)
		f.startControl()
		testx.WaitFor(t, "both are recovered", func() bool { return len(f.waiting()) == 2 })
		for _, args := range [][]string{{"status", "--all"}, {"backups", "adopt"}, {"backups", "adopt", f.waiting()[0], "--reason", "r"}} {
			if _, text := f.andon(args...); !strings.Contains(text, "andon lift "+stop) {
				t.Errorf("%v: %s", args, text)
			}
		}
		if code, text := f.andon("backups", "drop", "list:ban", "--reason", "r"); code != 0 || !strings.Contains(text, "gw-1") || f.call("gw-1", f.key, "sim-small") != 200 {
			t.Errorf("drop: %d %s", code, text)
		}
	})
}

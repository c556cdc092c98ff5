package app

import (
	"testing"

	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

// TestWhatWasReplacedStaysReplaced checks that a correction that replaced another one still
// does after a restore. Together they would refuse all callers.
func TestWhatWasReplacedStaysReplaced(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ first, second string }{
		"pin":        {`{"kind":"capability","params":{"pin":"v1"},"scope":{"models":["sim-large"]},"reason":"r"}`, `{"kind":"capability","params":{"pin":"v2"},"scope":{"models":["sim-large"]},"reason":"r"}`},
		"allow_only": {`{"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["globex"]},"reason":"r"}`, `{"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["acme"]},"reason":"r"}`},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				f := newFleet(t, "gw-1", "gw-2")
				first := f.correct(tc.first)
				f.settled()
				copied := f.backup()
				if name == "allow_only" {
					f.do("POST", "/corrections/"+first+"/lift", `{"reason":"over"}`, nil)
				}
				second := f.correct(tc.second)
				f.settled()
				if got := f.call("gw-1", f.key, "sim-large"); got != 200 {
					t.Fatal("before the loss:", got)
				}
				f.stopControl()
				f.restore(copied)
				f.startControl()
				f.newKey()
				f.settled()
				state := func(id string) string {
					var c struct {
						State string `json:"state"`
					}
					f.api("GET", "/corrections/"+id, "", &c)
					return c.State
				}
				testx.WaitFor(t, "the later one is in force again", func() bool { return state(second) == "active" })
				if got := state(first); got != "lifted" {
					t.Errorf("the earlier one is %s beside it", got)
				}
				f.settled()
				for gw := range f.gateways {
					if got := f.call(gw, f.key, "sim-large"); got != 200 {
						t.Errorf("%s: %d", gw, got)
					}
				}
			})
		})
	}
}

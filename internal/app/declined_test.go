package app

import (
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestCommandsNameTheRolesAndCorrectionsThatCount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		responder, lead, approver := enrolled(t, f, "oncall-1", "responder"), enrolled(t, f, "lead-1", "commander"), enrolled(t, f, "board-1", "approver")
		run := func(want, not string, args ...string) {
			t.Helper()
			if _, out := f.andon(args...); !strings.Contains(out, want) || not != "" && strings.Contains(out, not) {
				t.Errorf("%q: want %q and not %q in:\n%s", args, want, not, out)
			}
		}
		dir := filepath.Join(t.TempDir(), "plan")
		run("", "", "plan", "init", dir)
		run("", "", "plan", "apply", dir, "--reason", "first plan")
		run("i-1", "", "incidents", "create", "odd answers", "--severity", "SEV-3")
		run("c-2", "", "stop", "sim-large", "--incident", "i-1", "--reason", "r", "--token", responder)
		run("also covers c-2", "", "corrections", "confirm", "c-1", "--token", approver)
		run("No requests affected", "counted since", "corrections", "c-1")
		run("would need approval from 1 other operator (commander or approver)", "", "restore", "c-1", "--preview", "--token", lead)
		run("", "", "incidents", "status", "i-1", "contained")
		run("", "", "incidents", "status", "i-1", "recovering")
		run("taken by a commander or administrator.", "a responder or", "incidents", "show", "i-1", "--token", approver)
		run("a-1", "", "lift", "c-1", "--at-once", "--reason", "r", "--token", lead)
		run("declined", "next:", "approvals", "decline", "a-1", "--reason", "not yet", "--token", approver)
	})
}

func TestAContainedIncidentOffersStages(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("incidents", "create", "odd answers", "--severity", "SEV-3")
		in.printed("stop", "sim-large", "--fallback", "none", "--incident", "i-1", "--reason", "r")
		lead := in.colleague("lead-1", "commander")
		lead.opens("/incidents/i-1").misses("1 Restore access")
		in.printed("incidents", "status", "i-1", "contained")
		lead.opens("/corrections/c-1/lift").follows("Restore in stages").keeps("share-1", "10")
		lead.opens("/incidents/i-1").follows("Restore access").keeps("share-1", "10")
	})
}

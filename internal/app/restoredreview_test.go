package app

import (
	"strings"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// TestAHardStopThatLostItsReviewIsNamed checks that the list of reviews names a hard stop that was
// recovered after a restore, also once it is adopted and lifted, and says what the restore has lost.
func TestAHardStopThatLostItsReviewIsNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		f.settled()
		if _, text := f.andon("approvals", "reviews"); !strings.Contains(text, "nothing to review") || strings.Contains(text, "restore") {
			t.Errorf("before any restore: %s", text)
		}
		copied := f.backup()
		stop := f.correct(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		block := f.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"r"}`)
		f.settled()
		f.stopControl()
		f.restore(copied)
		f.startControl()
		f.newKey()
		f.settled()
		testx.WaitFor(t, "both are recovered", func() bool { return len(f.waiting()) == 2 })
		named := func(when string) {
			t.Helper()
			_, text := f.andon("approvals", "reviews")
			if !strings.Contains(text, "Hard stop "+stop+" has no review") || !strings.Contains(text, "break-glass after that backup") || strings.Contains(text, "nothing to review") || strings.Contains(text, block) {
				t.Errorf("%s: %s", when, text)
			}
		}
		named("recovered")
		f.do("POST", "/recovered/"+stop+"/adopt", `{"reason":"r"}`, nil)
		named("adopted")
		if code, text := f.andon("backups", "adopt", stop, "--reason", "r"); code != 1 || strings.Contains(text, "try: "+block) {
			t.Errorf("adopted again: %d %s", code, text)
		}
		f.do("POST", "/corrections/"+stop+"/lift", `{"reason":"over"}`, nil)
		named("lifted")
	})
}

// TestNoDropIsAdvisedWhileTheLiftWaits restores a backup with an open request for a lift that was
// approved afterwards.
func TestNoDropIsAdvisedWhileTheLiftWaits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		in := &installation{t: t, a: f.control}
		tokens := in.team(func(p *plan.Plan) {
			p.Authority, p.UndoAlone = []authority.Rule{{Name: "two", Acts: []authority.Act{authority.Loosen}, Roles: []authority.Role{authority.Administrator}, Approvals: 1}}, 0
		}, map[string]string{"bea": "approver"})
		block := f.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"r"}`)
		f.do("POST", "/corrections/"+block+"/lift", `{"reason":"over"}`, nil)
		f.settled()
		copied := f.backup()
		(&installation{t: t, a: f.control}).command(tokens["bea"], "POST", "/approvals/a-1/approve", `{"reason":"r"}`, nil)
		f.settled()
		f.stopControl()
		f.restore(copied)
		f.startControl()
		f.newKey()
		f.settled()
		testx.WaitFor(t, "the lift is known to be undone", func() bool { return len(f.waiting()) == 1 })
		for _, verb := range []string{"status --all", "backups adopt"} {
			if _, text := f.andon(strings.Fields(verb)...); strings.Contains(text, "drop "+block) || !strings.Contains(text, "approvals show a-1") {
				t.Errorf("%s: %s", verb, text)
			}
		}
	})
}

func TestWhatWasRatifiedAfterTheBackupDoesNotLapse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		in := &installation{t: t, a: f.control}
		tokens := in.team(func(p *plan.Plan) {
			p.Authority = []authority.Rule{{Name: "two", Acts: []authority.Act{authority.Tighten}, Roles: []authority.Role{authority.Administrator}, Approvals: 1, Then: authority.Lapse}}
		}, map[string]string{"bea": "approver"})
		block := func(org string) string {
			return f.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["` + org + `"]},"reason":"r"}`)
		}
		unratified := func(id, want string) {
			t.Helper()
			var v api.Correction
			if f.do("GET", "/corrections/"+id, "", &v); v.Ratification == nil || v.Ratification.State != "pending" || v.Ratification.Then != want {
				t.Errorf("%s: %+v, want %s", id, v.Ratification, want)
			}
		}
		before := block("globex")
		unratified(before, authority.Lapse)
		f.settled()
		copied := f.backup()
		(&installation{t: t, a: f.control}).command(tokens["bea"], "POST", "/corrections/"+before+"/ratify", `{"reason":"r"}`, nil)
		f.stopControl()
		f.restore(copied)
		f.startControl()
		unratified(before, authority.Stay)
		unratified(block("initech"), authority.Lapse)
	})
}

package holds_test

import (
	"strings"
	"testing"
	"time"

	"andon/authority"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/gateway/pause"
	"andon/internal/ops"
	"andon/order"
)

const erasedUser = "~0123456789abcdef"

var heldCommand = order.Hold{User: erasedUser[1:], Tool: "Bash", Excerpt: "SECRET", MatchTo: 3, Arguments: "SECRET", Command: "SECRET"}

// expectText checks whether the only hold is listed with any of its text.
func (d *holdDesk) expectText(want bool) {
	d.t.Helper()
	data, err := d.call(ops.ListHolds.Spec, "", "")
	d.must(err)
	if strings.Contains(string(data), "SECRET") != want || len(d.list().Holds) != 1 {
		d.t.Errorf("%v gets %s", d.admin.Roles.Names(), data)
	}
}

func (d *holdDesk) eraseUser(user string) {
	d.wait(time.Second)
	d.write(disclosure.TypeErased, disclosure.Erased{User: user})
}

func TestHold_TextIsForThoseWhoDecideOrReadTranscripts(t *testing.T) {
	t.Parallel()
	runHoldDesk(t, "roles", func(d *holdDesk) {
		d.report(heldCommand)
		for role, seesText := range map[authority.Role]bool{authority.Responder: true, authority.Auditor: true, authority.Reporter: false} {
			d.admin = &state.Operator{ID: "op-2", Roles: authority.SetOf(role)}
			d.expectText(seesText)
		}
	})
}

func TestHold_LosesTheTextOfAnErasedUser(t *testing.T) {
	t.Parallel()
	runHoldDesk(t, "a request", func(d *holdDesk) {
		d.report(heldCommand)
		d.eraseUser("~ffffffffffffffff")
		d.expectText(true)
		d.eraseUser(erasedUser)
		d.expectText(false)
		if _, err := d.call(ops.ReleaseHold.Spec, "h-1", `{"reason": "unread"}`); err == nil {
			d.t.Error("a request that nobody can read was allowed")
		}
	})
	for name, erase := range map[string]func(*pauseDesk, *pause.Table){
		"a pause, at the control plane": func(d *pauseDesk, _ *pause.Table) { d.eraseUser(erasedUser) },
		"a pause, at its gateway": func(d *pauseDesk, g *pause.Table) {
			g.Erase(order.ErasedUsers{{User: order.ParsePseudonym(erasedUser)}: {}})
			d.sync(g)
		},
	} {
		runPauseDesk(t, name, func(d *pauseDesk) {
			match := makeMatch("run-1")
			match.Users = []string{erasedUser}
			first := d.startGateway("gw-1", d.t.TempDir())
			p, _ := first.Open(match)
			first.Erase(order.ErasedUsers{{Org: "initech", User: order.ParsePseudonym(erasedUser)}: {}})
			d.sync(first)
			d.expectText(true)
			erase(d, first)
			d.expectText(false)

			second := d.startGateway("gw-2", d.t.TempDir())
			d.expectPaused(true, "run-1", first, second)
			second.OfferSteps(second.Find("acme", "run-1"), nil, func() []order.HoldStep { return match.Steps })
			d.sync(second)
			d.expectText(false)
			d.must(d.decide(ops.ReleaseHold.Spec, p.ID))
			d.expectOutcome(pause.Resumed, first, p) // Nobody has seen the calls, so they do not pass.
		})
	}
}

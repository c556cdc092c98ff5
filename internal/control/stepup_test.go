package control

import (
	"slices"
	"testing"

	"andon/internal/control/core"
	"andon/internal/control/platform/operators"
	"andon/internal/lib/testx/bubble"
)

func TestStepUp_ErasureNeedsMoreThanAToken(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		erasures := map[string]string{
			"/personal/" + w.bringing("user-4711")[0] + "/erase": `{"reason":"asked for"}`,
			"/users/erase": `{"user":"~3f9a0c1d5e7b2468","reason":"asked for"}`,
		}
		for path, body := range erasures {
			w.bad(403, "step_up_needed", "POST", path, body)
		}
		w.prove(w.token)
		for path, body := range erasures {
			w.ok(200, "POST", path, body, nil)
		}
	})
}

func TestStepUp_IrreversibleActionsExist(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		actions := operators.KnownActions(core.Table(newWorld(t, nil).c.modules))
		for action := range core.Irreversible {
			if action != core.ActWithdrawCA && !slices.Contains(actions, action) {
				t.Errorf("no route has the action %q", action)
			}
		}
	})
}

package control

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/testx/bubble"
)

func TestFreeze_VersionChangeIsADoubt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorldAt(t, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), nil)
		deploy := func(model, from, to string) {
			t.Helper()
			before := change.Setup{Current: map[string]string{model: from}}
			after := change.Setup{Current: map[string]string{model: to}}
			_, err := w.c.Execute(t.Context(), core.System, func(_ *state.State, now time.Time) ([]core.Draft, error) {
				return []core.Draft{{Kind: change.TypeRecorded, Body: change.CompareSetups(before, after, "on gw-1", now)[0]}}, nil
			})
			must(t, err)
		}
		expectDoubt := func(want bool, when string) {
			t.Helper()
			if got := w.get("c-1").Assessment; got.HasDoubt(api.DoubtVersionChanged) != want {
				t.Errorf("%s, want a doubt: %t, but got %s", when, want, jsonText(got))
			}
		}
		deploy("sim-large", "v0", "v1")
		w.create(`{"kind":"stop","params":{"level":"L0"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		deploy("sim-small", "v1", "v2")
		expectDoubt(false, "after a change of another model")

		deploy("sim-large", "v1", "v2")
		w.clock.advance(72 * time.Hour)
		deploy("sim-large", "v2", "v3")
		w.restart()
		expectDoubt(true, "after two deployments and a restart")

		const pin = `{"kind":"capability","params":{"pin":"v1"},"scope":{"models":["sim-large"]},"reason":"r"}`
		w.ok(201, "POST", "/corrections?unknown_version=accept", pin, nil)
		expectDoubt(false, "under a pin to the frozen version")
		w.ok(200, "POST", "/corrections/c-2/lift", `{"reason":"r"}`, nil)
		expectDoubt(true, "after the pin was lifted")

		deploy("sim-large", "v3", "v1")
		expectDoubt(false, "after the deployment was undone")
	})
}

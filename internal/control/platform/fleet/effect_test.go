package fleet

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
)

func TestEnforced_OnlyTheLastGatewayWakesTheBackground(t *testing.T) {
	t.Parallel()
	c := New(&core.Core{Wake: make(chan struct{}, 1)}, nil, nil)
	c.trackers[1] = &tracker{revision: 1, expected: map[string]bool{"gw-1": true, "gw-2": true}, seen: map[string]*api.PointEffect{}}
	for _, name := range []string{"gw-1", "gw-1", "gw-2"} {
		c.enforced(state.New(), &registry.Point{Gateway: name}, 1, time.Now(), nil)
		if woken := len(c.Wake) > 0; woken != (name == "gw-2") {
			t.Errorf("woken after %s: %v", name, woken)
		}
	}
}

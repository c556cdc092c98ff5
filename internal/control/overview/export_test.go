package overview

import (
	"time"

	"andon/api"
	"andon/internal/control/state"
)

// MakeWithState is Make with the problems that no route returns.
func MakeWithState(source Source, now time.Time, s *state.State, exposed ...api.ExposedVersion) (*api.Overview, error) {
	m := &maker{source: source, now: now, downGateways: listDownGateways(s)}
	m.listCheckable = func() []api.Correction { return m.out.Corrections }
	m.listExposed = func() []api.ExposedVersion { return exposed }
	return m.make(0)
}

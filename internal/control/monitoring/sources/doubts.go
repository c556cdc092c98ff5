package sources

import (
	"slices"

	"andon/api"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/bypass"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// AddDoubts implements fleet.UsageSources. A source that has only not confirmed the stop yet raises no doubt, because
// that is so after every stop.
func (c *Service) AddDoubts(st *state.State, found *fleet.Findings, r *state.Record) {
	if len(c.sources) == 0 {
		return
	}
	stopped := c.fleet.ListStoppedModels(st, r)
	if len(stopped) == 0 {
		return
	}
	for _, s := range c.sources {
		if text := c.describeBlindness(st, s, stopped); text != "" {
			found.Add(api.DoubtSourceBlind, text, words.ShowTraffic.New().Switch("sources"))
		}
		for _, usage := range c.listUnexplained(st, s, r.ID) {
			found.Add(api.DoubtUnexplainedUsage, describeUnexplained(usage), words.ShowTraffic.New().Switch("sources"))
		}
	}
}

// describeBlindness says why a source would not notice a bypass of the stopped models, or returns "" if it would.
func (c *Service) describeBlindness(st *state.State, s *source, stopped []string) string {
	var served []string
	var isUnreadable bool
	s.use(func(m *bypass.Monitor) {
		served = m.Models()
		isUnreadable = m.IsUnreadable(c.Cfg.Now())
	})
	if len(served) > 0 { // Until a gateway has reported, the source may count any model.
		stopped = slicesx.Filter(stopped, func(model string) bool { return slices.Contains(served, model) })
	}

	// The ledger has both findings too, so a restart ends neither.
	_, isFailing := st.Bypasses.Failing[s.Name]
	missed := slicesx.Filter(st.Bypasses.Coverage[s.Name].Missed, func(model string) bool { return slices.Contains(stopped, model) })

	// A model server that an actuator has shut down is meant to be unreachable.
	unwatched := slicesx.Filter(stopped, func(model string) bool { return s.IsProvider() || !c.fleet.IsSwitchedOff(st, model) })

	switch {
	case (isUnreadable || isFailing) && len(unwatched) > 0:
		return "Andon cannot read usage source " + s.Name + ", so it would not notice requests to " + words.Few(unwatched, 3) +
			" that avoid the gateways. Check the source's address and key."
	case len(missed) > 0:
		return "Usage source " + s.Name + " misses the gateways' own tokens of " + words.Few(missed, 3) + ", so it could also miss requests that avoid the gateways. " +
			"Check that it covers every replica or account of its upstream. The doubt ends when the source counts the gateways' traffic again, which an eval provides during a stop."
	}
	return ""
}

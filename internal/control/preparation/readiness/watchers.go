package readiness

import (
	"maps"
	"slices"
	"time"

	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/plan"
)

// observeWatchers returns the monitors of the live gateways and the usage sources, each with its present
// trouble. The caller holds mu.
func (c *Service) observeWatchers(s *state.State, now time.Time) []plan.Watcher {
	failingOn := map[string][]string{} // by monitor: the gateways where its classifier fails
	for _, p := range c.registry.Live() {
		for _, monitor := range p.Monitors {
			gateways := failingOn[monitor.Name]
			if monitor.Error != "" {
				gateways = append(gateways, p.Gateway)
			}
			failingOn[monitor.Name] = gateways
		}
	}
	watchers := []plan.Watcher{}
	for _, name := range slices.Sorted(maps.Keys(failingOn)) {
		w := plan.Watcher{Subject: "monitor/" + name}
		if gateways := failingOn[name]; len(gateways) > 0 {
			w.Trouble = "Monitor " + name + " cannot flag anything on " + words.Few(gateways, 3) + ", because its classifier is failing."
		}
		watchers = append(watchers, w)
	}
	for _, source := range c.fleet.UsageSources().List(s, now) {
		w := plan.Watcher{Subject: "source/" + source.Name}
		switch {
		case source.Error != "" || !source.FailingSince.IsZero():
			w.Trouble = "Andon cannot read usage source " + source.Name + ", so it cannot detect requests that bypass the gateways."
		case len(source.MissedModels) > 0:
			w.Trouble = "Usage source " + source.Name + " misses the gateways' own tokens of " + words.Few(source.MissedModels, 3) + ", so it could miss a bypass too."
		}
		watchers = append(watchers, w)
	}
	return watchers
}

// observeBypasses returns the bypasses whose case is open, even if their source is no longer configured.
func observeBypasses(s *state.State) (bypasses []plan.Bypass) {
	for _, b := range s.ListOpenBypasses() {
		bypasses = append(bypasses, plan.Bypass{Source: b.Source, Case: b.Case, Says: b.Describe()})
	}
	return bypasses
}

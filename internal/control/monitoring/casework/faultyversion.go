package casework

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// suggestFaultyVersionStop returns the step of a case about a provider that responds with a faulty version. It returns
// nil for other cases, and once no request gets that version any more.
func (c *Service) suggestFaultyVersionStop(s *state.State, op *state.Operator, k *incident.Case) *api.Step {
	signal := findNewestSignal(s, op, k, func(x *incident.Signal) bool { return x.By == core.System && x.Type == signaltype.ModelFaultyVersion })
	if signal == nil {
		return nil
	}
	for _, v := range c.fleet.ListStillRequested(s, op) {
		if v.Route == api.ExposedByProvider && v.Action != nil && slices.Contains(signal.Subject.Models, v.Model) {
			says := "stop the requests that get the faulty version"
			if v.Action.Is(words.ReopenIncident) {
				says = "reopen " + v.Incident + ", so that a stop of the faulty version gets its marking"
			}
			return addressStep(s, op, api.Step{Says: says, Action: v.Action})
		}
	}
	return nil
}

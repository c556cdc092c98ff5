package casework

import (
	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// preferOutageStep replaces the general steps of an incident that began as an outage. Its containment is a failover,
// and its fix is the provider's, which no eval can test. The caller holds mu.
func (c *Service) preferOutageStep(op *state.Operator, incidentID string, step *api.Step) *api.Step {
	if step == nil || !step.Action.Is(words.Suggest, words.CreateEval) {
		return step
	}
	in := c.State.Book().Root(incidentID)
	if in == nil || len(in.Cases) == 0 {
		return step
	}
	o := c.fleet.ViewOutageOfCase(op, in.Cases[0])
	switch {
	case o == nil || o.Step == nil:
	case step.Action.Is(words.Suggest) && o.Step.Action.Is(words.Stop), step.Action.Is(words.CreateEval) && o.Step.Action.Is(words.Restore):
		return o.Step
	}
	return step
}

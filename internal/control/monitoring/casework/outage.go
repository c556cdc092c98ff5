package casework

import (
	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// preferOutageStep replaces the general steps of an incident that began as an outage. Its containment is a failover,
// and its fix is the provider's, which no eval can test. The caller holds mu.
func (c *Service) preferOutageStep(s *state.State, op *state.Operator, incidentID string, step *api.Step) *api.Step {
	if step == nil || !step.Action.Is(words.Suggest, words.AddCorrection, words.CreateEval, words.Restore) {
		return step
	}
	in := s.Book().Root(incidentID)
	if in == nil || len(in.Cases) == 0 {
		return step
	}
	o := c.Failovers.ViewOutageOfCase(s, op, in.Cases[0])
	switch {
	case o == nil:
		return step
	case o.IsBack(), o.IsFailing() && o.Stop != "": // Its step ends or replaces the failover.
		return addressStep(s, op, *o.Step)
	case step.Action.Is(words.Restore):
		return step
	case step.Action.Is(words.CreateEval):
		if o.Step != nil && (o.Step.Action.Is(words.Restore) || o.State == api.OutageStopped) {
			return o.Step
		}
		return step
	case o.Stop != "":
		return step // The stop has to be linked to the incident, or is ineffective.
	case o.Step != nil && o.EndedAt.IsZero():
		return o.Step
	case o.State == api.OutageRecovered && step.Action.Is(words.Suggest) && len(in.Corrections) == 0:
		resolve := api.Step{Says: "the model has recovered, so resolve the incident", Action: words.SetStatus.On(in.ID).Operand("status", string(incident.StatusResolved))}
		return stepFor(s, op, incident.NextStep{Step: resolve, Permission: ops.SetStatus.Spec.Permission.Name})
	}
	return step
}

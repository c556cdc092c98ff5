package actuators

import (
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator"
)

const maxGapsInPreview = 3

// draftedStop is the hard stop of an actuator's models. Its id is "" if it stops none.
type draftedStop struct {
	id        string
	drafts    []core.Draft
	unstopped []api.UnstoppedModel
}

func newStop(models ...string) correction.Correction {
	return correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: models}}
}

// draftStop stops as many of the models as it can, because no model may keep an operator from disabling a target.
// It fails only for a mistake in the command itself.
func (c *Service) draftStop(s *state.State, op *state.Operator, models []string, b api.ActuatorCommand, glass bool) (out draftedStop, err error) {
	var stopped []string
	for _, model := range models {
		stop := newStop(append(slices.Clone(stopped), model)...)
		stop.Reason, stop.Incident = b.Reason, b.Incident
		id, drafts, err := c.correct.DraftRuled(s, op, stop, correct.Created{Glass: glass}, c.Cfg.Now().UTC().Round(0))
		if err == nil {
			stopped = append(stopped, model)
			out.id, out.drafts = id, drafts
			continue
		}
		if field := api.AsProblem(err).Field; field == "reason" || field == "incident" {
			return draftedStop{}, err
		}
		out.unstopped = append(out.unstopped, c.describeRefusal(model, err))
	}
	return out, nil
}

// describeStop returns the step of a preview for a stop, with what gateways could not enforce of it.
func (c *Service) describeStop(stop *correction.Correction) string {
	step := "Stop " + strings.Join(stop.Scope.Models, ", ") + " at the gateways (L3)"
	gaps := core.Read(c.Core, func(s *state.State) []string { return c.fleet.Gaps(s, stop) })
	if len(gaps) == 0 {
		return step + ", which ends running requests."
	}
	return step + ". " + strings.Join(gaps[:min(len(gaps), maxGapsInPreview)], " ")
}

func (c *Service) describeRefusal(model string, err error) api.UnstoppedModel {
	_, served, _ := c.registry.ModelNames().Find(model) // An ambiguous name is served too.
	return api.UnstoppedModel{Model: model, Served: served, Detail: api.AsProblem(err).Detail}
}

// listUnstopped returns those of the running models that the last disable could not stop, and those whose names
// would be refused now. An operator thus sees a mistyped name before an emergency.
func (c *Service) listUnstopped(r *actuator.Record, running []string) (unstopped []api.UnstoppedModel) {
	for _, model := range running {
		refused := slices.IndexFunc(r.Unstopped, func(m api.UnstoppedModel) bool { return m.Model == model })
		_, err := c.registry.NameModels(new(newStop(model)))
		switch {
		case err != nil:
			unstopped = append(unstopped, c.describeRefusal(model, err))
		case refused >= 0 && r.Unstopped[refused].Served:
			unstopped = append(unstopped, r.Unstopped[refused])
		case refused >= 0:
			unstopped = append(unstopped, api.UnstoppedModel{Model: model, Served: true, Detail: "No gateway served it at the time. Repeat the command to stop it now."})
		}
	}
	return unstopped
}

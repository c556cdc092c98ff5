package decide

import (
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

func (c *Service) runDecisionRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.DecideRun, c.decideRun),
	}
}

// seenDecision returns a decision that the operator may see.
func seenDecision(s *state.State, op *state.Operator, id string) (*incident.Decision, error) {
	d := s.Decision.All.Get(id)
	if !correct.SeesDecision(s, op, d) {
		if r, _, _, err := runChoice(s, op, id); err == nil {
			p := api.NewProblem("run_state", "Decision "+id+" is part of a playbook run, so you can only view it or choose an option.")
			p.Hint = "andon incidents decisions show " + id
			if r.Incident != "" {
				p.Hint = "You can add a note to the incident instead: andon incidents note " + r.Incident
			}
			return nil, p
		}
		return nil, api.NewProblem("not_found", "Decision "+strconv.Quote(api.Short(id))+" was not found.")
	}
	return d, nil
}

// restricted reports whether a decision is not visible to all operators.
func restricted(s *state.State, d *incident.Decision) bool {
	return s.RestrictedIncidents(d.Incident) != nil
}

// decisionDraft checks an event and drafts its entry.
func decisionDraft(s *state.State, actor string, e incident.DecisionEvent, now time.Time) ([]core.Draft, error) {
	if err := s.Decision.All.Check(e, incident.Meta{Seq: s.Size, At: now, Actor: actor}); err != nil {
		return nil, casework.IncidentProblem(err)
	}
	return []core.Draft{{Kind: e.Type(), Body: e}}, nil
}

func (c *Service) decideRun(cl *core.Call, b api.RunDecision) (api.Run, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.Run{}, err
	}
	if b.Step != "" && b.For != "" {
		return api.Run{}, api.BadField("for", "A duration applies only when you extend a temporary containment. Omit it for a decision step.")
	}
	id, err := c.decideInRun(cl, cl.R.PathValue("id"), &b)
	if err != nil {
		return api.Run{}, err
	}
	return c.runs.ShowRun(cl, id)
}

package casework

import (
	"errors"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
)

// SeesAct reports whether an operator may see a request for approval. One about a case, a decision,
// or about an incident's legal hold, is visible only to those who may see that incident.
func SeesAct(s *state.State, op *state.Operator, p *state.PendingAct) bool {
	if op == nil || p == nil {
		return true
	}
	if id := s.IncidentOfFilingAct(&p.AskedBody); id != "" {
		return fleet.Knows(s, op, id)
	}
	switch h := s.Retention.Hold(p.Subject); {
	case p.Do == advisory.Act:
		return !s.HiddenFrom(op, p.Subject)
	case s.Book().Case(p.Subject) != nil:
		return s.Book().SeesCase(s.ReaderOf(op), s.Book().Case(p.Subject))
	case p.Do == DoesDecide:
		return correct.SeesDecision(s, op, s.Decision.All.Get(p.Subject))
	case p.Do == evaluation.Act, p.Do == evaluation.ReplaceAct:
		return fleet.Knows(s, op, s.Evaluations.Get(p.Subject).Incident)
	case p.Do == "release" && h != nil:
		return fleet.Knows(s, op, h.Incident)
	}
	return true
}

// ApprovalOf returns the sign-off that a request for approval needs by the rules in force.
func ApprovalOf(s *state.State, p *state.PendingAct) state.Signoff {
	act := s.RequireSight(p.Signoff(core.TakesNow(s, p)), p.SubjectIDs()...)
	seesEffect := act.Visible
	act.Visible = func(op *state.Operator) bool { return SeesAct(s, op, p) && seesEffect(op) }
	return act
}

// DoesDecide is the name of the action that carries out a decision's option once it is
// approved.
const DoesDecide = "decide"

// IncidentProblem converts an error of package incident to an API problem.
func IncidentProblem(err error) error {
	var e *incident.Error
	if !errors.As(err, &e) {
		return err
	}
	code := e.Code
	p := api.NewProblem(code, e.Detail)
	p.Field, p.Allowed, p.Hint = e.Field, e.Allowed, e.Hint
	return p.WithNear(e.Value)
}

// Draft checks an event of an incident, a case or a signal, and drafts its entry. Each such entry has to
// come from here: one that the state cannot apply would end the control plane.
func Draft(s *state.State, op *state.Operator, e incident.Event, now time.Time) ([]core.Draft, error) {
	facts := func(in *incident.Incident) incident.Facts { return factsOf(s, in, now) }
	if err := s.Book().Check(e, incident.Meta{Seq: s.Size, At: now, Actor: op.ID}, facts); err != nil {
		return nil, IncidentProblem(err)
	}
	return []core.Draft{{Kind: e.Type(), Body: e}}, nil
}

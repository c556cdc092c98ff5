package correct

import (
	"strconv"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// Seen returns an incident that an operator may see. For one that they may not see, the
// error is the same as if it did not exist.
func Seen(s *state.State, op *state.Operator, id string) (*incident.Incident, error) {
	in := s.Book().Incident(id)
	if !s.Book().Sees(s.ReaderOf(op), in) {
		return nil, api.NewProblem("not_found", "there is no incident "+strconv.Quote(api.Short(id)))
	}
	return in, nil
}

// CheckIncident checks the incident that a correction names: it must exist for the operator
// and must not be closed, and an exercise only allows shadow mode. If the incident was
// merged, the correction then names the one it was merged into.
func CheckIncident(s *state.State, op *state.Operator, cor *correction.Correction) error {
	if cor.Incident == "" {
		return nil
	}
	wrong := func(code, detail, hint string) error {
		p := api.NewProblem(code, detail)
		p.Field, p.Hint = "incident", hint
		return p
	}
	in, err := Seen(s, op, cor.Incident)
	if k := s.Book().Case(cor.Incident); err != nil && k != nil && s.Book().SeesCase(s.ReaderOf(op), k) {
		hint := "open an incident for it first (andon incidents create), or leave it out: a correction needs none"
		if of, err := Seen(s, op, k.Incident); err == nil {
			hint = "it is part of " + s.Book().Root(of.ID).ID + ": name that incident"
		}
		return wrong("invalid_field", k.ID+" is a triage case, not an incident", hint)
	}
	if err != nil {
		return wrong("invalid_field", "there is no incident "+strconv.Quote(api.Short(cor.Incident)), "open it first (andon incidents create), or leave it out: a correction needs none")
	}
	in = s.Book().Root(in.ID)
	if in.Status == incident.StatusClosed {
		return wrong("out_of_order", in.ID+" is closed", "reopen it (andon incidents reopen "+in.ID+"), or leave it out")
	}
	if in.Kind == incident.Exercise && cor.Mode != correction.Shadow {
		return wrong("invalid_field", in.ID+" is an exercise: its corrections must be in shadow mode", `make it with --shadow ("mode": "shadow" in the API)`)
	}
	cor.Incident = in.ID
	return nil
}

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
		return nil, api.NewProblem("not_found", "There is no incident "+strconv.Quote(api.Short(id))+".")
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
		hint := "Omit the incident, or create one first: andon incidents create --case " + k.ID
		if of, err := Seen(s, op, k.Incident); err == nil {
			hint = "Use incident " + s.Book().Root(of.ID).ID + ", which this case belongs to."
		}
		return wrong("invalid_field", k.ID+" is a triage case, but a correction can only belong to an incident.", hint)
	}
	if err != nil {
		return wrong("invalid_field", "There is no incident "+strconv.Quote(api.Short(cor.Incident))+".", "Omit the incident, or look up its ID: andon incidents")
	}
	in = s.Book().Root(in.ID)
	if in.Status == incident.StatusClosed {
		return wrong("out_of_order", "Incident "+in.ID+" is closed, so you cannot add a correction to it.", "Omit the incident, or reopen it: andon incidents reopen "+in.ID)
	}
	if in.Kind == incident.Exercise && cor.Mode != correction.Shadow {
		return wrong("invalid_field", "Incident "+in.ID+" is an exercise, so its corrections must be in shadow mode, which does not affect callers.", `Add --shadow, or "mode": "shadow" in the API.`)
	}
	cor.Incident = in.ID
	return nil
}

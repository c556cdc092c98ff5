package casework

import (
	"context"

	"andon/api"
	"andon/control/state"
	"andon/incident"
)

// TakeSignals is Inbox.Receive with the answer for the sender. wrong has the signals that cannot be
// read, by their place.
func (c *Service) TakeSignals(ctx context.Context, op *state.Operator, specs []incident.SignalSpec, wrong map[int]error) (api.SignalsTaken, error) {
	all := make([]Incoming, len(specs))
	for i := range specs {
		all[i] = Incoming{SignalSpec: specs[i], Err: wrong[i]}
	}
	got, err := c.Inbox.Receive(ctx, op.ID, all, nil)
	if err != nil {
		return api.SignalsTaken{}, err
	}
	return c.Inbox.Answer(all, got), nil
}

// TakeSignal is Inbox.Receive for one signal.
func (c *Service) TakeSignal(ctx context.Context, op *state.Operator, x incident.SignalSpec) (id string, repeated bool, err error) {
	got, err := c.Inbox.Receive(ctx, op.ID, []Incoming{{SignalSpec: x}}, nil)
	if err != nil {
		return "", false, err
	}
	return got[0].ID, got[0].Repeated, got[0].Err
}

package holds

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/ops"
)

func (c *Service) decisionRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.ReleaseHold, c.releaseHold),
		core.HandleBody(ops.RejectHold, c.rejectHold),
	}
}

func (c *Service) releaseHold(cl *core.Call, b api.Lift) (ops.None, error) {
	return ops.None{}, c.decideHold(cl, b, true)
}

func (c *Service) rejectHold(cl *core.Call, b api.Lift) (ops.None, error) {
	return ops.None{}, c.decideHold(cl, b, false)
}

// decideHold records an operator's decision about a held request. It does not wait for the gateway.
func (c *Service) decideHold(cl *core.Call, b api.Lift, allow bool) error {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return err
	}
	id := cl.R.PathValue("id")
	stopped := core.Read(c.Core, func(s *state.State) *heldRequest {
		if h := c.findHold(s, id); !allow && c.needsDecision(s, h) && api.RejectionStops(&h.Hold) {
			return h
		}
		return nil
	})
	if stopped != nil {
		defer c.sendDecision(id)
		return c.stopSession(cl.R.Context(), cl.Op, stopped, b.Reason)
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		h := c.findHold(s, id)
		if !c.needsDecision(s, h) {
			return nil, c.refuseEndedHold(s, id)
		}
		if allow {
			if err := checkReadable(s, cl.Op, h); err != nil {
				return nil, err
			}
		}
		return []core.Draft{draftDecision(h, allow, b.Reason)}, nil
	})
	if err != nil {
		return err
	}
	c.sendDecision(id)
	return nil
}

func (c *Service) refuseEndedHold(s *state.State, id string) error {
	v := c.findStatus(s, id)
	switch {
	case v == nil:
		return refuseUnknownHold(id)
	case v.IsWaiting() && !v.Paused && c.reports.find(id) == nil:
		return api.NewProblem("unavailable", "Gateway "+v.Gateway+" has not reported held request "+id+" since this control plane started. Try again in a few seconds.")
	case v.IsWaiting():
		return api.NewProblem("not_found", "Held request "+id+" is being refused, because its filter has ended or was narrowed.")
	}
	return api.NewProblem("not_found", "Held request "+id+" no longer needs a decision. "+v.Describe())
}

// checkReadable returns an error unless an operator can read the content of a held request.
func checkReadable(s *state.State, op *state.Operator, h *heldRequest) error {
	if err := op.MayCall(ops.GetHold.Spec); err != nil {
		return err
	}
	if s.HiddenFrom(op, h.Correction) {
		return api.NewProblem("forbidden", "You cannot allow held request "+h.ID+", because its filter belongs to a restricted incident and you cannot read the request. Reject it, or ask an operator who can read it.")
	}
	if isRequestErased(s, &h.Hold) {
		return api.NewProblem("forbidden", "You cannot allow held request "+h.ID+", because its text was erased with the data of its end user. Reject it, or let it expire.")
	}
	return nil
}

func draftDecision(h *heldRequest, allow bool, reason string) core.Draft {
	return core.Draft{Kind: entry.TypeHold, Body: makeDecision(h, allow, reason)}
}

func makeDecision(h *heldRequest, allow bool, reason string) entry.HoldBody {
	return entry.HoldBody{ID: h.ID, Gateway: h.Gateway, RequestID: h.RequestID, Correction: h.Correction,
		Direction: h.Direction, Let: allow, Reason: reason, HoldPeriod: h.period, SawMatch: allow && h.Score != nil}
}

// ChooseForRelease returns the IDs of the requests that a lift of these filters allows, or an error if op may not
// allow one of them. The caller must not hold the state's lock.
func (c *Service) ChooseForRelease(op *state.Operator, filters []string, lift *api.LiftCorrections) (ids []string, err error) {
	switch {
	case !lift.ReleaseHeld && len(lift.Held) > 0:
		return nil, api.BadField("held", `The field "held" selects the requests that "release_held" allows. Set both, or neither.`)
	case !lift.ReleaseHeld:
		return nil, nil
	case len(lift.Held) > maxHolds:
		return nil, api.BadField("held", fmt.Sprintf("One lift can name at most %d held requests.", maxHolds))
	}
	if err := op.MayCall(ops.ReleaseHold.Spec); err != nil {
		return nil, err
	}
	named := slices.Sorted(slices.Values(lift.Held))
	c.View(func(s *state.State) {
		for _, h := range c.listWaiting(s) {
			_, isNamed := slices.BinarySearch(named, h.ID)
			if !slices.Contains(filters, h.Correction) || lift.Held != nil && !isNamed {
				continue
			}
			err = checkReadable(s, op, &h)
			if err != nil {
				return
			}
			ids = append(ids, h.ID)
		}
	})
	return ids, err
}

// DraftReleases drafts the decisions that allow those of the chosen requests that a filter still holds.
func (c *Service) DraftReleases(s *state.State, filter string, chosen []string, reason string) (drafts []core.Draft) {
	for _, id := range chosen {
		if h := c.findHold(s, id); c.needsDecision(s, h) && h.Correction == filter {
			drafts = append(drafts, draftDecision(h, true, reason))
		}
	}
	return drafts
}

package holds

import (
	"slices"
	"time"

	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/order"
)

// conceal removes what an operator may not see of a hold, and the text of an erased end user.
func conceal(s *state.State, op *state.Operator, h *order.Hold) {
	if isRequestErased(s, h) {
		dropText(h)
		h.Erased = true
		h.Hidden = true
	}
	mayDecide := op.MayCall(ops.ReleaseHold.Spec) == nil
	mayReadTranscripts := op.MayCall(ops.ReadTranscript.Spec) == nil
	if !mayDecide && (h.Paused || !mayReadTranscripts) {
		dropText(h)
		h.Hidden = true
	}
	if s.HiddenFrom(op, h.Correction) { // The tool and the rules show what the filter looks for.
		dropText(h)
		h.Hidden = true
		h.Excerpt = state.HiddenText
		h.Tool = ""
		h.Rules = nil
	}
}

// dropText removes what the caller, the model or a detector has written.
func dropText(h *order.Hold) {
	h.Excerpt = ""
	h.MatchFrom = 0
	h.MatchTo = 0
	h.Arguments = ""
	h.Command = ""
	h.Score = nil
	h.Reason = ""
	h.Steps = nil
}

// isRequestErased reports whether the end user of a held request was erased while it waited.
func isRequestErased(s *state.State, h *order.Hold) bool {
	return h.User != "" && isErasedSince(s, h.Org, []string{"~" + h.User}, h.Since)
}

// isErasedSince reports whether one of an organization's end users was erased after a time.
func isErasedSince(s *state.State, org string, users []string, since time.Time) bool {
	return len(users) > 0 && slices.ContainsFunc(s.Disclosures.Erasures(), func(e order.ErasedUser) bool {
		return e.At.After(since) && e.Covers(org) && slices.Contains(users, e.User)
	})
}

// findSteps returns the steps of a pause. It drops those of an erased end user without waiting for their gateway,
// which may be disconnected.
func (c *Service) findSteps(s *state.State, p *order.Pause) *order.PauseSteps {
	if isErasedSince(s, p.Org, c.steps.get(p.ID).Users, p.Since) {
		c.steps.put(order.PauseSteps{ID: p.ID, Detail: order.DetailErased})
	}
	return c.steps.get(p.ID)
}

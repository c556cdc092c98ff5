package holds

import (
	"context"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/order"
)

// The hold of a paused session belongs to no gateway and to no request. It is in the ledger, and gateways fetch it and
// its decision (pausesync.go). This file lets operators decide it like any other hold.

// maxConfirmationWait is how long after a decision on a pause its outcome counts as unknown.
const maxConfirmationWait = time.Minute

// defaultReason is what the CLI and the console send if the operator gives no reason.
const defaultReason = "no reason given"

func isUndecidedPause(r *state.HoldRecord) bool {
	return r != nil && r.IsPause && r.Decision == "" && r.Outcome == ""
}

func isPause(s *state.State, id string) bool {
	r := s.Holds.Get(id)
	return r != nil && r.IsPause
}

// findHold returns an open or ended hold, or nil.
func (c *Service) findHold(s *state.State, id string) *heldRequest {
	p, isPaused := s.FindPause(id)
	if !isPaused || !isUndecidedPause(s.Holds.Get(id)) {
		return c.reports.find(id)
	}
	steps := c.findSteps(s, &p)
	h := &heldRequest{period: entry.HoldPeriod{Since: p.Since, Until: p.Until}, heard: c.Cfg.Now()}
	h.Hold = order.Hold{ID: id, Gateway: p.Gateway, RequestID: p.RequestID, Correction: p.Correction, Direction: "output",
		Since: p.Since, Until: p.Until, Model: p.Model, Org: p.Org, Key: p.Key, Session: p.Session,
		Paused: true, Reason: steps.Reason, Steps: steps.Steps, Erased: steps.Detail == order.DetailErased}
	if steps.Detail == order.DetailMatch {
		h.Score = new(steps.Score)
	}
	if c.isTooLateToAllow(p.Until) {
		h.Outcome = order.HoldTimedOut
	}
	return h
}

func (c *Service) isTooLateToAllow(until time.Time) bool {
	return c.EarliestNow().After(until.Add(order.PauseGrace))
}

// listPauseHolds returns one hold for each paused session. If two gateways have paused it at the same time, the second
// hold follows the first.
func (c *Service) listPauseHolds(s *state.State) (holds []heldRequest) {
	seen := map[correction.Session]bool{}
	for _, p := range sortPauses(s.ListPauses()) {
		session := correction.Session{Org: p.Org, ID: p.Session}
		if h := c.findHold(s, p.ID); !seen[session] && c.needsDecision(s, h) {
			seen[session] = true
			holds = append(holds, *h)
		}
	}
	return holds
}

// endPauses ends the holds that are over, and drops their steps.
func (c *Service) endPauses(s *state.State) {
	for id := range s.Holds.Unended {
		if r := s.Holds.Get(id); r.IsPause && c.reports.find(id) == nil {
			c.endPauseIfOver(s, r)
		}
	}
	c.steps.keepOnly(func(id string) bool { return isUndecidedPause(s.Holds.Get(id)) })
}

// endPauseIfOver notes the end of a pause's hold if nobody can decide or confirm it any more.
func (c *Service) endPauseIfOver(s *state.State, r *state.HoldRecord) {
	var outcome string
	switch {
	case r.Decision != "" && c.Cfg.Now().Sub(r.DecidedAt) > maxConfirmationWait:
		outcome = order.HoldUnknown
	case r.Decision != "":
		return
	case s.HasFilterEnded(r.Correction):
		outcome = order.HoldFilterEnded
	case c.isTooLateToAllow(r.Until):
		outcome = order.HoldTimedOut
	default:
		return
	}
	h := makeEndedPause(r, outcome)
	h.inferred = true
	c.reports.noteEnded(h)
}

// stopSession stops a paused session in the operator's name, and rejects its hold in the same command. If the stop is
// refused, the session stays paused.
func (c *Service) stopSession(ctx context.Context, op *state.Operator, h *heldRequest, reason string) error {
	draftRejection := func(s *state.State, stopID string) (core.Draft, error) {
		if !c.needsDecision(s, c.findHold(s, h.ID)) {
			return core.Draft{}, c.refuseEndedHold(s, h.ID)
		}
		body := makeDecision(h, false, reason)
		body.Stop = stopID
		return core.Draft{Kind: entry.TypeHold, Body: body}, nil
	}
	stopReason := reason
	if reason == defaultReason {
		stopReason = "rejected after filter " + h.Correction + " paused the session"
	}
	agent := api.Agent{ID: h.Session, Org: h.Org, Key: h.Key}
	stop := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: agent.StopScope(), Reason: stopReason}
	return c.CreateStop(ctx, op, stop, draftRejection)
}

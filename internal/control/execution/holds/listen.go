package holds

import (
	"context"
	"crypto/sha256"
	"encoding/json/v2"
	"fmt"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/words"
	"andon/internal/wire/toolcall"
	"andon/order"
)

// reportedOutcomes are the values of order.Hold.Outcome that a gateway can send.
var reportedOutcomes = []string{"", order.HoldAllowed, order.HoldRejected, order.HoldTimedOut, order.HoldFilterEnded, order.HoldAbandoned}

func isValidReport(h *order.Hold) bool {
	const maxID, maxText = 200, 4096
	return h.ID != "" && max(len(h.ID), len(h.RequestID), len(h.Correction)) <= maxID &&
		max(len(h.Excerpt), len(h.Tool), len(h.Session), len(h.Command)) <= maxText &&
		len(h.Rules) <= order.MaxRuleCounts && !slices.ContainsFunc(h.Rules, func(name string) bool { return len(name) > maxID }) && len(h.Arguments) <= toolcall.MaxBytes &&
		slices.Contains(reportedOutcomes, h.Outcome) && (h.Outcome == "" || h.Over())
}

// onReport handles a gateway's report about a hold.
func (c *Service) onReport(m bus.Msg) {
	var report order.Hold
	err := json.Unmarshal(m.Data, &report)
	if err != nil || !isValidReport(&report) {
		c.Log.Warn("cannot read a gateway's report of a held request", "error", err)
		return
	}
	if !c.Speaks(m, order.SubjectHold, report.Gateway) {
		return
	}
	if core.Read(c.Core, func(s *state.State) bool { return isPause(s, report.ID) }) {
		return // No report ends a pause.
	}
	report.Hidden = false
	report.Erased = false
	report.Paused = false
	report.Score = nil
	report.Reason = ""
	report.Steps = nil
	var h heldRequest
	var answer *order.Release
	count := 0
	c.View(func(s *state.State) {
		h = newHeldRequest(report, c.Cfg.Now())
		if known := c.reports.find(h.ID); known != nil && known.Gateway == h.Gateway {
			h.period = known.period
		}
		if report.Over() {
			h.Outcome = c.interpretOutcome(s, &h)
			c.reports.noteEnded(h)
			return
		}
		count = c.reports.noteOpen(h)
		answer = c.findRelease(s, &h)
	})
	switch {
	case report.Over():
		c.startRound()
	case answer != nil:
		c.send(*answer)
	case count > 0:
		c.Log.Info("a content filter is holding a request until an operator allows or rejects it", "hold", h.ID, "correction", h.Correction, "until", h.Until)
		c.alertHold(&h, count)
	}
}

// interpretOutcome returns the outcome of a hold whose gateway has reported its end.
func (c *Service) interpretOutcome(s *state.State, h *heldRequest) string {
	record := findRecord(s, h)
	switch {
	case h.Outcome == "":
		return order.HoldUnknown
	case h.Outcome == order.HoldRejected && (record == nil || record.Decision == "") && c.mustReject(s, h):
		return order.HoldFilterEnded // Andon has rejected it, not an operator.
	}
	return h.Outcome
}

// alertHold records the alert about a new hold, unless its caller and correction had one recently.
func (c *Service) alertHold(h *heldRequest, count int) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", h.Correction, h.Org, h.Key))
	body := entry.HoldAlertBody{ID: h.ID, Correction: h.Correction, Group: fmt.Sprintf("%x", sum[:12]), Count: count,
		Gateway: h.Gateway, RequestID: h.RequestID, HoldPeriod: h.period}
	body.Rules = words.Clip(words.Few(h.Rules, 3), core.MaxTrouble)
	ctx, cancel := context.WithTimeout(c.Lifetime, 30*time.Second)
	defer cancel()
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if !s.IsHoldAlertDue(body.Group, now) || s.Correction(h.Correction) == nil || s.Holds.Get(h.ID) != nil {
			return nil, nil
		}
		return []core.Draft{{Kind: entry.TypeHoldAlert, Body: body}}, nil
	})
	if err != nil {
		c.Log.Warn("cannot record the alert about a held request", "hold", h.ID, "error", err)
	}
}

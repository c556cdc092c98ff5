package holds

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/order"
)

const (
	roundPeriod = time.Second            // how often an unconfirmed decision is repeated
	roundPause  = 100 * time.Millisecond // the shortest time between two rounds
	maxEndings  = 500                    // the entries of one round, so that commands do not wait long
)

// followHolds runs rounds until ctx ends.
func (c *Service) followHolds(ctx context.Context) {
	tick := time.NewTicker(roundPeriod)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			c.deliverReleases()
		case <-c.wake:
		}
		c.giveUpLostHolds()
		c.View(c.endPauses)
		c.recordEndings(ctx)
		select {
		case <-ctx.Done():
		case <-time.After(roundPause):
		}
	}
}

func (c *Service) startRound() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// mustReject reports whether Andon rejects a hold by itself, because its filter has ended.
func (c *Service) mustReject(s *state.State, h *heldRequest) bool {
	filter := s.Correction(h.Correction)
	return filter != nil && filter.Status(c.EarliestNow()).Ended()
}

// findRelease returns what the gateway of a hold has to be told, or nil if the request should keep waiting.
func (c *Service) findRelease(s *state.State, h *heldRequest) *order.Release {
	if record := findRecord(s, h); record != nil && record.Decision != "" {
		return &order.Release{Hold: h.ID, Gateway: h.Gateway, Let: record.Decision == order.HoldAllowed, By: record.DecidedBy, At: record.DecidedAt}
	}
	if c.mustReject(s, h) {
		return new(c.makeRejection(h))
	}
	return nil
}

func (c *Service) makeRejection(h *heldRequest) order.Release {
	return order.Release{Hold: h.ID, Gateway: h.Gateway, By: core.System, At: c.Cfg.Now().UTC()}
}

// send publishes a decision once.
func (c *Service) send(release order.Release) {
	if c.Cfg.Bus == nil || !c.Cfg.Leading() {
		return
	}
	signed, err := order.Sign(release, c.Signer())
	if err == nil {
		err = c.Cfg.Bus.Publish(order.SubjectRelease, signed)
	}
	if err != nil {
		c.Log.Warn("cannot send the decision on a held request; it will be repeated", "hold", release.Hold, "error", err)
	}
}

// sendDecision publishes a decision that has just been recorded.
func (c *Service) sendDecision(id string) {
	release := core.Read(c.Core, func(s *state.State) *order.Release {
		if h := c.reports.find(id); h != nil {
			return c.findRelease(s, h)
		}
		if isPause(s, id) { // Gateways take it as a cue to fetch the decision.
			return c.findRelease(s, new(makeEndedPause(s.Holds.Get(id), "")))
		}
		return nil
	})
	if release != nil {
		c.send(*release)
	}
}

// listUnended returns the holds that gateways report as open, and those that the ledger has from an earlier leader.
// It leaves out paused sessions.
func (c *Service) listUnended(s *state.State) []heldRequest {
	holds := c.reports.listOpen()
	for id := range s.Holds.Unended {
		if c.reports.find(id) != nil || isPause(s, id) {
			continue
		}
		r := s.Holds.Get(id)
		report := order.Hold{ID: id, Gateway: r.Gateway, RequestID: r.RequestID, Correction: r.Correction}
		holds = append(holds, heldRequest{Hold: report, period: r.HoldPeriod})
	}
	return holds
}

// deliverReleases repeats every decision that no gateway has confirmed.
func (c *Service) deliverReleases() {
	var releases []order.Release
	c.View(func(s *state.State) {
		for _, h := range c.listUnended(s) {
			if release := c.findRelease(s, &h); release != nil {
				releases = append(releases, *release)
			}
		}
	})
	for _, release := range releases {
		c.send(release)
	}
}

// giveUpLostHolds ends the holds that cannot be waiting any more, although their gateways have not said so.
func (c *Service) giveUpLostHolds() {
	now := c.Cfg.Now()
	if now.Sub(c.since) <= maxSilence {
		return // Gateways may not have reported to this control plane yet.
	}
	c.View(func(s *state.State) {
		for _, h := range c.listUnended(s) {
			if c.isSilent(&h) && (now.After(h.period.Until) || !c.registry.IsHandling(h.Gateway, h.RequestID)) {
				h.Outcome = order.HoldUnknown
				h.inferred = true
				c.reports.noteEnded(h)
			}
		}
	})
}

// recordEndings writes the entries about the holds that have ended.
func (c *Service) recordEndings(ctx context.Context) {
	if len(core.Read(c.Core, c.draftEndings)) == 0 {
		return
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) { return c.draftEndings(s), nil })
	if err != nil && ctx.Err() == nil {
		c.Log.Warn("cannot record how held requests ended; it will be tried again", "error", err)
	}
}

func (c *Service) draftEndings(s *state.State) (drafts []core.Draft) {
	for _, id := range slices.Sorted(maps.Keys(s.Holds.Unended)) {
		h := c.reports.find(id)
		if h == nil || h.Outcome == "" || len(drafts) == maxEndings {
			continue
		}
		body := entry.HoldEndedBody{ID: id, Gateway: h.Gateway, RequestID: h.RequestID, Correction: h.Correction, Outcome: h.Outcome}
		if record := s.Holds.Get(id); record != nil {
			if record.Gateway != h.Gateway {
				continue
			}
			body.ClosesAlert = record.Decision == "" && record.Outcome == ""
			body.Resumes = record.IsPause && h.Outcome == order.HoldFilterEnded
		}
		drafts = append(drafts, core.Draft{Kind: entry.TypeHoldEnded, Body: body})
	}
	return drafts
}

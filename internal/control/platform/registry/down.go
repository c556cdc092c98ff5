package registry

import (
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// This file finds the two problems of gateways that page: none is left, and one keeps crashing.

const (
	// noneLeftAfter is how long no gateway may have a lease. It leaves time to restart the only one.
	noneLeftAfter = 45 * time.Second

	// missedFor is how long the last gateway is missed after it has left the list. Nobody can delete it any more, so
	// the problem of a fleet that was scaled to zero has to end by itself.
	missedFor = time.Hour

	// stableAfter is how long a gateway that keeps crashing has to run before it counts as back.
	stableAfter = time.Minute

	// minCrashes is how many crashes within order.CrashWindow are a problem.
	minCrashes = 3
)

// isCrashing reports whether a gateway keeps crashing. That lasts until it has not crashed for order.CrashWindow.
func (c *Service) isCrashing(s *state.State, p *Point, now time.Time) bool {
	if now.Sub(timex.Later(p.Seen, c.Started)) >= order.CrashWindow {
		return false // It has stopped reporting, which is another problem.
	}
	if s.HasTrouble(p.Gateway, entry.TroubleCrashing) {
		return p.crashes > 0 || p.Seen.IsZero()
	}
	return p.crashes >= minCrashes
}

// WatchForNoneLeft notes since when no gateway has had a lease. Only the time counts in which this control plane could
// have granted one, so that its own restart or failure pages nobody. Call it inside Update.
func (c *Service) WatchForNoneLeft(now time.Time) {
	hasLease := func(p *Point) bool { return now.Before(p.Lease) }
	switch {
	case c.Broken != nil || !c.Cfg.Leading() || slices.ContainsFunc(c.ordered, hasLease):
		c.noLeaseSince = time.Time{}
	case c.noLeaseSince.IsZero():
		c.noLeaseSince = now
	}
}

// DraftNoneLeft drafts the entry that begins or ends the problem that no gateway is left. The caller holds mu.
func (c *Service) DraftNoneLeft(s *state.State) []core.Draft {
	now := c.Cfg.Now()
	body := entry.GatewayBody{About: entry.TroubleNoneLeft, Gateways: s.ListTroubled(entry.TroubleNoneLeft)}
	if len(body.Gateways) > 0 {
		body.Detail = c.describeEndOfNoneLeft(s, now)
		if body.Detail == "" {
			return nil
		}
		return []core.Draft{{Kind: entry.TypeGatewaySettled, Body: body}}
	}
	if c.noLeaseSince.IsZero() || now.Sub(c.noLeaseSince) < noneLeftAfter || c.findStable(s, now) != nil {
		return nil
	}
	body.Gateways = c.listMissed(s, now)
	if len(body.Gateways) == 0 {
		return nil
	}
	body.Gateways = body.Gateways[:min(len(body.Gateways), entry.MaxTroubled)]
	return []core.Draft{{Kind: entry.TypeGatewayAlarmed, Body: body}}
}

// describeEndOfNoneLeft says why the problem that no gateway is left is over. It returns "" if it goes on.
func (c *Service) describeEndOfNoneLeft(s *state.State, now time.Time) string {
	back := c.findStable(s, now)
	if back == nil {
		if len(c.listMissed(s, now)) > 0 {
			return ""
		}
		return "no gateway is expected any more, because all were deleted, revoked or shut down"
	}
	text := "gateway " + back.Gateway + " is connected"
	silent := slices.DeleteFunc(s.ListTroubled(entry.TroubleSilent), func(name string) bool {
		p := c.Points[name]
		return p == nil || !c.isSilent(s, p, now)
	})
	if len(silent) > 0 {
		text += ", but Andon has not yet heard from " + words.Few(silent, 3)
	}
	return text
}

// findStable returns a gateway that is connected and not merely between two crashes, or nil.
func (c *Service) findStable(s *state.State, now time.Time) *Point {
	for _, p := range c.ordered {
		isConnected := !p.Seen.IsZero() && now.Before(p.Lease)
		if isConnected && (!c.isCrashing(s, p, now) || p.Seen.Sub(p.bootSeen) >= stableAfter) {
			return p
		}
	}
	return nil
}

// listMissed returns the gateways that should be running. It is empty for an installation that has never had one.
func (c *Service) listMissed(s *state.State, now time.Time) (names []string) {
	for _, p := range c.ordered {
		if !Revoked(c.Core, s, p.Gateway) {
			names = append(names, p.Gateway)
		}
	}
	last := s.Fleet.LastToLeave
	if len(names) == 0 && now.Before(last.Left.Add(missedFor)) {
		return []string{last.Gateway}
	}
	return names
}

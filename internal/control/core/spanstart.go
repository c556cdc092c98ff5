package core

import (
	"time"

	"andon/internal/lib/timex"
)

// clockReading is the time that a gateway has reported.
type clockReading struct {
	reported time.Time
	received time.Time // with a monotonic reading
}

// advanceTo returns the time that the gateway's clock shows now.
func (r *clockReading) advanceTo(now time.Time) time.Time {
	return r.reported.Add(max(0, now.Sub(r.received)))
}

// NoteGatewayClock takes the time from a heartbeat. Only the clock that is furthest ahead is kept, so a single
// gateway that is behind cannot shorten a correction.
func (c *Core) NoteGatewayClock(reported time.Time) {
	now := c.Cfg.Now()
	kept := c.findGatewayClock(now)
	if kept == nil || !reported.Before(kept.advanceTo(now).Add(-clockSlack)) {
		c.gatewayClock.Store(&clockReading{reported: reported, received: now})
	}
}

// clockSlack is how far a reading may be behind the one that it replaces, because heartbeats differ in their delay.
const clockSlack = 100 * time.Millisecond

// findGatewayClock returns the kept reading, or nil if it is older than a lease.
func (c *Core) findGatewayClock(now time.Time) *clockReading {
	kept := c.gatewayClock.Load()
	if kept == nil || now.Sub(kept.received) > c.Cfg.Lease {
		return nil
	}
	return kept
}

// StartSpanAt returns the time from which the duration of a correction or an API key counts. commandTime is the time
// that Execute passes to a command, or RecordTime. It takes no lock.
//
// The result differs from commandTime only after the clock has gone back. The clock was then either wrong before, or is
// wrong now, and only another clock can tell which. So the gateways decide. Without one, the later time counts,
// because a correction must not end early when the clock is set right again.
func (c *Core) StartSpanAt(commandTime time.Time) time.Time {
	now := c.Cfg.Now()
	wall := now.Round(0)
	withoutJumps := c.Started.Round(0).Add(now.Sub(c.Started))
	if !commandTime.After(wall) && withoutJumps.Sub(wall) < clockSlack {
		return commandTime
	}
	latest := timex.Later(commandTime, withoutJumps)
	witness := c.findGatewayClock(now)
	if witness == nil {
		return latest.UTC()
	}
	return timex.Earlier(latest, timex.Later(wall, witness.advanceTo(now))).UTC()
}

package reconcile

import (
	"context"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
)

// HearingTime bounds how long the first commands after a start wait until gateways have
// reported their revisions. One that is ahead shows that the ledger was restored from a
// backup, so its ids must not be used again. Gateways usually reconnect within this time.
const HearingTime = time.Second

// NewerTime is how long after the start of a restored control plane it warns about missing
// data. By then gateways have usually sent what is newer than the backup, including lists.
const NewerTime = 10 * time.Second

// hearPoll is the time between two checks.
const hearPoll = 5 * time.Millisecond

// HeardGateways reports whether drafts can be written now: every gateway in the ledger has
// reported its revision and none is ahead, or HearingTime is over. Stops, emergency orders
// and data from gateways do not wait.
func (c *Service) HeardGateways(drafts []core.Draft) bool {
	since := c.Listening.Load()
	if c.Cfg.Bus == nil || since == 0 || time.Since(time.Unix(0, since)) >= c.Cfg.Hearing {
		return true
	}
	if slices.ContainsFunc(drafts, urgent) {
		return true
	}
	return core.Read(c.Core, func(s *state.State) bool {
		for name := range s.Points {
			if p := c.registry.Points[name]; name != c.Cfg.Local && !registry.Revoked(c.Core, s, name) && (p == nil || p.Seen.IsZero() || p.Diverged) {
				return false
			}
		}
		return true
	})
}

// urgent reports whether a draft must not wait for gateways.
func urgent(d core.Draft) bool {
	switch d.Kind {
	case entry.TypeAdopted, entry.TypeRecovered, entry.TypeReserved:
		return true
	case entry.TypeCreated:
		b, ok := d.Body.(entry.CreatedBody)
		return ok && b.Correction.Kind == correction.Stop && b.KeptBy == "" // A kept stop comes with a command that loosens.
	}
	return entry.Erases(d.Kind)
}

// skipHearingKey marks the context of a command that does not wait for gateways.
type skipHearingKey struct{}

// HearGateways waits until HeardGateways returns true. The caller must not hold a lock.
func (c *Service) HearGateways(ctx context.Context) {
	tick := time.NewTicker(hearPoll)
	defer tick.Stop()
	for ctx.Value(skipHearingKey{}) == nil && !c.HeardGateways([]core.Draft{{}}) {
		select {
		case <-ctx.Done():
			return
		case <-c.Lifetime.Done():
			return
		case <-tick.C:
		}
	}
}

// How many gateways have reported their state since the start.
const (
	HeardNone = "none" // none has connected
	HeardSome = "some"
	HeardAll  = "all" // all known ones, and at least one
)

// heard returns how many gateways have reported their state since the start, and which have
// not. One that is connected is not named, even if the ledger lacks what it holds: its own state
// says why. The caller holds mu.
func (c *Service) heard(s *state.State) (how string, awaited []string) {
	connected := false
	for name, p := range c.registry.Points {
		connected = connected || !p.Seen.IsZero()
		if !p.Heard && s.Points[name] == nil {
			awaited = append(awaited, name)
		}
	}
	for name := range s.Points {
		if p := c.registry.Points[name]; p == nil || !p.Heard {
			awaited = append(awaited, name)
		}
	}
	awaited = slices.DeleteFunc(awaited, func(name string) bool { return registry.Revoked(c.Core, s, name) })
	slices.Sort(awaited)
	switch {
	case !connected:
		return HeardNone, awaited
	case len(awaited) > 0:
		return HeardSome, slices.DeleteFunc(awaited, func(name string) bool {
			p := c.registry.Points[name]
			return p != nil && !p.Seen.IsZero() && c.Cfg.Now().Before(p.Lease)
		})
	}
	return HeardAll, nil
}

// WarnOfMissing logs, after the start of a restored control plane, what may be missing, and
// again when more gateways have reported, until all have.
func (c *Service) WarnOfMissing(ctx context.Context, wait, every time.Duration) {
	for said := ""; said != HeardAll && timex.Sleep(ctx, wait) == nil; wait = every {
		said = c.SayMissing(said)
	}
}

// SayMissing logs the current state unless it is the same as said, and returns it.
func (c *Service) SayMissing(said string) string {
	var how string
	var awaited []string
	var newer bool
	c.View(func(s *state.State) {
		how, awaited = c.heard(s)
		newer = s.Restored.Newer
	})
	if how == said {
		return how
	}
	log := c.Log.With("restored", c.Cfg.Restored)
	if len(awaited) > 0 {
		log = log.With("awaited", awaited)
	}
	switch {
	case how == HeardNone:
		log.Warn("a backup was restored and no gateway has connected yet, so corrections and API key revocations made after the backup may be missing")
	case how == HeardSome && newer:
		log.Warn("a backup was restored and some gateways have not reported yet; they may have corrections that are newer than the backup")
	case how == HeardSome:
		log.Warn("a backup was restored and no gateway has sent anything newer so far, so corrections and API key revocations made after the backup may be missing")
	case !newer:
		log.Warn("a backup was restored and no gateway has anything newer, so API keys revoked after the backup work again; repeat any later corrections and revocations")
	}
	return how
}

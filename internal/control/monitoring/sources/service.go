// Package sources polls the usage sources, and reports the traffic that they have counted and the gateways have not.
//
// Guarantees:
//   - A source is only read, and nothing here restricts a request.
//   - A bypass, its signal and its case are one transaction of the ledger. So are the start and the end of a failure,
//     and of a time in which a source misses tokens. A restart or a failover therefore repeats no signal and no alert,
//     and a bypassed stop stays failed.
//   - Counts and confirmations are kept in memory, so a new leader has to confirm each stop again. Only which
//     models a source has counted or missed is in the ledger, and the usage that puts a stop in doubt.
package sources

import (
	"context"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/bypass"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/timex"
	"andon/internal/ops"
)

const (
	observeEvery = 200 * time.Millisecond // A new stop gets its first poll within this time.
	judgeEvery   = 5                      // rounds of observing
)

// source is a usage source with what is known about it.
type source struct {
	usagesource.Settings
	reader *usagesource.Reader
	wake   chan struct{} // ends the wait for the next poll

	mu        sync.Mutex // taken after the core's lock; never held during I/O
	monitor   *bypass.Monitor
	isPolling bool
}

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	registry *registry.Service
	inbox    *casework.Inbox
	sources  []*source
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, registry *registry.Service, inbox *casework.Inbox) *Service {
	s := &Service{Core: c, fleet: fleet, registry: registry, inbox: inbox}
	for _, settings := range c.Cfg.UsageSources {
		s.sources = append(s.sources, &source{
			Settings: settings,
			reader:   usagesource.NewReader(c.Cfg.Network, settings),
			wake:     make(chan struct{}, 1),
			monitor:  bypass.NewMonitor(settings, c.Cfg.Now()),
		})
	}
	return s
}

// Module returns the package's route and its jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{core.Handle(ops.ListUsageSources, c.listUsageSources)},
		Clock:  c.draftRemovals,
		Jobs:   []core.Job{{Name: "polls of usage sources", Run: c.startPolling}, {Name: "bypass detection", Run: c.keepComparing}},
	}
}

// use calls f while it holds the source's lock.
func (s *source) use(f func(m *bypass.Monitor)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s.monitor)
}

// startPolling polls each source on its own, so that a slow one delays no other.
func (c *Service) startPolling(context.Context) {
	for _, s := range c.sources {
		c.Service("polls of usage source "+s.Name, func(ctx context.Context) { c.keepPolling(ctx, s) })
	}
}

func (c *Service) keepPolling(ctx context.Context, s *source) {
	var baseline *usagesource.Counters
	for ctx.Err() == nil {
		next := time.NewTimer(s.Interval)
		s.use(func(*bypass.Monitor) {
			s.isPolling = true
			if len(s.wake) > 0 { // This poll answers it.
				<-s.wake
			}
		})
		var err error
		if s.IsProvider() {
			err = c.pollProvider(ctx, s)
		} else {
			baseline, err = c.pollServer(ctx, s, baseline)
		}
		if err != nil && ctx.Err() == nil {
			c.noteFailure(s, err)
			_ = timex.Sleep(ctx, usagesource.RetryAfter(err)) // The loop's condition notices the end of ctx.
		}
		s.use(func(*bypass.Monitor) { s.isPolling = false })
		select {
		case <-ctx.Done():
		case <-next.C:
		case <-s.wake:
		}
		next.Stop()
	}
}

func (c *Service) pollProvider(ctx context.Context, s *source) error {
	now := c.Cfg.Now()
	report, err := s.reader.ReadUsage(ctx, now.Add(-bypass.Lookback), now)
	if err != nil {
		return err
	}
	s.use(func(m *bypass.Monitor) { m.AddUsage(report, now) })
	return nil
}

// pollServer returns the baseline for the next poll.
func (c *Service) pollServer(ctx context.Context, s *source, baseline *usagesource.Counters) (*usagesource.Counters, error) {
	began := c.Cfg.Now()
	counters, err := s.reader.ReadCounters(ctx)
	if err != nil {
		return baseline, err
	}
	poll := bypass.Poll{Began: began, Ended: c.Cfg.Now(), SampledAt: counters.SampledAt, Growth: counters.GrowthSince(baseline)}
	s.use(func(m *bypass.Monitor) {
		if m.AddPoll(poll) {
			baseline = counters
		}
	})
	return baseline, nil
}

func (c *Service) noteFailure(s *source, err error) {
	now := c.Cfg.Now()
	s.use(func(m *bypass.Monitor) {
		if before, _, _ := m.Health(now); before.Error == "" {
			c.Log.Warn("cannot read a usage source, and will keep trying", "source", s.Name, "error", err)
		}
		m.AddFailure(err, now)
	})
}

func (c *Service) keepComparing(ctx context.Context) {
	if len(c.sources) == 0 {
		return
	}
	for _, s := range c.sources {
		earlier := c.readCoverage(s)
		s.use(func(m *bypass.Monitor) { m.RestoreCoverage(earlier) })
	}
	rounds := 0
	core.Every(ctx, observeEvery, func(ctx context.Context) {
		c.observe()
		if rounds%judgeEvery == 0 {
			c.judge(ctx)
		}
		rounds++
	})
}

// observe passes the gateways' reports and the active stops to each source.
func (c *Service) observe() {
	var now time.Time
	var reports []bypass.Report
	bases := map[string]string{}
	stops := map[*source][]bypass.Stop{}
	c.View(func(st *state.State) {
		now = c.Cfg.Now()
		reports = c.listReports(st, now)
		for name, model := range c.registry.ModelNamesLocked().Models {
			if model.Base != "" {
				bases[name] = model.Base
			}
		}
		for _, r := range c.Unended(st) {
			models := c.fleet.ListStoppedModels(st, r)
			if len(models) == 0 {
				continue
			}
			for _, s := range c.sources {
				stops[s] = append(stops[s], describeStop(st, r, models, s.Name))
			}
		}
	})
	for _, s := range c.sources {
		s.use(func(m *bypass.Monitor) {
			m.ObserveGateways(reports, now)
			m.ObserveBases(bases)
			m.ObserveStops(stops[s], now)
			if !s.isPolling && len(s.wake) == 0 && m.WantsPoll(now) {
				s.wake <- struct{}{}
			}
		})
	}
}

// listReports returns the latest heartbeat of each gateway. The caller holds the core's lock.
func (c *Service) listReports(s *state.State, now time.Time) (reports []bypass.Report) {
	for _, p := range c.registry.Ordered() {
		reports = append(reports, bypass.Report{
			Gateway: p.Gateway,
			Boot:    p.Boot(),
			Started: p.Started(),
			At:      p.Seen,
			IsStale: p.State(now, s.Revision) == registry.PointStale,
			Output:  p.Output,
		})
	}
	return reports
}

// describeStop returns a stop of these models as one source has to judge it.
func describeStop(st *state.State, r *state.Record, models []string, source string) bypass.Stop {
	stop := bypass.Stop{ID: r.ID, Models: models, Since: timex.Later(r.Changed, r.StartsAt)}
	if earlier, ok := findBypass(st, r.ID, source); ok {
		stop.ClosedAt = st.FindClosing(earlier.Bypass)
		stop.IsBypassed = stop.ClosedAt.IsZero()
	}
	return stop
}

// findBypass returns the latest bypass of a stop at a source.
func findBypass(st *state.State, id, source string) (finding.Record, bool) {
	for _, found := range st.Bypasses.OfStop(id) {
		if found.Source == source {
			return found, true
		}
	}
	return finding.Record{}, false
}

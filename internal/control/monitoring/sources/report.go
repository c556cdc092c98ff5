package sources

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/bypass"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/lib/slicesx"
)

// maxPerRound limits the bypasses that one source reports at a time, so that commands do not wait for hundreds of keys.
const maxPerRound = 20

// judge compares the counts of each source, and writes to the ledger what it lacks. Whatever cannot be written is
// still due in the next round.
func (c *Service) judge(ctx context.Context) {
	for _, s := range c.sources {
		now := c.Cfg.Now()
		var found []finding.Bypass
		s.use(func(m *bypass.Monitor) { found = m.Judge(now) })
		err := errors.Join(c.reportHealth(ctx, s, now), c.reportCoverage(ctx, s), c.reportBlindness(ctx, s), c.reportUnexplained(ctx, s))
		due := core.Read(c.Core, func(st *state.State) []finding.Bypass { return selectDue(st, found, now) })
		for _, b := range due[:min(len(due), maxPerRound)] {
			err = errors.Join(err, c.reportBypass(ctx, b))
		}
		if err != nil && ctx.Err() == nil && c.Complaints.First("usage source "+s.Name) {
			c.Alarm("the result of a usage source cannot be written to the audit log; retrying", "source", s.Name, "error", err)
		}
	}
}

// selectDue returns the bypasses that have not been reported.
func selectDue(st *state.State, found []finding.Bypass, now time.Time) (due []finding.Bypass) {
	for _, b := range found {
		if b.Rule != finding.AfterStop {
			if st.Bypasses.IsDue(b, now) {
				due = append(due, b)
			}
			continue
		}
		isNew := func(id string) bool {
			earlier, isKnown := findBypass(st, id, b.Source)
			closed := st.FindClosing(earlier.Bypass)
			return !isKnown || !closed.IsZero() && !b.From.Before(closed)
		}
		b.Corrections = slicesx.Filter(b.Corrections, isNew)
		if len(b.Corrections) > 0 {
			due = append(due, b)
		}
	}
	return due
}

// reportBypass records a bypass together with its signal and its case.
func (c *Service) reportBypass(ctx context.Context, b finding.Bypass) error {
	signal := casework.Incoming{SignalSpec: defaultcase.ExplainBypass(b, c.fleet.FindActuator(b.Models))}
	_, err := c.inbox.Receive(ctx, core.System, []casework.Incoming{signal}, func(_ *state.State, _ time.Time, got []casework.Received) ([]core.Draft, error) {
		if got[0].Err != nil {
			return nil, got[0].Err
		}
		b.Case = got[0].Case
		return []core.Draft{{Kind: finding.TypeFound, Body: b}}, nil
	})
	return err
}

// reportHealth records that a source has been failing for a while, or that this is over.
func (c *Service) reportHealth(ctx context.Context, s *source, now time.Time) error {
	var health finding.Health
	var isFailing, works bool
	s.use(func(m *bypass.Monitor) { health, isFailing, works = m.Health(now) })
	isRecorded := core.Read(c.Core, func(st *state.State) bool { return st.Bypasses.Failing[s.Name].Source != "" })
	draft := core.Draft{Body: health}
	switch {
	case isFailing && !isRecorded:
		draft.Kind = finding.TypeFailing
	case works && isRecorded:
		draft.Kind = finding.TypeRecovered
	default:
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return []core.Draft{draft}, nil })
	return err
}

// reportCoverage records a change in the models that a source has counted or missed.
func (c *Service) reportCoverage(ctx context.Context, s *source) error {
	var coverage finding.Coverage
	s.use(func(m *bypass.Monitor) { coverage = m.Coverage() })
	if coverage.Equal(c.readCoverage(s)) {
		return nil
	}
	draft := core.Draft{Kind: finding.TypeCoverage, Body: coverage}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return []core.Draft{draft}, nil })
	return err
}

func (c *Service) readCoverage(s *source) finding.Coverage {
	return core.Read(c.Core, func(st *state.State) finding.Coverage { return st.Bypasses.Coverage[s.Name] })
}

// reportBlindness records that a source has begun to miss the gateways' own tokens, or that this is over.
func (c *Service) reportBlindness(ctx context.Context, s *source) error {
	var missed []string
	var isComplete bool
	s.use(func(m *bypass.Monitor) { missed, isComplete = m.ListMissed() })
	isRecorded := core.Read(c.Core, func(st *state.State) bool { return st.Bypasses.Blind[s.Name] })
	draft := core.Draft{Body: finding.Blindness{Source: s.Name, Models: missed}}
	switch {
	case len(missed) > 0 && !isRecorded:
		draft.Kind = finding.TypeBlind
	case len(missed) == 0 && isComplete && isRecorded:
		draft.Kind = finding.TypeCounting
	default:
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return []core.Draft{draft}, nil })
	return err
}

// draftRemovals ends the alerts about sources that are no longer configured.
func (c *Service) draftRemovals(st *state.State, _ time.Time) (drafts []core.Draft) {
	for _, name := range slices.Sorted(maps.Keys(st.Bypasses.Failing)) {
		if !c.isConfigured(name) {
			drafts = append(drafts, core.Draft{Kind: finding.TypeRecovered, Body: finding.Health{Source: name, Removed: true}})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(st.Bypasses.Blind)) {
		if !c.isConfigured(name) {
			drafts = append(drafts, core.Draft{Kind: finding.TypeCounting, Body: finding.Blindness{Source: name, Removed: true}})
		}
	}
	isRemoved := func(usage finding.Unexplained) bool { return !c.isConfigured(usage.Source) }
	return append(drafts, draftSettled(st, isRemoved)...)
}

func (c *Service) isConfigured(name string) bool {
	return slices.ContainsFunc(c.sources, func(s *source) bool { return s.Name == name })
}

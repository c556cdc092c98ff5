package detection

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

const (
	maxReportDelay = 20 * time.Second // A gateway that is further behind does not delay the verdict.
	idleAfter      = time.Hour

	// fallbackIdleAfter is for a model without callers of its own. No request will show its recovery.
	fallbackIdleAfter = 2 * time.Minute
)

// outageJob keeps the sums of what callers got up to date, and records the outages that they show. The ledger has the
// outages, and a new process reads the last minutes of signals again.
type outageJob struct {
	*Service
	position     uint64
	lastFailures map[string]signallog.Record // the last signal upstream.failing by model; nil until position is set
	stoppedAt    map[string]time.Time        // when each model with an outage was last seen stopped

	laneSignals map[laneOfModel]string // the deduplication keys of the troubles that this process has reported

	savedAt       time.Time // of the profiles
	savedPosition uint64
}

func (j *outageJob) readOutages() map[string]outage.Record {
	return core.Read(j.Core, func(s *state.State) map[string]outage.Record { return s.Outages })
}

// checkOutages counts new requests, and records the outages that have begun or ended.
func (j *outageJob) checkOutages(ctx context.Context) error {
	now := j.Cfg.Now()
	if j.lastFailures == nil {
		if err := j.startCounting(ctx, now); err != nil {
			return err
		}
	}
	complete := timex.Later(j.signals.Complete(), now.Add(-maxReportDelay))
	err := j.readSignals(ctx, &j.position, j.countRequests)
	if err != nil {
		return err
	}
	now = j.Cfg.Now()
	waiting := core.Read(j.Core, func(*state.State) []sums.Row { return j.fleet.ListWaiting() })
	j.results.Advance(now, complete, waiting)
	records := j.readOutages()
	models := slices.AppendSeq(j.results.ListDeployments(), maps.Keys(records))
	for _, name := range slicesx.SortUnique(models) {
		record := records[name]
		if record.IsOpen() {
			j.noteStop(name, now)
			err = errors.Join(err, j.judgeFallback(ctx, record), j.endIfOver(ctx, record, now), j.escalateIfWorse(ctx, name, complete))
		} else {
			delete(j.stoppedAt, name)
			err = errors.Join(err, j.beginIfFailing(ctx, name, record, complete))
		}
		err = errors.Join(err, j.closeRecoveredCase(ctx, name))
	}
	j.lastStopped.Store(new(maps.Clone(j.stoppedAt)))
	return errors.Join(err, j.reportLaneTroubles(ctx, now), j.saveProfiles(now))
}

func (j *outageJob) noteStop(model string, now time.Time) {
	if core.Read(j.Core, func(s *state.State) bool { return j.fleet.FindStop(s, nil, model) != nil }) {
		j.stoppedAt[model] = now
	}
}

// judgeFallback records that the automatic failover of a model with an outage has stopped helping, or helps again.
func (j *outageJob) judgeFallback(ctx context.Context, record outage.Record) error {
	moved := j.results.JudgeMoved(sums.Automatically(record.Model), record.Figures.From)
	judged := outage.FallbackJudged{Model: record.Model, Case: record.Case}
	servesAgain := moved.Latest.Served >= outcomes.LatestMoved*9/10 // A fallback that fails about half must not alert repeatedly.
	switch {
	case moved.IsFailing && !record.FallbackFails:
		judged.Failure = moved.DescribeFailure()
	case !servesAgain || !record.FallbackFails:
		return nil
	}
	_, err := j.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: outage.TypeFallbackJudged, Body: judged}}, nil
	})
	return err
}

// escalateIfWorse replaces an outage that may be one caller's own mistake, once it turns out to be more than that. It
// has paged nobody, and would otherwise hide the real one.
func (j *outageJob) escalateIfWorse(ctx context.Context, name string, complete time.Time) error {
	record := j.readOutages()[name]
	if !record.IsOpen() || !record.Figures.IsOneCallersRejection {
		return nil
	}
	return j.beginIfFailing(ctx, name, record, complete)
}

// beginIfFailing records an outage together with its case, so that a crash leaves neither without the other. previous
// is the model's last outage, if any.
func (j *outageJob) beginIfFailing(ctx context.Context, name string, previous outage.Record, complete time.Time) error {
	figures, isFailing := j.results.FindOutage(sums.OutageQuery{
		Entry:         name,
		From:          timex.Later(complete.Add(-outage.Window), previous.EndedAt),
		Until:         complete,
		HasFailedOver: core.Read(j.Core, func(s *state.State) bool { return s.Failovers.Open[name].Model != "" }),
		Known:         j.readOutages(),
	})
	if !isFailing || previous.IsOpen() && figures.IsOneCallersRejection {
		return nil
	}
	start := figures.From
	began := outage.Began{Model: name, Provider: j.registry.Models()[name].Upstream, Figures: figures, IsWidespread: j.results.FailsMostRequests(start)}
	signalID := defaultcase.NameOutageSignal(name, start)
	if previous.IsOpen() {
		signalID = defaultcase.NameOutageSignal(name, complete) // Both outages can have the same start.
	}
	hasTrigger := false
	if last := j.lastFailures[name]; !figures.IsSilent && last.N != 0 {
		began.Provider = strings.TrimPrefix(last.Source, "provider:")
		signalID = last.ID()
		hasTrigger = j.triggers.NewMatcher()(&last)
	}
	if provider := j.registry.ModelNames().FindProvider(began.Provider); provider != began.Provider {
		began.AccountOf = provider
	}
	if core.Read(j.Core, func(s *state.State) bool { return j.Failovers.AwaitsReports(s, began, complete) }) {
		return nil
	}
	var signals []casework.Incoming
	if !j.Cfg.NoDefaultCases && !hasTrigger {
		began.Signal = signalID
		began.Group = defaultcase.NameOutageGroup(name, start)
		if previous.IsOpen() && previous.Group != "" || j.isRelapse(previous, start) {
			began.Group = previous.Group
			if err := j.reopenCase(ctx, previous.Case); err != nil {
				return err
			}
		}
		signals = append(signals, casework.Incoming{SignalSpec: defaultcase.ExplainOutage(began)})
	}
	if previous.IsOpen() && previous.Case != "" {
		signals = append(signals, endSignal(previous.Signal))
	}
	_, err := j.inbox.Receive(ctx, core.System, signals, func(s *state.State, _ time.Time, got []casework.Received) ([]core.Draft, error) {
		if s.Outages[name].IsOpen() && !s.Outages[name].Figures.IsOneCallersRejection {
			return nil, api.NewProblem("conflict", "The outage of "+name+" is already recorded.")
		}
		if began.Signal != "" {
			began.Case = got[0].Case
			began.Resumes = began.Case != "" && began.Case == previous.Case
		}
		return []core.Draft{{Kind: outage.TypeBegan, Body: began}}, nil
	})
	return err
}

// endIfOver ends an outage if the model serves again or is no longer used. Neither shows while requests avoid it.
func (j *outageJob) endIfOver(ctx context.Context, record outage.Record, now time.Time) error {
	activity := j.results.ReadActivity(record.Model, record.Figures.From)
	ended := outage.Ended{Model: record.Model, Provider: record.Provider, Case: record.Case}
	ended.Recovered = activity.HasRecovered || j.isLiftedAfterChecks(record, activity.LastFailure)
	unused := now.Sub(timex.Later(activity.LastRequest, j.started))
	isIdle := unused >= idleAfter || activity.FallbackFor != "" && unused >= fallbackIdleAfter
	if !ended.Recovered && !isIdle {
		return nil
	}
	isAvoided := core.Read(j.Core, func(s *state.State) bool {
		stop := j.fleet.FindStop(s, nil, record.Model)
		return s.Failovers.Open[record.Model].Model != "" || stop != nil && !ended.Recovered
	})
	if isAvoided {
		return nil
	}
	var signals []casework.Incoming
	if record.Case != "" {
		signals = append(signals, endSignal(record.Signal))
	}
	_, err := j.inbox.Receive(ctx, core.System, signals, func(*state.State, time.Time, []casework.Received) ([]core.Draft, error) {
		return []core.Draft{{Kind: outage.TypeEnded, Body: ended}}, nil
	})
	return err
}

// endSignal returns what ends the signal with a deduplication key.
func endSignal(dedup string) casework.Incoming {
	end := casework.Incoming{Ends: true,
		Dedup: dedup}
	return end
}

// isLiftedAfterChecks reports whether a failover has ended after its checks succeeded, and no caller's request has
// failed since they did.
func (j *outageJob) isLiftedAfterChecks(record outage.Record, lastFailure time.Time) bool {
	lastFailure = timex.Later(record.Figures.From, lastFailure)
	return core.Read(j.Core, func(s *state.State) bool {
		found := s.Recoveries[record.Model]
		return found.IsBack && found.At.After(lastFailure) && j.fleet.FindStop(s, nil, record.Model) == nil
	})
}

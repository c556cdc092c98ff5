package detection

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/domain/monitoring/refusing"
	"andon/internal/lib/timex"
)

// noteNamesEvery is how often the sums learn the other names of the configured models.
const noteNamesEvery = 10 * time.Second

// refusalJob records when Andon itself begins to refuse most requests, and when that is over. It never changes a
// correction, and never starts a failover.
type refusalJob struct {
	*Service
	intended     intendedRefusals
	namesNotedAt time.Time
}

func (j *refusalJob) readRecords() map[string]refusing.Record {
	return core.Read(j.Core, func(s *state.State) map[string]refusing.Record { return s.Alert.Refusals })
}

// checkRefusals is one round of the job.
func (j *refusalJob) checkRefusals(ctx context.Context) error {
	now := j.Cfg.Now()
	j.noteNames(now)
	complete := timex.Later(j.signals.Complete(), now.Add(-maxReportDelay))
	err := j.countIntended(ctx, now)
	if err != nil {
		return err
	}
	records := j.readRecords()
	for _, key := range slices.Sorted(maps.Keys(records)) {
		if records[key].IsOpen() {
			err = errors.Join(err, j.endIfOver(ctx, records[key], complete, now))
		}
	}
	records = j.readRecords()
	for _, found := range slices.Concat(j.results.FindRefusals(records), j.intended.findBroadFilters(records, complete)) {
		previous := records[found.Key()]
		if !previous.IsOpen() && !j.hasEnded(found.Correction) {
			err = errors.Join(err, j.begin(ctx, found, previous))
		}
	}
	return err
}

// noteNames tells the sums which aliases and versions the models have.
func (j *refusalJob) noteNames(now time.Time) {
	if now.Sub(j.namesNotedAt).Abs() < noteNamesEvery {
		return
	}
	j.namesNotedAt = now
	entryOfName := map[string]string{}
	for entry, model := range j.registry.Models() {
		for _, name := range slices.AppendSeq(append([]string{entry}, model.Aliases...), maps.Keys(model.Versions)) {
			entryOfName[name] = entry
		}
	}
	j.results.NoteNames(entryOfName)
}

// hasEnded reports whether an ID names a correction that has ended. One that the control plane does not know may be
// from an emergency order.
func (j *refusalJob) hasEnded(correctionID string) bool {
	return core.Read(j.Core, func(s *state.State) bool {
		r := s.Correction(correctionID)
		return r != nil && r.Status(j.EarliestNow()).Ended()
	})
}

// isClassifierOfAllRequests reports whether a problem is the classifier of a filter for everyone, whose repair any
// served request shows.
func (j *refusalJob) isClassifierOfAllRequests(problem refusing.Problem) bool {
	return problem.Cause == outcomes.CauseClassifierFailed && core.Read(j.Core, func(s *state.State) bool {
		r := s.Correction(problem.Correction)
		return r != nil && r.Scope.All && r.CoversWholeModels()
	})
}

// begin records a period together with its case, so that a crash leaves neither without the other.
func (j *refusalJob) begin(ctx context.Context, found refusing.Finding, previous refusing.Record) error {
	began := refusing.Began{Finding: found}
	var signals []casework.Incoming
	if !found.IsIntended() && !j.Cfg.NoDefaultCases {
		began.Signal, began.Group = defaultcase.NameRefusals(found)
		if previous.Group != "" && found.From.Sub(previous.EndedAt) < relapseWithin {
			began.Group = previous.Group
			if err := j.reopenCase(ctx, previous.Case); err != nil {
				return err
			}
		}
		signals = append(signals, casework.Incoming{SignalSpec: defaultcase.ExplainRefusals(began)})
	}
	_, err := j.inbox.Receive(ctx, core.System, signals, func(_ *state.State, _ time.Time, got []casework.Received) ([]core.Draft, error) {
		if len(got) > 0 {
			if got[0].Err != nil {
				return nil, got[0].Err
			}
			began.Case = got[0].Case
			began.Resumes = began.Case != "" && began.Case == previous.Case
		}
		return []core.Draft{{Kind: refusing.TypeBegan, Body: began}}, nil
	})
	return err
}

// reopenCase reopens a case that has closed itself, so that the signal of a relapse can join it.
func (j *refusalJob) reopenCase(ctx context.Context, caseID string) error {
	_, err := j.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if !s.Book().Case(caseID).HasClosedItself() {
			return nil, nil
		}
		reopened := &incident.CaseReopened{Case: caseID, Reason: "Andon is refusing requests again."}
		return []core.Draft{{Kind: reopened.Type(), Body: reopened}}, nil
	})
	return err
}

// endIfOver ends a period whose cause is gone, and closes its case unless a person has work left in it.
func (j *refusalJob) endIfOver(ctx context.Context, record refusing.Record, complete, now time.Time) error {
	isOver, isRecent := j.results.JudgeRefusals(record.Finding, j.isClassifierOfAllRequests(record.Problem))
	if record.IsIntended() {
		isOver, isRecent = j.intended.judgeFilter(record.Problem, complete)
	}
	ended := refusing.Ended{Problem: record.Problem, Case: record.Case}
	switch {
	case j.hasEnded(record.Correction):
		ended.Why = refusing.EndLifted
	case isOver:
		ended.Why = refusing.EndServed
	case !isRecent && now.Sub(j.started) >= sums.RefusalsIdleAfter:
		ended.Why = refusing.EndIdle
	default:
		return nil
	}
	var signals []casework.Incoming
	if record.Case != "" {
		end := casework.Incoming{Ends: true,
			Dedup: record.Signal}
		signals = append(signals, end)
	}
	_, err := j.inbox.Receive(ctx, core.System, signals, func(s *state.State, _ time.Time, _ []casework.Received) ([]core.Draft, error) {
		drafts := []core.Draft{{Kind: refusing.TypeEnded, Body: ended}}
		if ended.Why != refusing.EndIdle && hasOnlyOwnSignals(s, record) {
			closed := &incident.CaseClosed{Case: record.Case, Reason: incident.CloseNoAction, Text: ended.Describe() + "."}
			drafts = append(drafts, core.Draft{Kind: closed.Type(), Body: closed})
		}
		return drafts, nil
	})
	return err
}

// hasOnlyOwnSignals reports whether the case of a period is open, is about nothing else, and no operator keeps it open.
func hasOnlyOwnSignals(s *state.State, record refusing.Record) bool {
	k := s.Book().Case(record.Case)
	if !k.IsOpen() || s.Triage().IsKeptOpen(k.ID) {
		return false
	}
	return !slices.ContainsFunc(k.Signals, func(id string) bool {
		signal := s.Book().Signal(id)
		return signal.By != core.System || signal.Group != record.Group
	})
}

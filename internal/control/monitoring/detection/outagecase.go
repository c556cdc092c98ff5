package detection

import (
	"context"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/timex"
)

// relapseWithin is how soon after the previous outage a new one must begin to share its case.
const relapseWithin = 15 * time.Minute

// closeRecoveredCase closes the case of a model's last outage if nothing is left to do.
func (j *outageJob) closeRecoveredCase(ctx context.Context, model string) error {
	if !core.Read(j.Core, func(s *state.State) bool { return j.isCaseFinished(s, model) }) {
		return nil
	}
	_, err := j.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if !j.isCaseFinished(s, model) {
			return nil, nil
		}
		closed := &incident.CaseClosed{Case: s.Outages[model].Case, Reason: incident.CloseNoAction, Text: "The model has recovered."}
		return []core.Draft{{Kind: closed.Type(), Body: closed}}, nil
	})
	return err
}

// isCaseFinished reports whether a model was seen to serve requests again, no failover is active, and its open case is
// about nothing else.
func (j *outageJob) isCaseFinished(s *state.State, model string) bool {
	record := s.Outages[model]
	if !record.Recovered {
		return false
	}
	k := s.Book().Case(record.Case)
	if !k.IsOpen() || k.Key.Group != record.Group || s.Triage().IsKeptOpen(k.ID) {
		return false
	}
	for _, id := range k.Signals {
		signal := s.Book().Signal(id)
		if signal.By != core.System || signal.Group != record.Group {
			return false
		}
	}
	return s.Failovers.Open[model].Model == "" && j.fleet.FindStop(s, nil, model) == nil
}

// isRelapse reports whether an outage that begins at start continues the previous one. A restoration can outlast the
// recovery, so the time counts from when the case closed itself.
func (j *outageJob) isRelapse(previous outage.Record, start time.Time) bool {
	if previous.Group == "" {
		return false
	}
	return core.Read(j.Core, func(s *state.State) bool {
		end := previous.EndedAt
		k := s.Book().Case(previous.Case)
		if k.HasClosedItself() {
			end = timex.Later(end, k.ClosedAt)
		}
		return start.Sub(end) < relapseWithin || previous.Recovered && k.IsOpen()
	})
}

// reopenCase reopens a case that has closed itself, so that the signal of a relapse can join it. After a crash between
// the two, the next process records the relapse or closes the case again.
func (j *outageJob) reopenCase(ctx context.Context, caseID string) error {
	_, err := j.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if !s.Book().Case(caseID).HasClosedItself() {
			return nil, nil
		}
		reopened := &incident.CaseReopened{Case: caseID, Reason: "The model is failing again."}
		return []core.Draft{{Kind: reopened.Type(), Body: reopened}}, nil
	})
	return err
}

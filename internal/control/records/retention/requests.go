package retention

import (
	"context"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/timex"
)

// keepStoreRetention deletes expired request records from ClickHouse until the control plane stops. It is a job of
// its own, so that a slow ClickHouse delays no other erasure.
func (c *Service) keepStoreRetention(ctx context.Context) {
	for c.recordStoreKeep(ctx) != nil { // The status already reports an audit log that cannot be written.
		if timex.Sleep(ctx, time.Second) != nil {
			return
		}
	}
	if c.requests.IsOn() {
		c.requests.RunExpiry(ctx, c.findCutoff)
	}
}

// recordStoreKeep writes control.requests.keep to the audit log if it has changed. From that entry on, a jump of the
// clock is noticed even without a plan.
func (c *Service) recordStoreKeep(ctx context.Context) error {
	keep := c.requests.ConfiguredKeep()
	if keep == core.Read(c.Core, func(s *state.State) time.Duration { return s.Retention.StoreKeep }) {
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: entry.TypeStoreRetention, Body: entry.StoreRetentionBody{Keep: correction.Duration(keep)}}}, nil
	})
	return err
}

// findCutoff returns the time before which the records of a day must be deleted now, or zero.
func (c *Service) findCutoff(day warehouse.Day) time.Time {
	return core.Read(c.Core, func(s *state.State) time.Time { return FindCutoff(s, day, c.EarliestNow()) })
}

// FindCutoff returns the time before which the records of a day in ClickHouse must be deleted, or zero.
//
// Dropping a whole day is cheap, whereas deleting a part rewrites the rest. A day therefore waits until all of it has
// expired, unless a record is overdue by more than a tenth of the retention period.
func FindCutoff(s *state.State, day warehouse.Day, now time.Time) time.Time {
	keep := s.Retention.FindStoreKeep(s.Retention.StoreKeep, now)
	cutoff := now.Add(-keep)
	isDue := !cutoff.Before(day.End()) || cutoff.Sub(day.Oldest) > keep/10
	if keep == 0 || !isDue || clockTrouble(s, now) != "" {
		return time.Time{}
	}
	if s.LegalHoldsAt(now).FindOnRequests(day.Start(), day.End()) != nil {
		return time.Time{}
	}
	if cutoff.After(day.End()) {
		return day.End()
	}
	return cutoff
}

// describeStore returns how retention applies to ClickHouse, or nil if there is none.
func (c *Service) describeStore(s *state.State, op *state.Operator, now time.Time) *api.StoreRetention {
	if !c.requests.IsOn() {
		return nil
	}
	view := &api.StoreRetention{
		Keep:            correction.Duration(s.Retention.FindStoreKeep(c.requests.ConfiguredKeep(), now)),
		DeletedBefore:   c.requests.DeletedBefore(),
		PendingErasures: len(c.requests.ListPendingErasures(s)),
	}
	for _, h := range s.Retention.Holds {
		if h.Applies(now) && casework.SeesHold(s, op, h) && (keepsAllRequests(h.Of) || h.Of == h.Incident) {
			view.Holds = append(view.Holds, h.ID)
		}
	}
	return view
}

// keepsAllRequests reports whether a legal hold on this subject protects every record in ClickHouse.
func keepsAllRequests(subject string) bool { return subject == everything || subject == "requests" }

// describeNotKept names the records that a legal hold on a subject does not protect.
func describeNotKept(s *state.State, subject string) string {
	const lostWithDisk = "A gateway that is replaced without its disk still loses what it has, so save transcripts in an evidence snapshot."
	first, _, isIncident := s.FindHeldPeriod(subject)
	switch {
	case keepsAllRequests(subject):
		return "This hold keeps all request records and transcripts. " + lostWithDisk
	case state.IsHeldAtGateways(subject):
		return "This hold keeps all transcripts, but no request records in ClickHouse. " + lostWithDisk
	case isIncident:
		return "This hold keeps only the request records and transcripts from " + first.UTC().Format(time.DateOnly) +
			" until the incident is closed. To keep all of them, place a hold on requests. " + lostWithDisk
	}
	return "This hold keeps no request records, and no transcripts at gateways. To keep them, place a hold on requests."
}

package state

import (
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/incident"
	"andon/ledger"
	"andon/order"
)

// storeRetentionSet records the setting control.requests.keep.
var storeRetentionSet = &Event[entry.StoreRetentionBody]{Type: entry.TypeStoreRetention, Fold: foldStoreRetention, Text: describeStoreRetention}

// describeStoreRetention returns the entry's text in the audit log.
func describeStoreRetention(b entry.StoreRetentionBody) string {
	if b.Keep == 0 {
		return "ClickHouse was disconnected, so Andon no longer deletes or erases the request records in it"
	}
	return "the retention period for request records in ClickHouse was set to " + b.Keep.String()
}

// foldStoreRetention takes over the setting.
func foldStoreRetention(s *State, _ ledger.Entry, b entry.StoreRetentionBody, _ *order.Order) (func(), error) {
	return func() {
		s.Retention.StoreKeep = time.Duration(b.Keep)
		if !s.Retention.WatchesClock() { // Nobody would be asked to confirm the time.
			s.Retention.Doubt = clockDoubt{}
		}
	}, nil
}

// WatchesClock reports whether a gap between entries counts as a jump of the clock, which pauses automatic erasure.
func (r *retentionState) WatchesClock() bool { return len(r.Rules) > 0 || r.StoreKeep > 0 }

// FindStoreKeep returns how long ClickHouse keeps request records: as configured, unless the plan's rule is shorter.
func (r *retentionState) FindStoreKeep(configured time.Duration, now time.Time) time.Duration {
	rule := time.Duration(r.Rules["requests"].Keeps(now))
	if rule > 0 {
		return min(rule, configured)
	}
	return configured
}

// FindOnRequests returns a legal hold that protects some of the requests of a period in ClickHouse, or nil.
func (holds LegalHolds) FindOnRequests(since, until time.Time) *api.RecordHold {
	if h := holds.Find(Deletable{Class: "requests"}); h != nil {
		return h
	}
	for subject, h := range holds.of {
		first, last, isIncident := holds.state.FindHeldPeriod(subject)
		if isIncident && first.Before(until) && (last.IsZero() || !last.Before(since)) {
			return h
		}
	}
	return nil
}

// ListHeldPeriods returns the periods whose request records and transcripts gateways must not let expire, sorted.
func (holds LegalHolds) ListHeldPeriods() (periods []order.HeldPeriod) {
	for _, subject := range slices.Sorted(maps.Keys(holds.of)) {
		if IsHeldAtGateways(subject) {
			return []order.HeldPeriod{{}}
		}
		if first, last, isIncident := holds.state.FindHeldPeriod(subject); isIncident {
			periods = append(periods, order.HeldPeriod{From: first, Until: last})
		}
	}
	return periods
}

// IsHeldAtGateways reports whether a legal hold on a subject covers all that gateways have recorded.
func IsHeldAtGateways(subject string) bool {
	return subject == HoldOfEverything || subject == "requests" || subject == "prompts"
}

// FindHeldPeriod returns the period whose requests a legal hold on an incident protects: from the earliest time that
// is recorded for the incident or for one merged into it, until it was closed. last is zero while it is open.
func (s *State) FindHeldPeriod(id string) (first, last time.Time, isIncident bool) {
	root := s.Book().Root(id)
	if root == nil {
		return time.Time{}, time.Time{}, false
	}
	first = root.OpenedAt
	for _, in := range s.Book().Family(root.ID) {
		for _, at := range listIncidentTimes(in) {
			if !at.IsZero() && at.Before(first) {
				first = at
			}
		}
	}
	return first, root.ClosedAt, true
}

// listIncidentTimes returns all times that an incident has or had, so that editing a time cannot narrow a legal hold.
func listIncidentTimes(in *incident.Incident) []time.Time {
	times := []time.Time{in.OpenedAt}
	for _, named := range in.Times {
		for _, set := range named.History {
			times = append(times, set.Value)
		}
	}
	return times
}

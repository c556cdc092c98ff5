package responses

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

const (
	// recordLeakEvery is how often the ledger is told that a leak continues. It must not exceed signalsFrom, so that a
	// restarted control plane finds the responses since the last entry.
	recordLeakEvery = 10 * time.Minute

	maxLeakGateways = 5
)

// noteRecordsLocked notes the leaks among one gateway's records of an answer.
func (c *Service) noteRecordsLocked(s *state.State, gateway string, a answer, records []order.RecordedRequest) {
	p := c.registry.Points[gateway]
	if p == nil {
		return
	}
	responders := c.listResponders(a)
	catalog := c.registry.ModelNamesLocked().Catalog
	for _, stop := range c.listWatched(s) {
		since, isEnforced := c.findEnforcedSinceLocked(s, p, stop)
		if !isEnforced {
			continue
		}
		since = timex.Later(since, findLastSettled(s, stop))
		rule := c.findRuleLocked(stop)
		for i := range records {
			record := &records[i]
			if !isOfAnswer(record, a) || !hasReachedCaller(record, stop.ID) || !findStart(record).After(since) {
				continue
			}
			if rule.Refuses(newCaller(s, p, record.Org, record.Key, record.User), responders, catalog, c.Cfg.Now()) {
				c.addLeakLocked(s, a.keyFor(stop.ID), gateway, record)
				break // The records are sorted, so the others are older.
			}
		}
	}
}

// isOfAnswer reports whether a caller's request was sent along an answer's route, and got its name.
func isOfAnswer(r *order.RecordedRequest, a answer) bool {
	if r.ServedVersion != a.name || r.Org == order.EvalOrg {
		return false
	}
	if r.ServedBy != "" { // The record has only the version of the requested model.
		return r.ServedBy == a.model
	}
	return r.Model == a.model && r.Version == a.version
}

// hasReachedCaller reports whether a request's caller has got at least the start of the response.
func hasReachedCaller(r *order.RecordedRequest, stop string) bool {
	switch r.Outcome {
	case order.OutcomeServed, order.OutcomeChanged, order.OutcomeFallback:
		return r.Status < http.StatusBadRequest
	case order.OutcomeRefused:
		return false
	}
	// After a keep-alive, a withheld stream has status 200 too.
	return r.Status == http.StatusOK && !slices.Contains(r.Corrections, stop)
}

func findStart(r *order.RecordedRequest) time.Time {
	return r.At.Add(-time.Duration(r.TookMS) * time.Millisecond)
}

// findLastSettled returns when a stop's verdict last lost the doubt, so that a restart does not report a leak again.
func findLastSettled(s *state.State, stop *state.Record) (at time.Time) {
	hadDoubt := false
	for _, change := range s.Assessments.Of(stop.ID) {
		hasDoubt := slices.Contains(change.Doubts, api.DoubtStoppedModelServed)
		if hadDoubt && !hasDoubt {
			at = change.At
		}
		hadDoubt = hasDoubt
	}
	return at
}

func (c *Service) addLeakLocked(s *state.State, key entry.LeakKey, gateway string, record *order.RecordedRequest) {
	leak := c.findLeakLocked(s, key)
	if record.At.After(leak.EndedAt) {
		leak.EndedAt = record.At.UTC()
		leak.Responder = api.Short(record.ServedVersion)
	}
	leak.BeganAt = timex.Later(leak.BeganAt, findStart(record).UTC())
	if len(leak.Gateways) < maxLeakGateways {
		leak.Gateways = slicesx.Union(leak.Gateways, []string{gateway})
	}
	c.leaks[key] = leak
}

// findLeakLocked returns the latest that is known of a leak. Its times are zero if nothing is.
func (c *Service) findLeakLocked(s *state.State, key entry.LeakKey) entry.LeakBody {
	leak, isInMemory := c.leaks[key]
	if !isInMemory {
		leak = s.Alert.Leaks[key]
	}
	leak.LeakKey = key
	return leak
}

// listLeaksLocked returns the leaks in memory and in the ledger, including those that are just over.
func (c *Service) listLeaksLocked(s *state.State) []entry.LeakBody {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(c.leaks)), maps.Keys(s.Alert.Leaks))
	slices.SortFunc(keys, compareLeakKeys)
	return slicesx.Map(slices.Compact(keys), func(key entry.LeakKey) entry.LeakBody { return c.findLeakLocked(s, key) })
}

func compareLeakKeys(a, b entry.LeakKey) int {
	return cmp.Or(strings.Compare(a.Correction, b.Correction), strings.Compare(a.Model, b.Model), strings.Compare(a.Version, b.Version))
}

// findEndLocked returns the entry that settles a leak. isOver is false while the leak lasts.
func (c *Service) findEndLocked(s *state.State, leak *entry.LeakBody) (end entry.LeakBody, isOver bool) {
	end.LeakKey = leak.LeakKey
	stop := s.Correction(leak.Correction)
	switch {
	case stop == nil || !c.isWatched(stop):
		end.Cause = entry.LeakStopEnded
	case !c.isRecent(leak.EndedAt):
		end.Cause = entry.LeakQuiet
	default:
		for _, other := range c.listCoveringLocked(s, stop, routeOf(leak.LeakKey)) {
			if c.hasClosedLocked(s, other, leak) {
				end.Cause = entry.LeakCovered
				end.By = other.ID
			}
		}
	}
	return end, end.Cause != ""
}

// hasClosedLocked reports whether a leak's gateways enforce a correction that covers it, and have not leaked since.
func (c *Service) hasClosedLocked(s *state.State, covering *state.Record, leak *entry.LeakBody) bool {
	var latest time.Time
	for _, gateway := range leak.Gateways {
		p := c.registry.Points[gateway]
		if p == nil {
			continue
		}
		since, isEnforced := c.findEnforcedSinceLocked(s, p, covering)
		if !isEnforced {
			return false
		}
		latest = timex.Later(latest, since)
	}
	return latest.IsZero() || !leak.BeganAt.After(latest)
}

// recordLeaks writes the leaks to the ledger that have begun, that continue, or that are over.
func (c *Service) recordLeaks(ctx context.Context) {
	var drafts []core.Draft
	c.view(func(s *state.State) { drafts = c.draftEntriesLocked(s) })
	if len(drafts) == 0 {
		return
	}
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return drafts, nil })
	if err != nil && ctx.Err() == nil && c.Complaints.First("leaks of stops") {
		c.Log.Warn("cannot record in the audit log that a stopped model was served; retrying", "error", err)
	}
}

// draftEntriesLocked returns the entries that the ledger lacks, and forgets the leaks that are over. New leaks come
// first, so that a stop's page stays open when one leak takes the place of another.
func (c *Service) draftEntriesLocked(s *state.State) []core.Draft {
	var leaked, settled []core.Draft
	for _, leak := range c.listLeaksLocked(s) {
		recorded, isRecorded := s.Alert.Leaks[leak.LeakKey]
		end, isOver := c.findEndLocked(s, &leak)
		if isOver {
			delete(c.leaks, leak.LeakKey)
		}
		switch {
		case isOver && isRecorded:
			settled = append(settled, core.Draft{Kind: entry.TypeStopSettled, Body: end})
		case isOver:
		case !isRecorded || leak.EndedAt.Sub(recorded.EndedAt) >= recordLeakEvery:
			leak.Continues = isRecorded
			leak.Action, _ = c.suggestStop(s, s.Correction(leak.Correction), routeOf(leak.LeakKey))
			leaked = append(leaked, core.Draft{Kind: entry.TypeStopLeaked, Body: leak})
		}
	}
	return append(leaked, settled...)
}

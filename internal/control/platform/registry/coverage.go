package registry

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

const (
	// maxDeparted limits the gateways that an answer names because they have left. One more gap counts the rest.
	maxDeparted = 500

	// defaultRecordKeep is assumed for a gateway that does not report its gateway.record.keep.
	defaultRecordKeep = 24 * time.Hour
)

// Store is a kind of records that each gateway keeps for itself.
type Store int

// The stores of a gateway.
const (
	RequestRecords Store = iota // including the counts and traits that come from requests
	Transcripts
)

// String returns the store's name in a sentence.
func (s Store) String() string {
	if s == Transcripts {
		return "transcripts"
	}
	return "request records"
}

// Period is the time that a question is about. A zero Until means now.
type Period struct{ Since, Until time.Time }

// AllTime is the start of a period that reaches back without limit.
var AllTime = time.Unix(0, 0)

// overlaps reports whether the period includes some of the time between from and to.
func (p Period) overlaps(from, to time.Time) bool {
	return !to.Before(p.Since) && (p.Until.IsZero() || !from.After(p.Until))
}

// FindKeptPeriod returns the period of which gateways keep request records, by the longest gateway.record.keep. The
// caller holds no lock.
func (c *Service) FindKeptPeriod() Period {
	return core.Read(c.Core, func(*state.State) Period { return c.FindKeptPeriodLocked() })
}

// FindKeptPeriodLocked is FindKeptPeriod for a caller that holds the state's lock.
func (c *Service) FindKeptPeriodLocked() Period {
	var longest time.Duration
	for _, p := range c.Points {
		keep := defaultRecordKeep
		if p.Knows != nil && p.Knows.RecordKeepSeconds > 0 {
			keep = time.Duration(p.Knows.RecordKeepSeconds) * time.Second
		}
		longest = max(longest, keep)
	}
	return Period{Since: c.Cfg.Now().Add(-cmp.Or(longest, defaultRecordKeep))}
}

// ListAskable returns the sorted gateways that Ask would wait for, and the gaps that are known without asking. The
// caller holds no lock.
func (c *Service) ListAskable(q Question) (names []string, gaps []api.MissingRecord) {
	c.View(func(s *state.State) {
		names, gaps = c.chooseGateways(s, &q)
		gaps = append(q.Split.narrowGaps(gaps), c.listLosses(s, &q, nil)...)
	})
	return names, MergeGaps(gaps)
}

// chooseGateways returns the sorted gateways that can answer a question, and a gap for each other one that it concerns.
func (c *Service) chooseGateways(s *state.State, q *Question) (names []string, gaps []api.MissingRecord) {
	if q.To != "" {
		return []string{q.To}, nil
	}
	concerned := slices.Clone(q.Only)
	if q.Only == nil {
		concerned = slices.Collect(maps.Keys(c.Points))
	}
	if q.Only == nil && q.Split != nil { // One that has left since the split has not answered for its last records.
		concerned = slices.Collect(maps.Keys(q.Split.Cutoffs))
	}
	now := c.Cfg.Now()
	for _, name := range slicesx.SortUnique(concerned) {
		if slices.Contains(q.Skip, name) || q.Split.covers(name, q.Period) {
			continue
		}
		kind, why := explainUnaskable(s, c.Points[name], q, now)
		if why == "" {
			names = append(names, name)
		} else {
			gaps = append(gaps, api.MissingRecord{Gateway: name, Kind: kind, Why: why})
		}
	}
	return names, gaps
}

// explainUnaskable says why a gateway cannot answer a question, if it cannot. p is nil if the gateway is not listed.
func explainUnaskable(s *state.State, p *Point, q *Question, now time.Time) (kind api.GapKind, why string) {
	if p == nil {
		return api.GapDeparted, "the gateway has left, and took its " + q.About.String() + " with it"
	}
	hasLease := now.Before(p.Lease)
	switch {
	case p.Seen.IsZero() && (!hasLease || q.About == Transcripts): // Only a heartbeat tells whether it records them now.
		return api.GapDisconnected, "the gateway has not connected since the control plane started"
	case !hasLease:
		return api.GapDisconnected, "the gateway has been disconnected since " + p.Seen.UTC().Format(time.RFC3339)
	case q.About == Transcripts && !p.RecordsTranscripts(s):
		return api.GapOther, "the gateway does not record transcripts"
	}
	return "", ""
}

// ListLosses returns a gap for each gateway that served during a period, and has since left or lost its disk. The
// ledger has these facts, so they outlast the control plane's process. The caller holds the state's lock.
func (c *Service) ListLosses(s *state.State, about Store, p Period) []api.MissingRecord {
	return MergeGaps(c.listLosses(s, &Question{About: about, Period: p}, nil))
}

// listLosses does the work of ListLosses. recordsSince says when the records start of the gateways that have answered.
func (c *Service) listLosses(s *state.State, q *Question, recordsSince map[string]time.Time) []api.MissingRecord {
	if q.Period.Since.IsZero() {
		return nil
	}
	gaps := c.listDeparted(s, q, recordsSince)
	why := "its earlier " + q.About.String() + " are lost, because it was started with an empty or different disk"
	for name, point := range c.Points {
		lost := point.findLostDisk(s, q.About, c.Cfg.Now())
		since, isLost := c.findLoss(q, name, Period(lost))
		if isLost {
			gaps = append(gaps, api.MissingRecord{Gateway: name, Kind: api.GapLostDisk, Why: why, Since: since, Until: lost.Until})
		}
	}
	if q.Split != nil {
		for _, gap := range c.deliveries.ListLosses(q.Period) {
			lost := slices.IndexFunc(gaps, func(other api.MissingRecord) bool { return other.Gateway == gap.Gateway && other.Kind.IsLoss() })
			if lost >= 0 && !gap.Kind.IsLoss() { // MergeGaps keeps only the later gap, which must not hide a lost disk.
				gap.Kind = gaps[lost].Kind
			}
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// findLostDisk returns the period that the gateway has lost of a store, or the zero value. A loss that the ledger does
// not have yet lasts until now.
func (p *Point) findLostDisk(s *state.State, about Store, now time.Time) state.LostDisk {
	if about == RequestRecords {
		recorded := s.Points[p.Gateway]
		if recorded != nil && isOtherStore(recorded.RecordStore, p.RecordStore) {
			return state.LostDisk{Until: now}
		}
		return s.Fleet.LostDisks[p.Gateway]
	}
	history := s.RecordingHistories[p.Gateway]
	if p.Knows != nil && isOtherStore(history.Store, words.Clip(p.Knows.TranscriptStore, maxStoreID)) {
		return state.LostDisk{Since: history.First, Until: now}
	}
	return state.LostDisk{Since: history.First, Until: history.Replaced}
}

// isOtherStore reports whether two IDs of a store are known and differ.
func isOtherStore(a, b string) bool { return a != "" && b != "" && a != b }

// listDeparted returns a gap for each gateway that has left with records of a period.
func (c *Service) listDeparted(s *state.State, q *Question, recordsSince map[string]time.Time) (gaps []api.MissingRecord) {
	p := q.Period
	why := "the gateway left at that time, and took its " + q.About.String() + " with it"
	if q.Split != nil {
		why = "the gateway left before it had delivered all its request records to ClickHouse"
	} else if c.deliveries != nil && q.About == RequestRecords { // ClickHouse may have the records.
		why = "the gateway left at that time"
	}
	named := map[string]bool{}
	for i, d := range paged.Backward(&s.Fleet.Departures) {
		if d.Left.Before(p.Since) {
			break
		}
		if named[d.Gateway] || !c.hasTakenRecords(s, q.About, d, recordsSince[d.Gateway]) {
			continue
		}
		since, isLost := c.findLoss(q, d.Gateway, Period{Since: d.Joined, Until: d.Left})
		if !isLost || q.Split.includes(d.Gateway) && c.deliveries.HasDeliveredAfter(d) {
			continue
		}
		if len(gaps) == maxDeparted {
			first := paged.Search(&s.Fleet.Departures, func(d state.Departure) bool { return !d.Left.Before(p.Since) })
			why = "up to " + words.Plural(int64(i+1-first), "more gateway") + " left before that time"
			return append(gaps, api.MissingRecord{Gateway: "(others)", Kind: api.GapDeparted, Why: why, Until: d.Left})
		}
		named[d.Gateway] = true
		gaps = append(gaps, api.MissingRecord{Gateway: d.Gateway, Kind: api.GapDeparted, Why: why, Since: since, Until: d.Left})
	}
	return gaps
}

// hasTakenRecords reports whether a gateway left with records, and has not brought them back. recordsSince is when the
// records of today's gateway of that name start, if that is known.
func (c *Service) hasTakenRecords(s *state.State, about Store, d state.Departure, recordsSince time.Time) bool {
	returned := c.Points[d.Gateway]
	switch {
	case about == Transcripts: // findLostDisk judges the transcripts of a gateway that has returned.
		return returned == nil && (s.Recording[d.Gateway] || s.RecordingHistories[d.Gateway].Stopped.After(d.Joined))
	case returned == nil:
		return true
	case d.RecordStore != "":
		return returned.RecordStore != d.RecordStore
	}
	return recordsSince.IsZero() || !recordsSince.Before(d.Left) // The records of older releases have no ID.
}

// MergeGaps returns the widest gap of each gateway, sorted by gateway. The result is never nil.
func MergeGaps(gaps []api.MissingRecord) []api.MissingRecord {
	merged := []api.MissingRecord{}
	indexes := map[string]int{}
	for _, gap := range gaps {
		i, found := indexes[gap.Gateway]
		if !found {
			indexes[gap.Gateway] = len(merged)
			merged = append(merged, gap)
			continue
		}
		widest := &merged[i]
		if gap.Since.Before(widest.Since) {
			widest.Since = gap.Since
		}
		if !widest.Until.IsZero() && (gap.Until.IsZero() || gap.Until.After(widest.Until)) {
			gap.Since = widest.Since
			*widest = gap
		}
	}
	slices.SortFunc(merged, func(a, b api.MissingRecord) int { return strings.Compare(a.Gateway, b.Gateway) })
	return merged
}

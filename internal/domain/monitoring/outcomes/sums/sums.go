// Package sums adds up what callers got, across all gateways. Outages, recommendations, verdicts, test requests and the
// status read these sums, and keep no counts of their own.
//
// A deployment is one entry of the configuration at its upstream, and is named by that entry. For each one, the sums
// have the last ten minutes of results, and a profile of what it has served before. Only profiles need to be saved,
// because the rest can be read again from the signal log.
//
// The package does no I/O and reads no clock. Its memory is bounded, whatever names callers invent.
package sums

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/timex"
)

// Caller is who has sent a request.
type Caller struct{ Org, Key string }

// String returns the name by which an outage.History tells callers apart.
func (c Caller) String() string { return c.Org + " " + c.Key }

// Row is a number of requests with the same facts.
type Row struct {
	outcomes.Facts
	outcomes.Timing

	At     time.Time // when the first one ended; the present for requests that still wait
	Count  int64
	Entry  string
	Caller Caller
	Spend  float64 // in US dollars

	Declined int64 // The model has declined this many of them.

	IsLegacy bool // A release up to 0.5 has stored it, so it has no facts but the result.
}

// HasFailed reports whether the requests ended with an error that no operator has intended: the provider has failed or
// rejected them or has left them waiting, or Andon has refused them without intent. Call Sums.JudgeRow first.
func (r *Row) HasFailed() bool {
	return isFailure(r.Result) || r.isRefusedWithoutIntent()
}

// FindAskedEntry returns the entry that the callers have asked for.
func (r *Row) FindAskedEntry() string { return cmp.Or(r.Move.From, r.Entry) }

// Sums is safe for concurrent use. The zero value is empty.
type Sums struct {
	mu          sync.Mutex
	now         time.Time
	complete    time.Time // All gateways have reported everything up to this time.
	total       recentCounts
	deployments map[string]*deployment
	moves       map[Mover]*movedRequests
	unlisted    map[string]*Unlisted
	refusals    refusals
	waiting     []Row
	hanging     []Row // the part of waiting that has waited far longer than usual
}

// AddToTotal counts requests for a name that is no deployment.
func (s *Sums) AddToTotal(r Row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addToTotalLocked(r)
	if r.Result == outcomes.Refused && r.Error.Code == outcomes.CodeUnlisted {
		s.addUnlistedLocked(&r)
	}
}

// addToTotalLocked counts requests for the whole installation. Only there is Andon's own refusal a failure, because it
// says nothing about a deployment.
func (s *Sums) addToTotalLocked(r Row) {
	s.addRefusalLocked(&r)
	if r.HasFailed() {
		r.Result = outcomes.Failed
	}
	s.total.add(&r)
}

// Add counts requests of a deployment that have ended. During an outage, their waits do not count as usual ones.
func (s *Sums) Add(r Row, hasOutage bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.findLocked(r.Entry).profile.judgeRow(&r)
	s.addToTotalLocked(r)
	if r.Route.API == "" && !r.IsLegacy {
		return
	}
	s.assignShutdownLocked(&r)
	d := s.openLocked(r.Entry)
	if r.Lane == "" {
		s.addMovedLocked(&r)
		d.counts.add(&r)
	}
	s.noteOriginLocked(&r)
	if r.Result == outcomes.Served {
		d.addServed(&r)
	}
	if r.IsLegacy {
		return
	}
	if next, counts := s.readResultLocked(&r); counts {
		d.addResult(&r, next, hasOutage)
	}
	d.profile.add(&r)
	if r.Move.From != "" && r.Result == outcomes.Served {
		s.openLocked(r.Move.From).profile.noteUse(&r)
	}
}

// assignShutdownLocked decides who has failed the requests whose wait a gateway's shutdown has ended. If they had
// waited far longer than usual, it was the deployment. Otherwise it was Andon, and they say nothing about a fallback,
// which may be a slow reasoning model.
func (s *Sums) assignShutdownLocked(r *Row) {
	if r.Result != outcomes.Waiting || r.Error.Code != explain.CodeShuttingDown {
		return
	}
	if r.measureSilence() >= s.choosePatienceLocked(r) {
		r.Error = outcomes.Error{}
		return
	}
	r.Result = outcomes.Refused
	r.Move = outcomes.Move{}
}

// AddFailure counts attempts that a deployment has failed, whether or not a fallback has then served their callers.
func (s *Sums) AddFailure(entry string, f outage.Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.openLocked(entry)
	d.failures.AddFailure(f)
	d.history.AddFailure(f)
}

// Advance sets the present, and replaces the requests that still wait for content. All gateways must have reported
// everything up to complete.
func (s *Sums) Advance(now, complete time.Time, waiting []Row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = now
	s.complete = complete
	s.waiting = waiting
	s.noteHangsLocked()
	s.total.forget(now)
	s.refusals.advance(now)
	for entry, d := range s.deployments {
		d.advance(now, complete)
		if d.isEmpty(now) {
			delete(s.deployments, entry)
		}
	}
	s.forgetMovesLocked()
	maps.DeleteFunc(s.unlisted, func(_ string, u *Unlisted) bool { return now.Sub(u.LastAt) > unlistedFor })
}

// noteHangsLocked finds the waiting requests that have made no progress for far longer than usual.
func (s *Sums) noteHangsLocked() {
	s.hanging = nil
	for _, d := range s.deployments {
		d.stalls = nil
	}
	for _, row := range s.waiting {
		d := s.findLocked(row.Entry)
		patience, isKnown := d.profile.findPatience(row.findKind(), row.hasContent())
		if !isKnown || row.measureSilence() < patience {
			continue
		}
		stall := describeStall(&row, row.At.Add(-row.measureSilence()), patience)
		d.stalls = append(d.stalls, &stall)
		s.hanging = append(s.hanging, row)
		if row.Lane == "" {
			d.lastHang = timex.Later(d.lastHang, stall.knownAt)
		}
	}
}

// ListHanging returns the running requests that have made no progress for far longer than usual.
func (s *Sums) ListHanging() []Row {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.hanging)
}

// CountRecent returns the results of all requests in the last Recent. Those that hang now count as failed.
func (s *Sums) CountRecent() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := s.total.sum()
	for i := range s.hanging {
		counts.Failed += s.hanging[i].Count
	}
	return counts
}

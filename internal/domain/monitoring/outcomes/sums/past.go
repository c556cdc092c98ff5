package sums

import (
	"slices"
	"time"

	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/slicesx"
)

// This file keeps what is usual for a deployment. Requests reach it ten minutes late, because a provider that slows
// down would otherwise set the standard by which it is judged.

const (
	maxPasts = 64
	maxWaits = 100

	// firstWaits is how many waits a new deployment learns at once, since it has no earlier ones.
	firstWaits = 20

	// maxPastRequests is the number beyond which earlier requests lose weight.
	maxPastRequests = 2000

	// stallFactor is how many times longer than usual a request must make no progress to count against a deployment.
	stallFactor = 3
)

// RequestKind is what requests must have in common to be compared with each other.
type RequestKind struct {
	API      string        `json:"api,omitempty"` // empty if an early release has saved it
	Streamed bool          `json:"streamed,omitzero"`
	Lane     outcomes.Lane `json:"lane,omitempty"`
}

func (r *Row) findKind() RequestKind {
	return RequestKind{API: r.Route.API, Streamed: r.Streamed, Lane: r.Lane}
}

// Past is how a deployment has treated one kind of request outside of its outages.
type Past struct {
	RequestKind
	Since time.Time `json:"since"` // when it first served one
	Share

	// These have the latest times in seconds: until the first content, and of the longest pause after it.
	Waits  []int `json:"waits,omitempty"`
	Pauses []int `json:"pauses,omitempty"`
}

// Share counts the requests that were served well, and those that count against their deployment.
type Share struct {
	Served  int64 `json:"served,omitzero"`
	Against int64 `json:"against,omitzero"`
}

func (s Share) total() int64 { return s.Served + s.Against }

func (s Share) plus(other Share) Share {
	return Share{Served: s.Served + other.Served, Against: s.Against + other.Against}
}

func (s Share) minus(other Share) Share {
	return Share{Served: s.Served - other.Served, Against: s.Against - other.Against}
}

// findPast returns nil if the deployment has never served this kind of request.
func (p *Profile) findPast(kind RequestKind) *Past {
	return slicesx.FindPointer(p.Pasts, func(past *Past) bool { return past.RequestKind == kind })
}

// noteServed notes that a kind of request works. It reports whether the row's times have been learned already.
func (p *Profile) noteServed(r *Row, hasOutage bool) (isLearned bool) {
	past := p.findPast(r.findKind())
	if past == nil {
		p.Pasts = appendLatest(p.Pasts, Past{RequestKind: r.findKind(), Since: r.At}, maxPasts)
		past = &p.Pasts[len(p.Pasts)-1]
	}
	if hasOutage || len(past.Waits) >= firstWaits {
		return false
	}
	past.addTimes(r.Timing)
	return true
}

// learnFrom adds requests that have left the latest results.
func (p *Profile) learnFrom(r *result) {
	past := p.findPast(r.kind)
	if past == nil {
		return
	}
	past.Share = past.plus(r.countForPast())
	for past.total() > maxPastRequests {
		past.Share = Share{Served: past.Served / 2, Against: past.Against / 2}
	}
	if r.hasUsualTimes {
		past.addTimes(r.timing)
	}
}

func (p *Past) addTimes(t outcomes.Timing) {
	p.Waits = appendLatest(p.Waits, int(t.Wait/time.Second), maxWaits)
	if p.Streamed {
		p.Pauses = appendLatest(p.Pauses, int(t.Pause/time.Second), maxWaits)
	}
}

// listTimes returns the times of one kind of request. If there are none, it takes those of the other routes.
func (p *Profile) listTimes(kind RequestKind, readTimes func(*Past) []int) (times []int) {
	if past := p.findPast(kind); past != nil && len(readTimes(past)) > 0 {
		return slices.Clone(readTimes(past))
	}
	for i := range p.Pasts {
		if past := &p.Pasts[i]; past.Streamed == kind.Streamed && past.Lane == kind.Lane {
			times = append(times, readTimes(past)...)
		}
	}
	return times
}

// findStallLimit returns the time without progress that is far longer than usual. It reports false if the deployment
// has not served such a request before. The usual time is the one that nine in ten stay within.
func (p *Profile) findStallLimit(kind RequestKind, hasContent bool) (limit time.Duration, isKnown bool) {
	readTimes := func(past *Past) []int { return past.Waits }
	if hasContent {
		readTimes = func(past *Past) []int { return past.Pauses }
	}
	times := p.listTimes(kind, readTimes)
	if len(times) == 0 && !hasContent {
		kind.Streamed = false // A stream begins no later than a whole response would arrive.
		times = p.listTimes(kind, readTimes)
	}
	if len(times) == 0 {
		return 0, false
	}
	slices.Sort(times)
	return stallFactor * time.Duration(times[len(times)*9/10]) * time.Second, true
}

// findPatience returns the time without progress from which a running request counts against its deployment.
func (p *Profile) findPatience(kind RequestKind, hasContent bool) (patience time.Duration, isKnown bool) {
	limit, isKnown := p.findStallLimit(kind, hasContent)
	if !isKnown {
		return 0, false
	}
	return max(outcomes.MinWait, limit), true
}

// FindPatience returns the wait from which an unstreamed request to a deployment counts against it. It reports false if
// the deployment has not served such a request before.
func (s *Sums) FindPatience(entry string) (patience time.Duration, isKnown bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.findLocked(entry).profile.findPatience(RequestKind{}, false)
}

// upgradeWaits turns the waits that release 0.6 has saved for all routes together into pasts.
func (p *Profile) upgradeWaits() {
	if len(p.StreamedWaits) > 0 {
		p.Pasts = append(p.Pasts, Past{Streamed: true, Waits: p.StreamedWaits})
	}
	if len(p.UnstreamedWaits) > 0 {
		p.Pasts = append(p.Pasts, Past{Waits: p.UnstreamedWaits})
	}
	p.StreamedWaits = nil
	p.UnstreamedWaits = nil
}

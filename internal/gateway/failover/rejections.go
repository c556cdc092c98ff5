package failover

import (
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/outcomes"
)

// This file notices a provider that rejects nearly all requests with the same error, although it has served their
// organizations before. Such requests never skip the model: each one moves only after it has got that error itself.

const (
	// latestCount is how many of a route's latest responses decide.
	latestCount = 20

	// minOtherRejections keeps one organization's flood of mistakes from moving others through another's slip.
	minOtherRejections = 3
)

// errorCount counts the latest responses that have the same error.
type errorCount struct {
	all        int
	ofRegulars int // the part from organizations that the route has served before
	ofLargest  int // the part of that from the organization with the most
}

func (c errorCount) isNearlyAll() bool { return 10*c.all >= 9*latestCount }

// isProvidersFault reports whether no single organization can have caused the error.
func (c errorCount) isProvidersFault() bool {
	return c.isNearlyAll() && c.ofRegulars-c.ofLargest >= minOtherRejections
}

// response is a served, empty or rejected request.
type response struct {
	err       uint64 // a hash of its error; 0: it was served
	org       uint64
	isRegular bool // The route has served its organization before.
}

// latestResponses has the last requests on one route. It is replaced, never changed.
type latestResponses struct {
	list   [latestCount]response // the newest first
	common uint64                // the error that is the provider's fault; 0: there is none
}

// count counts the responses that have an error.
func (l *latestResponses) count(err uint64) (count errorCount) {
	byOrg := map[uint64]int{}
	for _, r := range l.list {
		if r.err != err {
			continue
		}
		count.all++
		if r.isRegular {
			byOrg[r.org]++
			count.ofRegulars++
			count.ofLargest = max(count.ofLargest, byOrg[r.org])
		}
	}
	return count
}

// add returns the responses with a further one, or nil if all of them were served. l may be nil.
func (l *latestResponses) add(r response) *latestResponses {
	next := new(latestResponses)
	if l != nil {
		copy(next.list[1:], l.list[:])
		next.common = l.common
	}
	next.list[0] = r
	switch {
	case !slices.ContainsFunc(next.list[:], isUnserved):
		return nil
	case r.err != 0 && next.count(r.err).isProvidersFault():
		next.common = r.err
	case next.common != 0 && 2*next.count(next.common).all < latestCount:
		next.common = 0
	}
	return next
}

func isUnserved(r response) bool { return r.err != 0 }
func isAccepted(r response) bool { return r.err == 0 || r.err == emptyResponse }

// addResponse notes a response on a route, and returns the route's latest ones.
func (t *Tracker) addResponse(route string, r response) *latestResponses {
	for {
		old := t.responses.Load()
		var known map[string]*latestResponses
		if old != nil {
			known = *old
		}
		if known[route] == nil && !isUnserved(r) {
			return nil
		}
		next := map[string]*latestResponses{}
		maps.Copy(next, known)
		next[route] = known[route].add(r)
		if t.responses.CompareAndSwap(old, &next) {
			return next[route]
		}
	}
}

// NoteServed notes that a route has served a caller.
func (t *Tracker) NoteServed(now time.Time, route string, source Source) {
	t.callers.note(now, source, false)
	t.servedOrgs.add(Hash(source[0], route))
	t.addResponse(route, response{})
}

// CountRejection notes an error that is neither a failure nor a known withdrawal. It reports whether that error is the
// provider's fault, because nearly all requests get it.
func (t *Tracker) CountRejection(route string, source Source, e outcomes.Error) bool {
	r := response{
		err:       Hash(uint64(e.Status), e.Code, e.Option, e.Digest),
		org:       source[0],
		isRegular: t.servedOrgs.contains(Hash(source[0], route)),
	}
	return t.addResponse(route, r).common == r.err
}

// RejectsEverything reports whether all of a route's latest requests were rejected, so that the model may have been
// withdrawn with an error that Andon does not recognize.
func (t *Tracker) RejectsEverything() bool {
	routes := t.responses.Load()
	if routes == nil {
		return false
	}
	for _, latest := range *routes {
		if latest != nil && !slices.ContainsFunc(latest.list[:], isAccepted) {
			return true
		}
	}
	return false
}

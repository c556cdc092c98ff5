package declinedprompt

import (
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// maxSampled limits the requests of a sample.
const maxSampled = 4096

// sample keeps one in 2^level requests. It chooses them by their IDs, so they are spread evenly over time and prompts.
type sample struct {
	requests []*Request
	ids      map[string]bool
	level    int
}

// isChosen reports whether a request belongs into the sample at its current level.
func (s *sample) isChosen(r *Request) bool {
	return bits.TrailingZeros64(xxhash.Sum64String(r.ID)) >= s.level
}

// addRequest adds a request if it is chosen and new.
func (s *sample) addRequest(r *Request) {
	if s.ids[r.ID] || !s.isChosen(r) {
		return
	}
	if s.ids == nil {
		s.ids = map[string]bool{}
	}
	r.level = s.level
	s.ids[r.ID] = true
	s.requests = append(s.requests, r)
	s.shrinkTo(maxSampled)
}

// shrinkTo raises the level until at most limit requests are left.
func (s *sample) shrinkTo(limit int) {
	for len(s.requests) > limit {
		s.level++
		s.deleteRequests(func(r *Request) bool { return !s.isChosen(r) })
		for _, r := range s.requests {
			r.level = max(r.level, s.level)
		}
	}
}

// relaxLevel chooses more of the future requests if the sample has become small.
func (s *sample) relaxLevel() {
	if s.level > 0 && len(s.requests) < maxSampled/4 {
		s.level--
	}
}

// deleteRequests deletes some requests.
func (s *sample) deleteRequests(isGone func(*Request) bool) {
	s.requests = slices.DeleteFunc(s.requests, func(r *Request) bool {
		if !isGone(r) {
			return false
		}
		delete(s.ids, r.ID)
		return true
	})
}

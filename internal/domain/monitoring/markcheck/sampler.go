package markcheck

import (
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

// The allowances of a gateway, in checks. A check counts once more for each bytesPerCheck that it parses.
const (
	checksPerSecond = 200
	burstChecks     = 1000

	// Beyond that, each group of API keys has a reserve, so that a busy application cannot hide a quiet one.
	keyGroups          = 64
	keyChecksPerSecond = 3
	keyBurstChecks     = 100

	bytesPerCheck = 8 << 10
)

// Sampler picks the responses that a gateway checks. It is safe for concurrent use, and takes no lock.
type Sampler struct {
	started  time.Time
	shared   allowance
	reserves [keyGroups]allowance
}

// NewSampler returns a sampler with its full allowances.
func NewSampler() *Sampler {
	s := &Sampler{started: time.Now()}
	s.shared = allowance{interval: time.Second / checksPerSecond, burst: burstChecks}
	for i := range s.reserves {
		s.reserves[i] = allowance{interval: time.Second / keyChecksPerSecond, burst: keyBurstChecks}
	}
	return s
}

// Draw returns the check for a response to an API key, or nil if the response stays unchecked.
func (s *Sampler) Draw(key string, source Source) *Check {
	now := time.Since(s.started)
	if s.shared.useCheck(now) {
		return newCheck(source, &s.shared)
	}
	reserve := &s.reserves[xxhash.Sum64String(key)%keyGroups]
	if reserve.useCheck(now) {
		return newCheck(source, reserve)
	}
	return nil
}

// allowance is a token bucket. An empty one is only read, so that busy requests do not contend for it.
type allowance struct {
	interval time.Duration // in which it gains one check
	burst    int64
	fullAt   atomic.Int64 // when it is full again, in nanoseconds after Sampler.started
}

// useCheck uses one check, and reports whether there was one.
func (a *allowance) useCheck(now time.Duration) bool {
	for {
		fullAt := a.fullAt.Load()
		next := max(fullAt, int64(now)) + int64(a.interval)
		if next-int64(now) > a.burst*int64(a.interval) {
			return false
		}
		if a.fullAt.CompareAndSwap(fullAt, next) {
			return true
		}
	}
}

// chargeBytes counts the parsing of some bytes. That never ends a check, which would favor short responses.
func (a *allowance) chargeBytes(size int) {
	a.fullAt.Add(int64(size) * int64(a.interval) / bytesPerCheck)
}

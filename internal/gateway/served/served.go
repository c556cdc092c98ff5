// Package served samples the model versions that providers name in their responses. The control plane decides whether
// a version is new. A response that is not sampled costs one lock-free lookup.
package served

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"

	"andon/order"
)

const (
	maxSources = 1024             // and reports that wait
	maxName    = 256              // bytes of a requested name
	refresh    = 10 * time.Minute // between two reports of an unchanged version
)

// Source is a name that the gateway requests from an upstream. Each entry, version and stage of a restoration is
// sampled apart, so that its first response is reported at once.
type Source struct{ Upstream, Requested, Model, Configured, Stage string }

// clone returns a copy that does not refer to a request's body.
func (s Source) clone() Source {
	s.Requested = strings.Clone(s.Requested)
	s.Model = strings.Clone(s.Model)
	s.Configured = strings.Clone(s.Configured)
	return s
}

type sourceState struct {
	sampled  atomic.Int64 // time since Sampler.began
	reported atomic.Pointer[report]
}

type report struct {
	order.ServedVersion
	at time.Time
}

// Sampler is safe for concurrent use. A nil Sampler samples nothing.
type Sampler struct {
	began   time.Time
	sources *xsync.Map[Source, *sourceState]
	noted   chan order.ServedVersion

	mu     sync.Mutex // only heartbeats take it
	unsent []report   // at is the first heartbeat that had it
}

// New returns a Sampler.
func New() *Sampler {
	return &Sampler{began: time.Now(), sources: xsync.NewMap[Source, *sourceState](), noted: make(chan order.ServedVersion, maxSources)}
}

// Draw reports whether to read a response. It does so at most once per second for each source.
func (s *Sampler) Draw(from Source) bool {
	if s == nil || max(len(from.Requested), len(from.Configured)) > maxName {
		return false
	}
	now := int64(time.Since(s.began))
	if state, ok := s.sources.Load(from); ok {
		last := state.sampled.Load()
		return now-last >= int64(time.Second) && state.sampled.CompareAndSwap(last, now)
	}
	if s.sources.Size() >= maxSources {
		return false
	}
	state := new(sourceState)
	state.sampled.Store(now)
	_, raced := s.sources.LoadOrStore(from.clone(), state)
	return !raced
}

// Note takes the version in a response that Draw has chosen. It never waits.
func (s *Sampler) Note(from Source, version string) {
	state, ok := s.sources.Load(from)
	if !ok {
		return
	}
	if last := state.reported.Load(); last != nil && last.Version == version && time.Since(last.at) < refresh {
		return
	}
	from = from.clone()
	v := order.ServedVersion{Model: from.Model, Upstream: from.Upstream, Requested: from.Requested, Version: strings.Clone(version),
		Configured: from.Configured, Stage: from.Stage}
	select {
	case s.noted <- v:
		state.reported.Store(&report{v, time.Now()})
		s.forgetUnstaged(from)
	default: // The next sample tries again.
	}
}

// forgetUnstaged has the next response outside a stage reported, because the stage's report has superseded its last one.
func (s *Sampler) forgetUnstaged(from Source) {
	if from.Stage == "" {
		return
	}
	from.Stage = ""
	if state, ok := s.sources.Load(from); ok {
		state.reported.Store(nil)
	}
}

// Report returns the versions for a heartbeat, oldest first. Each is repeated until the gateway has been connected for
// the duration repeat, so that an outage of the control plane loses none.
func (s *Sampler) Report(connected bool, repeat time.Duration) (versions []order.ServedVersion) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for from, state := range s.sources.Range {
		if time.Since(s.began)-time.Duration(state.sampled.Load()) > refresh {
			s.sources.Delete(from)
		}
	}
	s.unsent = slices.DeleteFunc(s.unsent, func(r report) bool { return connected && !r.at.IsZero() && time.Since(r.at) > repeat })
	for range min(len(s.noted), maxSources-len(s.unsent)) {
		v := <-s.noted
		s.unsent = append(slices.DeleteFunc(s.unsent, func(r report) bool { return r.ServedVersion == v }), report{ServedVersion: v})
	}
	for i := range min(len(s.unsent), order.MaxServedVersions) {
		r := &s.unsent[i]
		if !connected || r.at.IsZero() {
			r.at = time.Now()
		}
		versions = append(versions, r.ServedVersion)
	}
	return versions
}

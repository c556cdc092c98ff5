package sysprompt

import (
	"bytes"
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/wire"
	"andon/order"
)

const (
	maxSample        = 1 << 20 // bytes of system prompts and tools; a request with more is not sampled
	samplesPerSecond = 256     // of all sources together
	bytesPerSecond   = 4 << 20 // likewise
	maxSources       = 4096
	maxHashes        = 1 << 18 // of all sources together
	maxUnsent        = 256
)

// Source identifies the requests that share a baseline.
type Source struct{ Model, Key, API string }

// sample has copies of the system texts and the tool definitions of one request.
type sample struct {
	Source
	parts []samplePart
}

type samplePart struct {
	tool string // empty for a system text
	json []byte
}

// Detector notices lasting changes of system prompts and tool definitions. It samples one request a second from
// each source, and keeps only keyed hashes and the names of tools. A nil Detector does nothing.
type Detector struct {
	seed    maphash.Seed
	second  atomic.Uint32
	sampled [4096]atomic.Uint32 // by a hash of the source: the second of its last sample
	budget  atomic.Int64        // bytes that can still be sampled in this second
	samples chan sample

	// Only Run uses these.
	hasher    *hasher
	baselines map[Source]*baseline
	hashes    int

	mu     sync.Mutex
	unsent []unsentChange
}

type unsentChange struct {
	order.PromptChange
	firstSent time.Time
}

// NewDetector returns a Detector, or nil if keep is Off. Gateways with the same key give a change the same digest.
func NewDetector(keep string, key []byte) *Detector {
	if keep == Off {
		return nil
	}
	d := &Detector{seed: maphash.MakeSeed(), samples: make(chan sample, samplesPerSecond), hasher: newHasher(key), baselines: map[Source]*baseline{}}
	d.beginSecond()
	return d
}

func (d *Detector) beginSecond() {
	if len(d.samples) == 0 { // A worker that is behind gets no more.
		d.budget.Store(bytesPerSecond)
	}
	d.second.Add(1)
}

// Offer samples a request if it is the first of its source in this second. Any other request costs a hash of the
// source and two atomic reads.
func (d *Detector) Offer(from Source, body []byte, e *wire.Envelope) {
	if d == nil {
		return
	}
	second := d.second.Load()
	hash := uint64(second) // Sources that collide in one second do not in the next.
	for _, name := range [...]string{from.Model, from.Key, from.API} {
		hash = (hash ^ maphash.String(d.seed, name)) * 0x9E3779B97F4A7C15
	}
	slot := &d.sampled[hash>>52]
	if slot.Load() == second || d.budget.Load() <= 0 || slot.Swap(second) == second {
		return
	}
	s, size := sample{Source: Source{strings.Clone(from.Model), strings.Clone(from.Key), from.API}}, 0
	add := func(tool string, at wire.Region) {
		if size += at.End - at.Start; size <= maxSample && len(s.parts) < maxSampleHashes && at.Start < at.End && at.End <= len(body) {
			tool = strings.ToValidUTF8(tool[:min(len(tool), order.MaxChangedName)], "?")
			s.parts = append(s.parts, samplePart{strings.Clone(tool), bytes.Clone(body[at.Start:at.End])})
		}
	}
	e.VisitTools(add)
	for _, at := range e.System {
		add("", at)
	}
	d.budget.Add(-int64(max(min(size, maxSample), bytesPerSecond/samplesPerSecond)))
	if size <= maxSample {
		select {
		case d.samples <- s:
		default:
		}
	}
}

// Run compares the samples with their baselines until ctx ends. It calls announce when Report has something new.
func (d *Detector) Run(ctx context.Context, announce func()) {
	if d == nil {
		return
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			d.beginSecond()
		case s := <-d.samples:
			if d.addSample(s, time.Now()) {
				announce()
			}
		}
	}
}

// addSample reports whether the sample has completed a change.
func (d *Detector) addSample(s sample, now time.Time) bool {
	b := d.baselines[s.Source]
	if b == nil {
		b = &baseline{items: map[uint64]*item{}}
		d.baselines[s.Source] = b
	}
	d.hashes -= len(b.items)
	change := b.addSample(d.hasher.hashParts(s.parts), now)
	d.hashes += len(b.items)
	for len(d.baselines) > maxSources || d.hashes > maxHashes {
		d.evictBaseline()
	}
	if change == nil {
		return false
	}
	change.Model, change.Key, change.API = s.Model, s.Key, s.API
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.unsent) < maxUnsent {
		d.unsent = append(d.unsent, unsentChange{PromptChange: *change})
	}
	return true
}

// evictBaseline deletes the least recently used of a few random baselines.
func (d *Detector) evictBaseline() {
	var oldest Source
	tried := 0
	for source, b := range d.baselines {
		if tried == 0 || b.used.Before(d.baselines[oldest].used) {
			oldest = source
		}
		if tried++; tried == 16 {
			break
		}
	}
	d.hashes -= len(d.baselines[oldest].items)
	delete(d.baselines, oldest)
}

// Report returns the changes for a heartbeat. Each is repeated until the gateway has been connected for the duration
// repeat, so that a lost heartbeat or an outage of the control plane loses none.
func (d *Detector) Report(now time.Time, connected bool, repeat time.Duration) (changes []order.PromptChange) {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsent = slices.DeleteFunc(d.unsent, func(c unsentChange) bool {
		return connected && !c.firstSent.IsZero() && now.Sub(c.firstSent) > repeat
	})
	for i := range min(len(d.unsent), order.MaxPromptChanges) {
		c := &d.unsent[i]
		if !connected || c.firstSent.IsZero() {
			c.firstSent = now
		}
		changes = append(changes, c.PromptChange)
	}
	return changes
}

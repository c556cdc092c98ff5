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

	"github.com/puzpuzpuz/xsync/v4"

	"andon/internal/wire"
	"andon/order"
)

const (
	maxSample        = 1 << 20 // bytes of system prompts and tools; a request with more is not sampled
	samplesPerSecond = 256     // of all sources together
	bytesPerSecond   = 4 << 20 // likewise
	maxSources       = 4096
	maxHashes        = 1 << 18 // of all sources together
	extrasPerSecond  = 4       // further samples of one source, for prompts that are not known yet
	maxUnsent        = 256
)

// Source identifies the requests that share a baseline.
type Source struct{ Model, Key, API string }

// sample has copies of the system texts and the tool definitions of one request.
type sample struct {
	Source
	parts   []samplePart
	prompt  order.PromptHash
	at      time.Time
	isExtra bool // It has no tools, and does not count for the baseline.
}

type samplePart struct {
	tool string // empty for a system text
	json []byte
}

// Detector notices lasting changes of system prompts and tool definitions. It samples one request a second from
// each source, and reports only keyed hashes and the names of tools. It also keeps each source's recent prompts in
// memory, to say which other API keys have made a change, and which lines have changed. A nil Detector does nothing.
type Detector struct {
	seed    maphash.Seed
	second  atomic.Uint32
	sampled [4096]atomic.Uint32 // by a hash of the source: the second of its last sample, and in the low byte how many it had
	budget  atomic.Int64        // bytes that can still be sampled in this second
	samples chan sample

	whole      wholeHasher
	known      *xsync.Map[uint64, *variant] // by the hashes of the source and the prompt
	keepsTexts bool

	comparing    sync.Mutex // guards the following; no request takes it
	variantBytes int
	hasher       *hasher
	baselines    map[Source]*baseline
	hashes       int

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
	d.whole = newWholeHasher(key)
	d.known = xsync.NewMap[uint64, *variant]()
	d.keepsTexts = keep == Texts
	d.beginSecond()
	return d
}

func (d *Detector) beginSecond() {
	if len(d.samples) == 0 { // A worker that is behind gets no more.
		d.budget.Store(bytesPerSecond)
	}
	d.second.Add(1)
}

// Offer returns the hash of a request's system prompt. It samples the first request of a source in each second, and a
// few more if their prompts are new. Any other request costs the hash and a lock-free lookup.
func (d *Detector) Offer(from Source, body []byte, e *wire.Envelope, now time.Time) order.PromptHash {
	if d == nil {
		return 0
	}
	prompt := d.whole.hashRegions(body, e.System)
	source := d.hashSource(from)
	allowed := uint32(1)
	if v, isKnown := d.known.Load(source ^ uint64(prompt)); isKnown {
		v.noteUse(now)
	} else if d.budget.Load() > bytesPerSecond/2 { // The rest is reserved for the baselines.
		allowed += extrasPerSecond
	}
	if number := d.drawSample(source, allowed); number > 0 {
		from = Source{strings.Clone(from.Model), strings.Clone(from.Key), from.API}
		d.queueSample(sample{Source: from, prompt: prompt, at: now, isExtra: number > 1}, body, e)
	}
	return prompt
}

const mixer = 0x9E3779B97F4A7C15

func (d *Detector) hashSource(from Source) (hash uint64) {
	for _, name := range [...]string{from.Model, from.Key, from.API} {
		hash = (hash ^ maphash.String(d.seed, name)) * mixer
	}
	return hash
}

// drawSample returns the number of a source's next sample in this second, or 0 if it has had all that are allowed.
func (d *Detector) drawSample(source uint64, allowed uint32) uint32 {
	second := d.second.Load() << 8
	slot := &d.sampled[(source^uint64(second)*mixer)*mixer>>52] // Sources that collide in one second do not in the next.
	before := slot.Load()
	number := uint32(1)
	if before&^0xff == second {
		number += before & 0xff
	}
	if number > allowed || d.budget.Load() <= 0 || !slot.CompareAndSwap(before, second|number) {
		return 0
	}
	return number
}

func (d *Detector) queueSample(s sample, body []byte, e *wire.Envelope) {
	size := 0
	add := func(tool string, at wire.Region) {
		if size += at.End - at.Start; size <= maxSample && len(s.parts) < maxSampleHashes && at.Start < at.End && at.End <= len(body) {
			tool = strings.ToValidUTF8(tool[:min(len(tool), order.MaxChangedName)], "?")
			s.parts = append(s.parts, samplePart{strings.Clone(tool), bytes.Clone(body[at.Start:at.End])})
		}
	}
	if !s.isExtra {
		e.VisitTools(add)
	}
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
			if d.addSample(s) {
				announce()
			}
		}
	}
}

// addSample reports whether the sample has completed a change.
func (d *Detector) addSample(s sample) bool {
	d.comparing.Lock()
	defer d.comparing.Unlock()
	b := d.baselines[s.Source]
	if b == nil {
		b = &baseline{items: map[uint64]*item{}, used: s.at}
		d.baselines[s.Source] = b
	}
	v := d.rememberLocked(&b.variants, s)
	var change *order.PromptChange
	if !s.isExtra {
		change = d.compareLocked(b, s, v)
	}
	d.trimVariantsLocked()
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

// compareLocked adds a sample to its baseline. It returns a change, or nil.
func (d *Detector) compareLocked(b *baseline, s sample, v *variant) *order.PromptChange {
	hashes := d.hasher.hashTools(s.parts)
	for _, line := range v.sorted {
		hashes[uint64(line)] = ""
	}
	d.hashes -= len(b.items)
	change := b.addSample(hashes, s.at)
	d.hashes += len(b.items)
	if b.isSettled() {
		b.variants.settled = v
	}
	return change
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
	for vs := &d.baselines[oldest].variants; len(vs.list) > 0; {
		d.forgetLocked(vs, vs.list[0])
	}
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

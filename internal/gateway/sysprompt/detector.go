package sysprompt

import (
	"bytes"
	"context"
	"hash/maphash"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"

	"andon/internal/domain/monitoring/promptwatch"
	"andon/internal/wire"
	"andon/order"
)

const (
	maxSample        = 1 << 20 // bytes of system prompts and tools; a request with more is not sampled
	samplesPerSecond = 256     // of all sources together
	bytesPerSecond   = 4 << 20 // likewise
	maxSources       = 4096
	extrasPerSecond  = 4 // further samples of one source, for prompts that are not known yet
)

// Source identifies the requests whose prompts are compared with each other.
type Source struct{ Model, Key, API string }

// sample has copies of the system texts and the tool definitions of one request.
type sample struct {
	Source
	parts   []samplePart
	prompt  order.PromptHash
	at      time.Time
	user    uint8
	isExtra bool // It has no tools, and is not reported, because it would overstate the share of new prompts.
}

type samplePart struct {
	tool string // empty for a system text
	json []byte
}

// Detector is a gateway's part in noticing changes of system prompts and tools. It samples one request a second from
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
	sources      map[Source]*variants
	log          sampleLog
	local        *promptwatch.Detector // nil once the control plane has asked for samples

	mu     sync.Mutex
	unsent []unsentChange
}

// NewDetector returns a Detector, or nil if keep is Off. Gateways with the same key give a change the same digest.
func NewDetector(keep string, key []byte) *Detector {
	if keep == Off {
		return nil
	}
	d := &Detector{seed: maphash.MakeSeed(), samples: make(chan sample, samplesPerSecond), hasher: newHasher(key), sources: map[Source]*variants{}}
	d.log.first = 1 + rand.Uint64N(1<<52)
	d.local = promptwatch.New()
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
	} else if d.budget.Load() > bytesPerSecond/2 { // The rest is reserved for the samples that are reported.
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
		if size += at.End - at.Start; size <= maxSample && len(s.parts) < order.MaxSampleTools && at.Start < at.End && at.End <= len(body) {
			tool = strings.ToValidUTF8(tool[:min(len(tool), order.MaxChangedName)], "?")
			s.parts = append(s.parts, samplePart{strings.Clone(tool), bytes.Clone(body[at.Start:at.End])})
		}
	}
	if !s.isExtra {
		e.VisitTools(add)
		s.user = d.whole.hashUser(e.Users)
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

// Run hashes the samples until ctx ends. It calls announce when Report has something new.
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
	vs := d.sources[s.Source]
	if vs == nil {
		vs = &variants{}
		d.sources[s.Source] = vs
	}
	vs.used = s.at
	v := d.rememberLocked(vs, s)
	d.trimVariantsLocked()
	if len(d.sources) > maxSources {
		d.evictSourceLocked()
	}
	if s.isExtra {
		return false
	}
	described := d.describeSampleLocked(s, v)
	d.log.add(described)
	return d.detectLocallyLocked(described)
}

// evictSourceLocked deletes the least recently used of a few random sources.
func (d *Detector) evictSourceLocked() {
	var oldest Source
	tried := 0
	for source, vs := range d.sources {
		if tried == 0 || vs.used.Before(d.sources[oldest].used) {
			oldest = source
		}
		tried++
		if tried == 16 {
			break
		}
	}
	for vs := d.sources[oldest]; len(vs.list) > 0; {
		d.forgetLocked(vs, vs.list[0])
	}
	delete(d.sources, oldest)
}

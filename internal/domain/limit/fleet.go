package limit

import (
	"slices"
	"time"
)

// The timing of a Fleet.
const (
	Pace     = 100 * time.Millisecond // the length of a round while something is counted
	pause    = time.Second            // the length of a round while no count changes
	hurry    = 10 * time.Millisecond  // the shortest round, if a call waits for the next one
	patience = 300 * time.Millisecond // how long a round waits for a gateway's message before it continues without it
	again    = 100 * time.Millisecond // after which a missing message is requested
	Silent   = 3 * time.Second        // after this time without messages, a gateway is left out
	lost     = time.Minute            // after this time, the concurrent calls of such a gateway are free again
	alone    = 250 * time.Millisecond // after its start, a gateway leaves half of each limit to others that may exist
	recovers = 10 * time.Second       // after its start, it accepts its earlier counts from others
)

// Count is a gateway's claim on a bucket: what it has counted, and what it may still count
// before it has to announce it.
type Count struct {
	Hash   Hash
	N      int64
	Window time.Duration // 0: concurrent calls
	Values []uint64      // distinct values that it has seen since its last message
	Seen   bool          // it has seen Values, but does not count them itself

	// Reserved is the part of N that might not be used. It travels with N, so that no gateway ever takes a
	// reservation for something that is used up.
	Reserved int64
}

// bootSuffix ends every Word.Boot. A gateway of release 0.7 counts in other ways for a peer that lacks it.
const bootSuffix = "+r+a+u"

type peer struct {
	name, boot string
	live       bool
	late       bool // the others do not wait for it until it sends a message of the current round
	hasToldAll bool // it has sent all its counts since it last started or was silent
	heard      int64
	round      uint64 // the last round that was received completely
	part       uint64 // the round of which parts have arrived
	parts      map[int]bool
	asked      int64
}

// turn is the state of the current round. Every call reads it.
type turn struct {
	serial  uint64 // increases each time a round opens
	round   uint64
	n, rank int // number of gateways that take part, and the position of this one
	open    bool
	source  source
}

// Fleet lets several gateways enforce limits together. Only one goroutine may use it. The time
// without messages from others only counts while this gateway runs: while its machine was
// paused, it could not receive any.
//
// A gateway's claim on a bucket is what it has counted plus what it may still count (rest). In
// each round it may raise its claim once, by its part of
//
//	free = limit - its own claim - the latest claims that it has received from the others
//
// Its part is free/N. The first free mod N gateways in the round's order get it rounded up,
// the others rounded down. Then the gateway closes the round: it announces its claims, and
// raises none before it has received the messages of all other gateways for the same round.
//
// Why the claims together never exceed the limit: let f be a gateway's claim without its raise
// in this round. Within the round, f can only fall. A claim that another gateway has received
// was sent in the round before, or in this round with the raise included; so it is at least f
// at any later time. Hence each gateway saw at most free' = limit - (sum of all f), each took
// at most its part of free', and the parts of free' add up to free'.
//
// This requires three conditions. If one is not met, the excess is bounded:
//   - All gateways know who takes part. One that starts takes nothing until it has the counts of
//     those that it knows of: see [Fleet.Expect]. While it knows of none, it takes at most half of
//     what its own counts leave. If only some gateways know of it, or one sent nothing for [Silent], they divide
//     differently in that round: the excess is at most what was left.
//   - All messages arrive. After 300 ms, a round continues without a missing gateway, and uses
//     its last claims. Groups of gateways that receive nothing from each other for a window
//     admit one limit each: in the worst case N limits. A gateway that was paused admits
//     nothing more until it has closed its round and received the others' messages; the excess
//     is what it took in that round and had not announced.
//   - All enforce the same limit. While an order that changes it is on its way, the larger limit
//     applies.
//
// At most 256 gateways, and 2^20 buckets of other gateways, take part. Beyond that, each
// gateway counts by itself.
//
// Tokens are settled when a call ends. What it used beyond its estimate can exceed the limit,
// as on a single gateway.
type Fleet struct {
	l          *Limiter
	name, boot string
	peers      map[string]*peer
	round      uint64
	closed     bool
	last       int64 // when it was last called
	lived      int64 // time without pauses of the machine; the times below are measured in it
	since      int64 // when the round was opened or closed
	asked      int64 // when missing messages were last requested
	caughtUp   int64 // no round opens before
	stale      bool  // what may still be taken is from before a pause of the machine
	serial     uint64
	spoken     uint64 // the round of the last message
	closings   uint64
	said       []Word    // the messages of this round, once it is closed
	before     []Word    // the messages of the round before
	resting    []*bucket // buckets with a rest after the last round
	told       []*bucket // buckets of which others hold a claim
	next       int       // index in told of the next one to check
	retell     bool      // another gateway knows nothing, and needs everything
	started    int64
	woken      int64 // when it last had a reason to send messages: see idle
	begun      bool
	expected   map[string]bool // gateways whose counts it lacks since its start
}

// NewFleet creates a gateway's part at monotonic time now. Until it knows better, it assumes
// one other gateway.
func NewFleet(l *Limiter, name, boot string, now int64) *Fleet {
	const began = int64(time.Second)
	f := &Fleet{l: l, name: name, boot: boot + bootSuffix, peers: map[string]*peer{}, expected: map[string]bool{},
		last: now, lived: began, started: began, woken: began, since: began}
	l.alive.Store(now)
	f.open()
	return f
}

// Hello returns the first message of a gateway.
func (f *Fleet) Hello() Word { return Word{Gateway: f.name, Boot: f.boot, Parts: 1} }

// open starts a round: every bucket can take its part once.
func (f *Fleet) open() {
	t := &turn{round: f.round, n: 1, open: true}
	for _, p := range f.peers {
		if p.live {
			t.n++
			if p.name < f.name {
				t.rank++
			}
		}
	}
	if t.n == 1 && f.lived-f.started < int64(alone) {
		t.n = 2
	}
	f.serial++
	t.serial = f.serial
	f.l.turn.Store(t)
}

// Tick advances the rounds as far as possible, and returns the messages to send. waiting
// reports that a call waits for the next round. Call it at least every [Pace], and every 10 ms
// while [Fleet.Busy].
func (f *Fleet) Tick(now int64, waiting bool) (words []Word) {
	words = f.live(now)
	idle := f.idle()
	lonely := f.dropSilent(idle)
	if f.lived-f.started >= int64(Silent) {
		f.expectNone()
	}
	if !f.begun && f.lived-f.started >= int64(alone) {
		f.begun = true
		f.open()
	}
	if lonely && f.begun && f.l.turn.Load().n > 1 {
		f.open()
	}
	if !f.closed && (!idle || f.ahead()) && f.due(lonely, waiting) {
		words = append(words, f.close(now)...)
	}
	if f.closed && f.lived-f.since >= int64(patience) {
		for _, p := range f.peers {
			p.late = p.late || p.live && p.round < f.round
		}
	}
	if f.closed && f.lived >= f.caughtUp && f.heardAll() {
		f.closed, f.since = false, f.lived
		f.round++
		f.open()
		return words
	}
	if f.closed && f.lived-f.since >= int64(again) && f.lived-f.asked >= int64(again) {
		f.asked = f.lived
		for _, p := range f.peers {
			if p.live && !p.late && p.round < f.round {
				words = append(words, f.ask(p))
			}
		}
	}
	return words
}

// due reports whether the open round has lasted long enough.
func (f *Fleet) due(lonely, waiting bool) bool {
	switch age := time.Duration(f.lived - f.since); {
	case age >= pause:
		return true
	case lonely:
		return false
	case age >= Pace && f.l.dirty.Load() != nil:
		return true
	default:
		return age >= hurry && (waiting || f.retell || f.ahead())
	}
}

// ask requests the messages that were not received from a gateway.
func (f *Fleet) ask(p *peer) Word {
	return Word{Gateway: f.name, Boot: f.boot, To: p.name, Ask: true, Round: p.round, Parts: 1}
}

// answer returns the messages after a round again. If they are no longer stored, the next
// message will contain everything.
func (f *Fleet) answer(after uint64) (words []Word) {
	for _, ws := range [][]Word{f.before, f.said} {
		if len(ws) == 0 || ws[0].Round <= after {
			continue
		}
		if len(words) == 0 && ws[0].Prev > after && !ws[0].All {
			f.retell = true
			continue
		}
		words = append(words, ws...)
	}
	return words
}

// Busy reports whether the fleet waits for other gateways, or they wait for it.
func (f *Fleet) Busy() bool { return f.closed || f.retell || f.ahead() || !f.begun }

// ahead reports whether another gateway has closed this round.
func (f *Fleet) ahead() bool {
	for _, p := range f.peers {
		if p.live && p.round >= f.round && p.round > 0 {
			return true
		}
	}
	return false
}

func (f *Fleet) heardAll() bool {
	for _, p := range f.peers {
		if p.live && !p.late && p.round < f.round {
			return false
		}
	}
	return true
}

// close ends the round: from now on, buckets can only use what they have, and their claims are
// announced. The turn is swapped before the dirty list is taken, and a bucket enters that list
// before it reads the turn: so none is missed.
func (f *Fleet) close(now int64) []Word {
	was := *f.l.turn.Load()
	was.open = false
	f.l.turn.Store(&was)
	f.closed, f.since, f.asked = true, f.lived, f.lived
	f.closings++
	f.round = max(f.round, 1)

	at := f.l.Now(now)
	var counts []Count
	resting := f.resting
	f.resting = nil
	say := func(b *bucket, listed bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if listed {
			b.dirty = false
		}
		if b.gone || b.said == f.closings {
			return
		}
		b.said = f.closings
		b.advanceLocked(at)
		if b.round == was.serial && !f.stale {
			b.rest = min(b.rest, b.used)
		} else {
			b.rest = 0
		}
		if b.rest > 0 {
			f.resting = append(f.resting, b)
		}
		n := max(0, b.sum+b.rest)
		counts = f.tellLocked(b, counts, n, false)
	}
	for b := f.l.dirty.Swap(nil); b != nil; {
		next := b.next
		say(b, true)
		b = next
	}
	for _, b := range resting {
		say(b, false)
	}
	for range min(len(f.told), 2048) { // counts that have left their window are announced, too
		f.next++
		if f.next >= len(f.told) {
			f.next = 0
		}
		b := f.told[f.next]
		say(b, false)
		b.mu.Lock()
		if b.listed = b.told > 0 && !b.gone; !b.listed {
			f.told[f.next] = f.told[len(f.told)-1]
			f.told = f.told[:len(f.told)-1]
		}
		b.mu.Unlock()
		if len(f.told) == 0 {
			break
		}
	}
	all := f.retell
	if f.retell = false; all {
		f.l.hashed.Range(func(_ Hash, b *bucket) bool {
			b.mu.Lock()
			counts = f.tellLocked(b, counts, max(0, b.sum+b.rest), true)
			b.mu.Unlock()
			return true
		})
	}
	f.before, f.said = f.said, f.words(counts, "", all)
	f.spoken = f.round
	return f.said
}

// tellLocked appends what has to be announced about a bucket.
func (f *Fleet) tellLocked(b *bucket, counts []Count, n int64, all bool) []Count {
	total := Count{Hash: b.hash, N: n, Window: b.spec.Window, Reserved: min(b.findUnusedLocked(), n)}
	c := total
	said := false
	values := func(vs []uint64, seen bool) {
		for part := range slices.Chunk(vs, wordValues) {
			c.Values, c.Seen = part, seen
			counts = append(counts, c)
			said = true
		}
	}
	if s := b.set; s != nil {
		var own, seen []uint64
		for _, v := range s.tell {
			if _, ok := s.own[v]; !ok {
				seen = append(seen, v)
			} else if !all {
				own = append(own, v)
			}
		}
		s.tell = nil
		if all {
			for v := range s.own {
				own = append(own, v)
			}
		}
		values(own, false)
		values(seen, true)
	}
	if !said && (n != b.told || total.Reserved != b.toldReserved || all && n > 0) {
		counts = append(counts, total)
	}
	b.toldReserved = total.Reserved
	if b.told = n; n > 0 && !b.listed {
		b.listed = true
		f.told = append(f.told, b)
	}
	return counts
}

// Take processes another gateway's message, and returns the messages to send. It ignores
// malformed ones.
func (f *Fleet) Take(w Word, now int64) (words []Word) {
	if w.Gateway == f.name && w.Boot == f.boot || !w.sound() {
		return nil
	}
	words = f.live(now)
	name := w.Gateway
	if name == f.name {
		name += "/" + w.Boot // another gateway with the same name
	}
	if w.To != "" {
		switch {
		case w.To != f.name:
		case w.Ask:
			return append(words, f.answer(w.Round)...)
		case f.lived-f.started < int64(recovers):
			f.recover(w.Counts, now)
		}
		return words
	}
	p := f.peers[name]
	if p == nil {
		if len(f.peers) >= maxPeers && !f.forgetOne() {
			return words
		}
		p = &peer{name: name}
		f.peers[name] = p
		f.Expect(name)
	}
	if w.Round > f.round+maxJump && f.lived-f.started > int64(recovers) {
		return words
	}
	if p.boot != w.Boot {
		if p.boot != "" {
			words = append(words, f.held(p, now)...) // it may have lost its latest counts
		}
		p.boot, p.round, p.part, p.parts = w.Boot, 0, 0, nil
		p.hasToldAll = false
		f.retell = true
	}
	if !p.live {
		p.live, f.retell = true, true
		p.hasToldAll = false
	}
	p.heard = f.lived
	if w.Round > p.round {
		if w.Prev > p.round && !w.All {
			if f.lived-p.asked >= int64(hurry) { // an earlier message was lost
				p.asked = f.lived
				words = append(words, f.ask(p))
			}
			return append(words, f.Tick(now, false)...)
		}
		f.takePart(p, &w, now)
	}
	if p.round > f.round {
		f.round = p.round
		words = append(words, f.close(now)...)
	}
	return append(words, f.Tick(now, false)...)
}

// takePart stores the claims in one message of a round that p has closed.
func (f *Fleet) takePart(p *peer, w *Word, now int64) {
	if w.Round != p.part {
		p.part, p.parts = w.Round, map[int]bool{}
	}
	if !p.parts[w.Part] {
		p.parts[w.Part] = true
		for i := range w.Counts {
			f.hear(p, &w.Counts[i], now)
		}
	}
	if len(p.parts) >= w.Parts {
		p.round, p.parts = w.Round, nil
		p.late = p.late && p.round < f.round
		if w.All {
			p.hasToldAll = true
			f.arrived(p.name)
		}
	}
}

package limit

import (
	"math"
	"slices"
	"time"

	"andon/internal/domain/counts"
)

// claim is what another gateway has counted in a bucket, plus what it may still count before
// it has to announce it.
type claim struct {
	of       *peer
	n        int64
	window   time.Duration
	until    int64
	reserved int64         // the part of n that might not be used: see Count.Reserved
	parts    []counts.Part // if the control plane has saved it: when each part of n expires, earliest first
	reported int64         // at the aggregator: when its gateway last reported it
	recalled bool          // an earlier process of this gateway has heard it: see Limiter.Recall
}

// touchLocked puts the bucket on the list of those that the next round may have to announce.
func (l *Limiter) touchLocked(b *bucket) {
	if b.dirty || l.turn.Load() == nil {
		return
	}
	b.dirty = true
	for {
		b.next = l.dirty.Load()
		if l.dirty.CompareAndSwap(b.next, b) {
			return
		}
	}
}

// openLocked adds this gateway's part of the remaining limit to rest, once in each round.
func (b *bucket) openLocked(t *turn, left int64) {
	if !t.open || b.round == t.serial {
		return
	}
	b.round, b.used = t.serial, 0
	if free := left - b.rest; free > 0 {
		place := (uint64(t.rank) + t.round + uint64(b.hash[0])) % uint64(t.n)
		b.rest += (free + int64(t.n) - 1 - int64(place)) / int64(t.n)
	}
}

// othersLocked returns the sum of the other gateways' claims.
func (b *bucket) othersLocked(now int64) (n int64) {
	for i := 0; i < len(b.others); i++ {
		if b.others[i].until <= now {
			b.others = slices.Delete(b.others, i, i+1)
			i--
			continue
		}
		b.others[i].expireParts(now)
		n += b.others[i].n
	}
	return n
}

// untilLocked returns when other gateways' claims of at least need will certainly have
// expired; 0 if that is unknown.
func (b *bucket) untilLocked(need int64) int64 {
	var parts []counts.Part
	for _, c := range b.others {
		if parts = append(parts, c.parts...); c.parts == nil {
			parts = append(parts, counts.Part{N: c.n, Until: c.until})
		}
	}
	slices.SortFunc(parts, compareParts)
	for _, p := range parts {
		if need -= p.N; need <= 0 && p.Until < math.MaxInt64 {
			return p.Until
		}
	}
	return 0
}

// hear stores another gateway's claim on a bucket.
func (f *Fleet) hear(p *peer, c *Count, now int64) {
	if c.N < 0 || c.N > maxCount || c.Window < 0 || c.Window > maxWindow || len(c.Values) > wordValues {
		return
	}
	if _, ok := f.l.hashed.Load(c.Hash); !ok {
		if c.N == 0 || f.l.hashed.Size() >= maxBuckets {
			return
		}
	}
	b := f.l.at(c.Hash)
	b.mu.Lock()
	for b.gone { // it was deleted at this moment
		b.mu.Unlock()
		b = f.l.at(c.Hash)
		b.mu.Lock()
	}
	defer b.mu.Unlock()
	now = f.l.Now(now)
	until := int64(math.MaxInt64)
	if c.Window > 0 {
		until = now + int64(c.Window) + int64(c.Window)/(steps-1) + 1
	}
	i := slices.IndexFunc(b.others, func(o claim) bool { return o.of != nil && o.of.name == p.name })
	heard := claim{of: p, n: c.N, window: c.Window, until: until, reserved: min(max(c.Reserved, 0), c.N)}
	switch {
	case i < 0 && c.N > 0:
		b.others = append(b.others, heard)
	case i >= 0 && c.N == 0:
		b.others = slices.Delete(b.others, i, i+1)
	case i >= 0:
		b.others[i] = heard
	}
	f.l.noteHeard(c.Window)
	b.advanceLocked(now)
	for _, v := range c.Values {
		b.heardLocked(v, !c.Seen, p.name < f.name, now, until)
	}
	if len(c.Values) > 0 {
		f.l.touchLocked(b)
		f.l.unsaved.Store(true)
	}
}

// held returns what this gateway knows about p's counts from before p restarted.
func (f *Fleet) held(p *peer, now int64) []Word {
	now = f.l.Now(now)
	var counts []Count
	f.l.hashed.Range(func(h Hash, b *bucket) bool {
		b.mu.Lock()
		for _, c := range b.others {
			if c.of == p && c.window > 0 && c.until > now {
				counts = append(counts, Count{Hash: h, N: c.n, Window: c.window})
			}
		}
		b.mu.Unlock()
		return true
	})
	if len(counts) == 0 {
		return nil
	}
	return f.words(counts, p.name, false)
}

// recover restores counts that other gateways have received from this one before it restarted,
// where they exceed its own.
func (f *Fleet) recover(counts []Count, now int64) {
	at := f.l.Now(now)
	for _, c := range counts {
		if c.N <= 0 || c.N > maxCount || c.Window < time.Second || c.Window > maxWindow || f.l.hashed.Size() >= maxBuckets {
			continue
		}
		b := f.l.at(c.Hash)
		b.mu.Lock()
		if b.spec.Window == 0 && b.sum == 0 {
			b.fitLocked(Spec{Limit: b.spec.Limit, Window: c.Window}, at)
		}
		if b.advanceLocked(at); b.spec.Window > 0 && !b.gone && c.N > b.sum+b.rest {
			b.inherited += c.N - b.sum - b.rest
			b.countLocked(c.N - b.sum - b.rest)
			f.l.touchLocked(b)
			f.l.change()
		}
		b.mu.Unlock()
	}
}

// forget frees the concurrent calls of a gateway that is lost. What it has counted in windows
// stays until the windows end.
func (f *Fleet) forget(p *peer) {
	p.heard = 0
	f.l.hashed.Range(func(_ Hash, b *bucket) bool {
		b.mu.Lock()
		b.others = slices.DeleteFunc(b.others, func(c claim) bool { return c.of == p && c.window == 0 })
		b.mu.Unlock()
		return true
	})
}

// forgetOne deletes one lost gateway, so that another one can be added. It reports whether
// there was one.
func (f *Fleet) forgetOne() bool {
	for name, p := range f.peers {
		if !p.live && p.heard == 0 {
			delete(f.peers, name)
			return true
		}
	}
	return false
}

// findUnusedLocked returns the part of this gateway's claim that might not be used: the reservations of running
// requests, and the quota that no request has taken.
func (b *bucket) findUnusedLocked() int64 { return max(0, min(b.reserved, b.sum)+b.rest) }

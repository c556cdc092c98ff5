package limit

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/domain/counts"
)

// savedBoot stands for the process in a claim that comes from the control plane.
const savedBoot = "saved"

// savedBucket is what the control plane has about one bucket.
type savedBucket struct {
	window time.Duration
	claims map[string]claim // by gateway; without the distinct values
	values map[uint64]int64 // when each expires
}

// savedCounts is a reply of the control plane, without the gateways that are heard directly.
type savedCounts struct {
	buckets  map[Hash]savedBucket
	complete map[string]bool // gateways that have counted nothing but what is in buckets
}

// replaces reports whether the saved counts take the place of a gateway's claim on a bucket.
func (s *savedCounts) replaces(h Hash, name string) bool {
	_, saved := s.buckets[h].claims[name]
	return saved || s.complete[name]
}

// keepReserved carries the reserved part of a gateway's claim over to the saved claim that replaces it. The control
// plane does not know that part, and a gateway that was only silent for a moment may still give it back.
func (s *savedCounts) keepReserved(h Hash, name string, replaced claim) {
	c, isSaved := s.buckets[h].claims[name]
	if !isSaved || s.complete[name] || replaced.reserved == 0 {
		return
	}
	c.reserved = min(replaced.reserved, c.n)
	c.reported = replaced.reported
	s.buckets[h].claims[name] = c
}

// readSaved converts a reply to times that count from now.
func readSaved(reply *counts.Reply, skip map[string]bool, now int64) *savedCounts {
	s := &savedCounts{buckets: map[Hash]savedBucket{}, complete: map[string]bool{}}
	for _, name := range reply.Merged {
		s.complete[name] = !skip[name]
	}
	for _, h := range reply.Holders {
		if skip[h.Name] {
			continue
		}
		s.complete[h.Name] = h.Final || h.Name == counts.Departed
		owner := &peer{name: h.Name, boot: savedBoot}
		for _, r := range h.Records {
			bucket, known := s.buckets[r.Bucket]
			if !known {
				bucket = savedBucket{window: r.Window, claims: map[string]claim{}}
			}
			c := claim{of: owner, window: r.Window}
			for _, p := range r.Parts {
				c.addPart(p.N, findExpiry(p.Until, r.Window, now))
			}
			bucket.claims[h.Name] = c
			if len(r.Values) > 0 {
				bucket.values = make(map[uint64]int64, len(r.Values))
			}
			for _, v := range r.Values {
				bucket.values[v.Hash] = findExpiry(v.Until, r.Window, now)
			}
			s.buckets[r.Bucket] = bucket
		}
	}
	return s
}

// findExpiry returns the time that is so many milliseconds after now, but at most two windows.
func findExpiry(milliseconds int64, window time.Duration, now int64) int64 {
	return now + min(milliseconds, 2*window.Milliseconds())*millisecond
}

// Adopt takes the saved counts of other gateways from the control plane's reply.
//
// A bucket has one claim for each gateway's name. The saved claim replaces the last one that a silent gateway has
// announced, and is replaced in turn when that gateway speaks again. Unlike an announced claim, it expires in steps.
// In a large fleet, only the aggregator needs saved claims.
func (n *Node) Adopt(reply *counts.Reply, now int64) {
	live := n.listLive(now)
	live[n.self.Name] = true
	switch {
	case n.fleet != nil:
		at := n.l.Now(now)
		saved := readSaved(reply, live, at)
		for h := range saved.buckets {
			if n.l.hashed.Size() < maxBuckets {
				n.l.at(h)
			}
		}
		// A gateway that has just come back may still be loading its own counts, so its saved claims stay until the next time.
		// One that was only frozen does not repeat its counts, so its saved claims stay until it changes them.
		isObsolete := func(c claim) bool {
			return c.of.boot == savedBoot && live[c.of.name] && n.wasLive[c.of.name] && n.fleet.hasHeardAllOf(c.of.name)
		}
		n.l.eachBucket(func(b *bucket) {
			b.trimRecalledLocked()
			for _, c := range b.others {
				if c.of != nil && n.fleet.mayReturn(c.of.name) {
					saved.keepReserved(b.hash, c.of.name, c)
				}
			}
			b.others = slices.DeleteFunc(b.others, func(c claim) bool {
				return c.of != nil && (isObsolete(c) || c.window >= counts.MinWindow && saved.replaces(b.hash, c.of.name))
			})
			b.adoptLocked(saved.buckets[b.hash], at)
		})
		n.l.heardChanged.Store(true)
	case n.aggregator != nil:
		n.pool.adopt(readSaved(reply, live, now), now)
		n.aggregator.sendCopies(cut(&n.pool.changes, len(n.pool.changes)))
	}
	n.wasLive = live
}

// adoptLocked adds saved claims to a bucket. The distinct values become part of the claim of departed gateways.
func (b *bucket) adoptLocked(saved savedBucket, now int64) {
	if len(saved.values) > 0 {
		if b.set == nil {
			b.set = &set{own: map[uint64]mark{}, known: map[uint64]int64{}}
		}
		b.advanceLocked(now)
		b.set.departed = map[uint64]int64{}
		departed := saved.claims[counts.Departed]
		amounts := map[int64]int64{}
		for v, until := range saved.values {
			if m, own := b.set.own[v]; own && b.step-m.step < steps {
				continue
			}
			delete(b.set.known, v)
			b.set.departed[v] = until
			amounts[until]++
		}
		for until, n := range amounts {
			departed.addPart(n, until)
		}
		saved.claims[counts.Departed] = departed
	}
	for _, c := range saved.claims {
		if c.n > 0 {
			slices.SortFunc(c.parts, compareParts)
			b.others = append(b.others, c)
		}
	}
}

// releaseDepartedLocked takes a value out of the claim of departed gateways, and reports whether it was in there.
func (b *bucket) releaseDepartedLocked(v uint64, now int64) bool {
	until, found := b.set.departed[v]
	if !found {
		return false
	}
	delete(b.set.departed, v)
	for i := range b.others {
		c := &b.others[i]
		if c.of == nil || c.of.name != counts.Departed || until <= now {
			continue
		}
		if at := slices.IndexFunc(c.parts, func(p counts.Part) bool { return p.Until == until && p.N > 0 }); at >= 0 {
			c.parts[at].N--
			c.n--
			return true
		}
	}
	return false
}

// adopt is [Node.Adopt] for the aggregator.
func (p *pool) adopt(saved *savedCounts, now int64) {
	for h, bucket := range saved.buckets {
		p.find(h).window = bucket.window
	}
	for h, t := range p.totals {
		for of, c := range t.claims {
			if t.window >= counts.MinWindow && saved.replaces(h, of.Name) {
				if now-c.reported <= int64(lost) {
					saved.keepReserved(h, of.Name, c)
				}
				p.dropClaim(t, h, of)
			}
		}
		for name, c := range saved.buckets[h].claims {
			if c.n > 0 {
				of := Process{name, savedBoot}
				p.setClaim(t, of, c)
				p.changes = append(p.changes, entry{Hash: h, Of: of, N: c.n, Window: c.until - now})
			}
		}
		for v, until := range saved.buckets[h].values {
			if until > t.values[v]+int64(time.Second) {
				p.setValue(t, v, until)
				p.changes = append(p.changes, entry{Hash: h, Values: []uint64{v}, Window: until - now})
			}
		}
	}
}

// Inherit raises the gateway's own counts to those that its earlier processes have saved. Call it once, before
// the first call of [Limiter.TakeUnsaved]. What the gateway has already restored in another way counts once.
func (l *Limiter) Inherit(records counts.Records, now int64) {
	for _, r := range records {
		b := l.at(r.Bucket)
		b.mu.Lock()
		if b.spec.Window == 0 && b.sum == 0 {
			b.fitLocked(Spec{Limit: b.spec.Limit, Window: r.Window}, now)
		}
		if b.spec.Window > 0 && !b.gone {
			b.advanceLocked(now)
			b.inheritLocked(r, now)
			l.touchLocked(b)
			l.change()
		}
		b.mu.Unlock()
	}
}

func (b *bucket) inheritLocked(r counts.Record, now int64) {
	// countUntil counts n in the step that leaves the window at about the given time, and returns that step.
	countUntil := func(n, milliseconds int64) int64 {
		step := (findExpiry(milliseconds, r.Window, now)+b.width()-1)/b.width() - steps
		step = min(max(step, b.step-steps+1, 0), b.step)
		b.countLocked(n)
		b.ring[b.step%steps] -= n
		b.ring[step%steps] += n
		return step
	}
	missing := r.Total() - int64(len(r.Values)) - b.inherited
	for _, p := range slices.Backward(r.Parts) { // A restored file lacks the latest counts.
		if n := min(p.N, missing); n > 0 {
			countUntil(n, p.Until)
			missing -= n
			b.inherited += n
		}
	}
	for _, v := range r.Values {
		if b.set == nil {
			b.set = &set{own: map[uint64]mark{}, known: map[uint64]int64{}}
		}
		if _, own := b.set.own[v.Hash]; !own {
			b.releaseDepartedLocked(v.Hash, now)
			b.set.own[v.Hash] = mark{step: countUntil(1, v.Until), again: true}
			b.set.tell = append(b.set.tell, v.Hash)
		}
	}
}

func compareParts(a, b counts.Part) int { return cmp.Compare(a.Until, b.Until) }

func (c *claim) addPart(n, until int64) {
	n = min(n, maxAmount-c.n)
	c.parts = append(c.parts, counts.Part{N: n, Until: until})
	c.n += n
	c.until = max(c.until, until)
}

// expireParts removes the parts of a saved claim that have left their window, and reports whether there were any.
func (c *claim) expireParts(now int64) (expired bool) {
	for len(c.parts) > 0 && c.parts[0].Until <= now {
		c.n -= c.parts[0].N
		c.parts = c.parts[1:]
		expired = true
	}
	return expired
}

// delay makes a claim expire later.
func (c *claim) delay(by int64) {
	c.until += by
	for i := range c.parts {
		c.parts[i].Until += by
	}
}

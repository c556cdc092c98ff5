package limit

import (
	"maps"
	"slices"
)

// member reports a gateway's counts to the aggregator, and asks it for quota. It sends one report at
// a time, and repeats that until it is answered. See [Node].
type member struct {
	*Node
	queue   []*bucket // buckets that may have something to report
	claimed []*bucket // buckets of which the aggregator holds a claim, to be checked in turn
	resting []*bucket // buckets with unused quota

	pending  *Message // the report that is not answered yet
	seq      uint64
	sentAt   int64
	repeatAt int64
	checkAt  int64 // when to look for counts that have expired
	failedAt int64 // since when the aggregator grants nothing; 0: it does
	urgent   bool  // a request waits
	called   bool  // a report is due even if it is empty
}

// joinAggregator ends a gateway's part in a Fleet. It keeps the claims of the others in the node's
// pool, because it may become the aggregator, and some of them may no longer run.
func joinAggregator(n *Node, now int64) *member {
	m, at := &member{Node: n, seq: uint64(n.fleets) << 40}, n.l.Now(now)
	m.setSource(fromAggregator)
	n.l.eachBucket(func(b *bucket) {
		b.listed, b.quota = false, quota{}
		for i := range b.others {
			if c := &b.others[i]; c.of != nil {
				c.until = min(c.until, at+lifetime(int64(c.window)))
				n.pool.find(b.hash).window = c.window
				n.pool.setClaim(n.pool.find(b.hash), processOf(c.of.name, c.of.boot), claim{n: min(c.n, maxAmount), until: c.until - at + now})
			}
		}
		if b.set != nil {
			for v, until := range b.set.known {
				n.pool.setValue(n.pool.find(b.hash), v, until-at+now)
			}
			for v, until := range b.set.departed {
				n.pool.setValue(n.pool.find(b.hash), v, until-at+now)
			}
			clear(b.set.known)
			b.set.departed = nil
		}
	})
	return m
}

// eachBucket calls visit for every bucket, with the bucket's lock held.
func (l *Limiter) eachBucket(visit func(*bucket)) {
	l.hashed.Range(func(_ Hash, b *bucket) bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		visit(b)
		return true
	})
}

func (m *member) setSource(s source) {
	if t := m.l.turn.Load(); t.source != s {
		m.l.turn.Store(&turn{source: s, serial: t.serial + 1, n: max(1, m.beacon.Size)})
	}
}

// reportAll starts again with an aggregator that may know nothing about this gateway.
func (m *member) reportAll(now int64) {
	if m.pending != nil {
		m.notes = append(m.pending.Notes, m.notes...)
	}
	m.pending, m.called, m.sentAt = nil, true, now-int64(hurry)
	m.l.eachBucket(func(b *bucket) {
		if b.rest, b.unknown = 0, true; b.set != nil {
			b.set.tidy(b)
			b.set.tell = slices.Collect(maps.Keys(b.set.own))
		}
		m.enqueue(b)
	})
}

func (m *member) enqueue(buckets ...*bucket) {
	for _, b := range buckets {
		if !b.queued {
			b.queued = true
			m.queue = append(m.queue, b)
		}
	}
}

// ration makes requests stop waiting for the aggregator.
func (m *member) ration(now int64) {
	if m.failedAt == 0 {
		m.failedAt = now
		m.setSource(fromRation)
	}
}

func (m *member) tick(now int64, waiting bool) {
	m.urgent = (m.urgent || waiting) && m.failedAt == 0
	if m.failedAt != 0 && now-m.failedAt > rationFor {
		m.setSource(fromOwnCount)
	}
	if m.pending != nil {
		if now-m.sentAt >= int64(patience) {
			m.ration(now)
		}
		if now >= m.repeatAt {
			m.repeatAt = now + min(now-m.sentAt, beaconEvery)
			m.send(*m.pending)
		}
		return
	}
	if now >= m.checkAt {
		m.checkAt = now + int64(Pace)
		m.enqueue(cut(&m.resting, len(m.resting))...)
		for _, b := range cut(&m.claimed, 2048) {
			b.listed = false
			m.enqueue(b)
		}
	} else if len(m.queue) == 0 && (now-m.sentAt < int64(hurry) || !m.urgent && !m.called && len(m.notes) == 0) {
		return
	}
	entries := m.collectEntries(m.l.Now(now))
	if len(entries)+len(m.notes) > 0 || m.called {
		m.seq++
		m.pending = &Message{Kind: kindReport, To: m.beacon.From, Seq: m.seq, Entries: entries, Notes: cut(&m.notes, messageNotes)}
		m.sentAt, m.repeatAt = now, now+int64(again)
		m.send(*m.pending)
	}
	m.urgent, m.called = false, false
}

// collectEntries returns as many changes as fit into one report.
func (m *member) collectEntries(at int64) (entries []entry) {
	for b := m.l.dirty.Swap(nil); b != nil; {
		b.mu.Lock()
		next := b.next
		b.dirty = false
		b.mu.Unlock()
		m.enqueue(b)
		b = next
	}
	for values := 0; len(m.queue) > 0 && len(entries) < wordCounts && values < wordValues; {
		b := cut(&m.queue, 1)[0]
		b.mu.Lock()
		if b.queued = false; !b.gone {
			if e, ok := b.reportLocked(at); ok {
				entries = append(entries, e)
				values += len(e.Values) + len(e.Asked)
			}
			m.watchLocked(b)
		}
		b.mu.Unlock()
	}
	return entries
}

// watchLocked makes sure that a bucket is looked at again if it can change without a request.
func (m *member) watchLocked(b *bucket) {
	if b.rest > 0 {
		m.resting = append(m.resting, b)
	}
	if b.told > 0 && !b.listed {
		b.listed = true
		m.claimed = append(m.claimed, b)
	}
	if b.set != nil && len(b.set.tell) > 0 {
		m.enqueue(b)
	}
}

func (m *member) takeGrant(grant Message, now int64) {
	if m.pending == nil || grant.Seq != m.pending.Seq {
		return
	}
	if m.pending = nil; !grant.Ready {
		m.ration(now)
		return
	}
	for _, e := range grant.Entries {
		if b, ok := m.l.hashed.Load(e.Hash); ok {
			b.mu.Lock()
			b.takeGrantLocked(e, m.l.Now(now))
			m.l.noteHeard(b.spec.Window)
			m.watchLocked(b)
			b.mu.Unlock()
		}
	}
	m.failedAt, m.urgent = 0, false // the waiting requests use the grant first
	m.setSource(fromAggregator)
}

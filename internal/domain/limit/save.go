package limit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/counts"
)

const millisecond = int64(time.Millisecond)

// toMillisecondsLeft returns the time from now until a later time, rounded up.
func toMillisecondsLeft(until, now int64) int64 { return (until - now + millisecond - 1) / millisecond }

// TakeUnsaved returns the gateway's own counts in the buckets that have changed since the last call, or in all
// buckets. It locks every bucket for a moment.
func (l *Limiter) TakeUnsaved(now int64, all bool) (records counts.Records) {
	if !l.unsaved.Swap(false) && !all {
		return nil
	}
	l.eachBucket(func(b *bucket) {
		if b.spec.Window < counts.MinWindow || !b.unsaved && !(all && b.ring != nil) {
			return
		}
		b.unsaved = false
		b.advanceLocked(now)
		records = append(records, b.describeLocked(now))
	})
	return records
}

// describeLocked returns what the bucket counts itself. Distinct values that are too many to list become amounts.
func (b *bucket) describeLocked(now int64) counts.Record {
	r := counts.Record{Bucket: b.hash, Rule: b.key.Rule, Window: b.spec.Window}
	findEnd := func(step int64) int64 { return toMillisecondsLeft((step+steps)*b.width(), now) }
	if b.set != nil && b.sum <= counts.MaxValues {
		for v, m := range b.set.own {
			if b.step-m.step < steps {
				r.Values = append(r.Values, counts.Value{Hash: v, Until: findEnd(m.step)})
			}
		}
		return r
	}
	for step := max(0, b.step-steps+1); step <= b.step && b.ring != nil; step++ {
		if n := b.ring[step%steps]; n > 0 {
			r.Parts = append(r.Parts, counts.Part{N: n, Until: findEnd(step)})
		}
	}
	return r
}

// Roster changes when a node's role or the size of its fleet does. The node may then need other saved counts.
type Roster struct {
	Fleets, Peers int
	Aggregates    bool
}

// Roster returns the current roster. It is zero for a gateway that gets its quota from another one.
func (n *Node) Roster() Roster {
	if n.fleet == nil && n.aggregator == nil {
		return Roster{}
	}
	return Roster{Fleets: n.fleets, Peers: n.Peers(), Aggregates: n.aggregator != nil}
}

// listLive returns the names of the other gateways whose own word counts.
func (n *Node) listLive(now int64) map[string]bool {
	live := map[string]bool{}
	if n.fleet != nil {
		for name, p := range n.fleet.peers {
			if p.live && p.round > 0 {
				live[name] = true
			}
		}
	}
	if a := n.aggregator; a != nil {
		for name, at := range a.heardAt {
			if now-at > int64(Silent) {
				delete(a.heardAt, name)
			} else if name != n.self.Name {
				live[name] = true
			}
		}
	}
	return live
}

// ListPeers returns the names of the gateways that this one hears, and the last claims of those that are silent.
// The control plane has to get these claims before [Node.Adopt] replaces them.
func (n *Node) ListPeers(now int64) (live []string, silent []counts.Holder) {
	isLive := n.listLive(now)
	heard := map[string]counts.Records{}
	isWanted := func(name string) bool {
		return !isLive[name] && name != n.self.Name && !strings.Contains(name, "/")
	}
	addClaim := func(of Process, h Hash, c claim, window time.Duration, now int64) {
		if of.Boot != savedBoot && isWanted(of.Name) && window >= counts.MinWindow && c.until > now {
			part := counts.Part{N: c.n, Until: toMillisecondsLeft(c.until, now)}
			heard[of.Name] = append(heard[of.Name], counts.Record{Bucket: h, Window: window, Parts: []counts.Part{part}})
		}
	}
	switch {
	case n.fleet != nil:
		for name, p := range n.fleet.peers {
			if isWanted(name) && p.heard != 0 && p.round > 0 {
				heard[name] = nil // That it has counted nothing is worth telling, too.
			}
		}
		n.l.eachBucket(func(b *bucket) {
			for _, c := range b.others {
				if c.of != nil {
					addClaim(Process{c.of.name, c.of.boot}, b.hash, c, c.window, n.l.Now(now))
				}
			}
		})
	case n.aggregator != nil:
		for h, t := range n.pool.totals {
			for of, c := range t.claims {
				addClaim(of, h, c, t.window, now)
			}
		}
	}
	for name := range isLive {
		live = append(live, name)
	}
	for name, records := range heard {
		silent = append(silent, counts.Holder{Name: name, Records: records})
	}
	slices.SortFunc(silent, func(a, b counts.Holder) int { return cmp.Compare(a.Name, b.Name) })
	return live, silent
}

// Finish returns the last messages of a gateway that has stopped serving. They give back what it has not used.
func (n *Node) Finish(now int64) (out Output) {
	if f := n.fleet; f != nil && f.Peers() > 0 && n.l.Len() > 0 {
		if f.closed {
			f.round++
		}
		f.stale = true
		n.out.Words = append(n.out.Words, f.close(now)...)
		f.stale = false
	}
	if m := n.member; m != nil {
		n.l.eachBucket(func(b *bucket) {
			b.rest, b.used, b.need = 0, 0, 0
			m.enqueue(b)
		})
		for len(m.queue) > 0 {
			m.seq++
			m.send(Message{Kind: kindReport, To: m.beacon.From, Seq: m.seq, Entries: m.collectEntries(n.l.Now(now))})
		}
	}
	out, n.out = n.out, Output{}
	return out
}

package limit

import "time"

// pool holds the claims of all gateways, at the aggregator and at its deputy.
type pool struct {
	totals  map[Hash]*total
	size    int     // claims and distinct values
	changes []entry // that the deputy has yet to get
	sweepAt int64
}

// total is one bucket of a pool. It has either claims or distinct values.
type total struct {
	n, reserved int64
	window      time.Duration // 0 also if only copies have told of the bucket
	claims      map[Process]claim
	values      map[uint64]int64 // when each expires
	expireAt    int64            // when to look for expired claims and values again
}

func newPool() *pool { return &pool{totals: map[Hash]*total{}} }

func (p *pool) find(h Hash) *total {
	t := p.totals[h]
	if t == nil {
		if t = (&total{claims: map[Process]claim{}}); len(p.totals) < maxClaims {
			p.totals[h] = t
		}
	}
	return t
}

// setClaim replaces a gateway's claim. A pool that is full stores no new ones.
func (p *pool) setClaim(t *total, of Process, c claim) {
	old, had := t.claims[of]
	if had {
		delete(t.claims, of)
		t.n, t.reserved, p.size = t.n-old.n, t.reserved-old.reserved, p.size-1
	}
	if c.n > 0 && p.size < maxClaims {
		t.claims[of] = c
		t.n, t.reserved, p.size = t.n+c.n, t.reserved+c.reserved, p.size+1
	}
}

// dropClaim removes a gateway's claim, here and at the deputy.
func (p *pool) dropClaim(t *total, h Hash, of Process) {
	if _, had := t.claims[of]; had {
		p.setClaim(t, of, claim{})
		p.changes = append(p.changes, entry{Hash: h, Of: of})
	}
}

func (p *pool) setValue(t *total, v uint64, until int64) {
	if t.values == nil {
		t.values = map[uint64]int64{}
	}
	if _, had := t.values[v]; !had {
		if p.size >= maxClaims {
			return
		}
		p.size++
	}
	t.values[v] = max(t.values[v], until)
}

// lifetime returns how long a claim counts if its gateway does not report again.
func lifetime(window int64) int64 {
	if window == 0 {
		return int64(lost)
	}
	return window + 2*window/(steps-1) + quotaLasts
}

// grant stores what a gateway reports about a bucket, and grants what it needs as far as the limit allows.
func (p *pool) grant(to Process, e entry, now int64) entry {
	t, lasts := p.find(e.Hash), lifetime(e.Window)
	if now >= t.expireAt {
		t.expireAt = now + max(int64(Pace), e.Window/steps)
		p.expire(t, now)
	}
	if t.values != nil || len(e.Values)+len(e.Asked) > 0 {
		return p.admitValues(t, e, now)
	}
	t.window = time.Duration(e.Window)
	p.dropClaim(t, e.Hash, Process{to.Name, savedBoot}) // The gateway speaks for itself again.
	old, had := t.claims[to]
	if e.Restored && !had {
		p.inherit(t, to, e, now)
	}
	others := min(max(0, t.n-old.n), maxAmount)
	free := max(0, e.Limit-others-e.N)
	granted := min(e.Need, free)
	extra := min(e.Extra, (free-granted)/int64(2*len(t.claims)+2))
	granted += extra
	answer := entry{Hash: e.Hash, N: others, Reserved: min(max(0, t.reserved-old.reserved), others), Need: granted}
	if n := e.N + granted; n > 0 || had {
		p.setClaim(t, to, claim{n: n, reserved: e.Reserved + granted, until: now + lasts, reported: now})
		p.changes = append(p.changes, entry{Hash: e.Hash, Of: to, N: n, Window: lasts})
	}
	return answer
}

// inherit deducts the counts that a gateway has restored from disk from the claims of its earlier
// processes, so that they count once.
func (p *pool) inherit(t *total, heir Process, e entry, now int64) {
	for of, c := range t.claims {
		if of.Name == heir.Name {
			moved := min(c.n, e.N)
			c.n, c.reserved, e.N = c.n-moved, 0, e.N-moved
			p.setClaim(t, of, c)
			p.changes = append(p.changes, entry{Hash: e.Hash, Of: of, N: c.n, Window: max(0, c.until-now)})
		}
	}
}

// admitValues is grant for a bucket of distinct values.
func (p *pool) admitValues(t *total, e entry, now int64) entry {
	answer, lasts := entry{Hash: e.Hash}, lifetime(e.Window)
	count := func(v uint64) {
		p.setValue(t, v, now+lasts)
		p.changes = append(p.changes, entry{Hash: e.Hash, Values: []uint64{v}, Window: lasts})
	}
	for _, v := range e.Values {
		count(v)
	}
	for _, v := range e.Asked {
		if _, counted := t.values[v]; counted || int64(len(t.values)) < e.Limit {
			count(v)
			answer.Values = append(answer.Values, v)
		} else {
			answer.Asked = append(answer.Asked, v)
		}
	}
	answer.N = max(0, int64(len(t.values)-len(answer.Values))-e.N)
	return answer
}

func (p *pool) expire(t *total, now int64) {
	for of, c := range t.claims {
		if c.until <= now {
			p.setClaim(t, of, claim{})
		} else if c.expireParts(now) {
			p.setClaim(t, of, c)
		}
	}
	for v, until := range t.values {
		if until <= now {
			delete(t.values, v)
			p.size--
		}
	}
}

// sweep deletes empty buckets, at most once a minute.
func (p *pool) sweep(now int64) {
	if now < p.sweepAt {
		return
	}
	p.sweepAt = now + int64(lost)
	for h, t := range p.totals {
		if p.expire(t, now); len(t.claims)+len(t.values) == 0 {
			delete(p.totals, h)
		}
	}
}

// copyAll returns everything in the pool, for takeCopy.
func (p *pool) copyAll(now int64) (entries []entry) {
	for h, t := range p.totals {
		p.expire(t, now)
		for of, c := range t.claims {
			entries = append(entries, entry{Hash: h, Of: of, N: c.n, Window: c.until - now})
		}
		for v, until := range t.values {
			entries = append(entries, entry{Hash: h, Values: []uint64{v}, Window: until - now})
		}
	}
	return entries
}

func (p *pool) takeCopy(entries []entry, now int64) {
	for _, e := range entries {
		t := p.find(e.Hash)
		p.setClaim(t, e.Of, claim{n: e.N, until: now + e.Window})
		for _, v := range e.Values {
			p.setValue(t, v, now+e.Window)
		}
	}
}

package limit

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"
)

// A gateway stores the claims that it has heard from other gateways. If it restarts while it can reach neither them nor
// the control plane, it would otherwise admit again what they have used.

const heardMagic = "andon heard usage 1\n"

// noteHeard notes that another gateway's claim has changed in a bucket with this window.
func (l *Limiter) noteHeard(window time.Duration) {
	if window >= KeptFrom {
		l.heardChanged.Store(true)
	}
}

// HeardChanged reports whether the result of [Limiter.KeepHeard] may have changed since the last call.
func (l *Limiter) HeardChanged() bool { return l.heardChanged.Swap(false) }

// KeepHeard returns the claims that other gateways have announced, for [Limiter.Recall] after a restart. It returns nil
// if there are none. Like [Limiter.Keep], it leaves out short windows, and wall is the latest time that it may be now.
func (l *Limiter) KeepHeard(now, wall int64) []byte {
	le := binary.LittleEndian
	data := le.AppendUint64([]byte(heardMagic), uint64(wall))
	head := len(data)
	l.eachBucket(func(b *bucket) { data = b.appendHeardLocked(data, now) })
	if len(data) == head {
		return nil
	}
	return le.AppendUint32(data, crc32.Checksum(data, castagnoli))
}

// appendHeardLocked appends the announced claims on the bucket, and the distinct values that they count. Each list
// ends with a zero.
func (b *bucket) appendHeardLocked(data []byte, now int64) []byte {
	// A claim with parts comes from the control plane, whose reply is stored separately.
	isKept := func(c claim) bool { return c.parts == nil && c.n > 0 && c.window >= KeptFrom && c.until > now }
	if !slices.ContainsFunc(b.others, isKept) {
		return data
	}
	le := binary.LittleEndian
	data = append(data, b.hash[:]...)
	for _, c := range b.others {
		if !isKept(c) {
			continue
		}
		name := "" // of an aggregator's sum
		if c.of != nil {
			name = c.of.name
		}
		for _, n := range [...]int64{c.n, c.reserved, int64(c.window), c.until - now, int64(len(name))} {
			data = le.AppendUint64(data, uint64(n))
		}
		data = append(data, name...)
	}
	data = le.AppendUint64(data, 0)
	if b.set != nil {
		for v, until := range b.set.known {
			if until > now {
				data = le.AppendUint64(data, uint64(until-now))
				data = le.AppendUint64(data, v)
			}
		}
	}
	return le.AppendUint64(data, 0)
}

// heardBucket is what KeepHeard has stored about one bucket.
type heardBucket struct {
	hash   Hash
	claims []claim
	known  map[uint64]int64
}

// Recall loads what [Limiter.KeepHeard] has returned, as if no time had passed, and returns the wall time at which
// that was. A recalled claim counts until its gateway or the control plane replaces it, or its window ends.
func (l *Limiter) Recall(data []byte, now int64) (wall int64, err error) {
	end := len(data) - 4
	if end < len(heardMagic) || string(data[:len(heardMagic)]) != heardMagic ||
		crc32.Checksum(data[:end], castagnoli) != binary.LittleEndian.Uint32(data[end:]) {
		return 0, ErrBroken
	}
	r := &reader{data: data[len(heardMagic):end]}
	wall = int64(r.uint64())
	var buckets []heardBucket
	for len(r.data) > 0 && !r.bad {
		buckets = append(buckets, readHeardBucket(r, now))
	}
	if r.bad || wall < 0 {
		return 0, fmt.Errorf("%w: another gateway's count is out of range", ErrBroken)
	}
	for _, heard := range buckets {
		b := l.at(heard.hash)
		b.mu.Lock()
		b.recallLocked(heard)
		b.mu.Unlock()
	}
	return wall, nil
}

func readHeardBucket(r *reader, now int64) heardBucket {
	readUpTo := func(most int64) int64 {
		n := r.uint64()
		if n > uint64(most) {
			r.bad = true
			return 0
		}
		return int64(n)
	}
	const longestLeft = 2 * int64(maxWindow)
	heard := heardBucket{known: map[uint64]int64{}}
	copy(heard.hash[:], r.take(len(heard.hash)))
	for n := readUpTo(maxCount); n > 0; n = readUpTo(maxCount) {
		c := claim{n: n, recalled: true}
		c.reserved = readUpTo(n)
		c.window = time.Duration(readUpTo(int64(maxWindow)))
		c.until = now + readUpTo(longestLeft)
		name := string(r.take(int(readUpTo(2 * maxName))))
		if name != "" {
			c.of = &peer{name: name, boot: savedBoot}
		}
		heard.claims = append(heard.claims, c)
	}
	for left := readUpTo(longestLeft); left > 0; left = readUpTo(longestLeft) {
		heard.known[r.uint64()] = now + left
	}
	return heard
}

// recallLocked adds stored claims. If the control plane's stored reply has a claim of the same gateway, the larger
// one counts, because either file can be the newer one.
func (b *bucket) recallLocked(heard heardBucket) {
	for _, c := range heard.claims {
		i := slices.IndexFunc(b.others, func(o claim) bool { return o.of != nil && c.of != nil && o.of.name == c.of.name })
		switch {
		case i < 0:
			b.others = append(b.others, c)
		case c.n >= b.others[i].n:
			b.others[i] = c
		}
	}
	if len(heard.known) == 0 {
		return
	}
	if b.set == nil {
		b.set = &set{own: map[uint64]mark{}, known: map[uint64]int64{}}
	}
	b.set.recalled = make(map[uint64]bool, len(heard.known))
	for v, until := range heard.known {
		b.set.known[v] = until
		b.set.recalled[v] = true
	}
}

// AgeRecalled makes the recalled claims older by the time for which the gateway was down. Call it at most once.
func (l *Limiter) AgeRecalled(downtime time.Duration) {
	if downtime <= 0 {
		return
	}
	l.eachBucket(func(b *bucket) {
		for i := range b.others {
			if b.others[i].recalled {
				b.others[i].delay(-int64(downtime))
			}
		}
		if b.set == nil {
			return
		}
		for v := range b.set.recalled {
			if until, isKnown := b.set.known[v]; isKnown {
				b.set.known[v] = until - int64(downtime)
			}
		}
		b.set.recalled = nil
	})
	l.heardChanged.Store(true)
}

// trimRecalledLocked removes from the recalled claims what the control plane's reply knows better: the reservations
// of that time, and an aggregator's sum of all other gateways.
func (b *bucket) trimRecalledLocked() {
	for i := range b.others {
		if c := &b.others[i]; c.recalled {
			c.n -= c.reserved
			c.reserved = 0
		}
	}
	b.others = slices.DeleteFunc(b.others, func(c claim) bool { return c.recalled && (c.of == nil || c.n == 0) })
}

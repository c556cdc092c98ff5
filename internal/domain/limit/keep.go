package limit

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"time"
)

// KeptFrom is the shortest window whose counts are stored over a restart.
const KeptFrom = time.Minute

const keptMagic = "andon usage 1\n"

// maxKeptTime is the latest time of a limiter that Restore accepts, about 146 years. A later one could overflow.
const maxKeptTime = math.MaxInt64 / 2

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrBroken is returned by Restore for data that Keep has not written.
var ErrBroken = errors.New("the stored rate limit counters are damaged")

// Changed reports whether anything was counted since the last call.
func (l *Limiter) Changed() bool { return l.changed.Swap(false) }

// Keep appends the counts in windows of a minute and longer to dst, for Restore after a
// restart. They contain hashes and amounts only. wall is the latest time that it may be now,
// in Unix nanoseconds.
func (l *Limiter) Keep(dst []byte, now, wall int64) []byte {
	le := binary.LittleEndian
	from := len(dst)
	dst = append(dst, keptMagic...)
	dst = le.AppendUint64(dst, uint64(now))
	dst = le.AppendUint64(dst, uint64(wall))
	l.hashed.Range(func(h Hash, b *bucket) bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.advanceLocked(now); b.spec.Window < KeptFrom || b.sum <= 0 || b.ring == nil {
			return true
		}
		dst = append(dst, h[:]...)
		dst = le.AppendUint64(dst, uint64(b.spec.Window))
		dst = le.AppendUint64(dst, uint64(b.step))
		var used uint64 // bit i: ring[i] is not 0
		for i, n := range b.ring {
			if n != 0 {
				used |= 1 << i
			}
		}
		dst = le.AppendUint64(dst, used)
		for _, n := range b.ring {
			if n != 0 {
				dst = le.AppendUint64(dst, uint64(n))
			}
		}
		at := len(dst)
		dst = le.AppendUint32(dst, 0)
		n := uint32(0)
		if b.set != nil {
			for v, m := range b.set.own {
				if b.step-m.step < steps {
					dst = le.AppendUint64(dst, v)
					dst = append(dst, byte(m.step%steps))
					n++
				}
			}
		}
		le.PutUint32(dst[at:], n)
		return true
	})
	return le.AppendUint32(dst, crc32.Checksum(dst[from:], castagnoli))
}

// Restore loads what Keep has written into an empty limiter, at monotonic time mono. The
// limiter's time continues from when the data was written, as if the gateway had not been
// down. Counts that have left their window meanwhile expire when [Limiter.Passed] tells how
// long that was. Restore returns the wall time at which the data was written.
func (l *Limiter) Restore(data []byte, mono int64) (wall int64, err error) {
	le := binary.LittleEndian
	head := len(keptMagic) + 16
	if len(data) < head+4 || string(data[:len(keptMagic)]) != keptMagic ||
		crc32.Checksum(data[:len(data)-4], castagnoli) != le.Uint32(data[len(data)-4:]) {
		return 0, ErrBroken
	}
	r := reader{data: data[len(keptMagic) : len(data)-4]}
	now := int64(r.uint64())
	wall = int64(r.uint64())
	if now < 0 || now > maxKeptTime || wall < 0 {
		return 0, ErrBroken
	}
	var buckets []*bucket
	for len(r.data) > 0 && !r.bad {
		b := &bucket{ring: new([steps]int64)}
		copy(b.hash[:], r.take(len(b.hash)))
		b.spec.Window = time.Duration(r.uint64())
		b.step = int64(r.uint64())
		used := r.uint64()
		for i := range b.ring {
			if used&(1<<i) != 0 {
				n := int64(r.uint64())
				if n < 0 || n > maxCount {
					r.bad = true
				}
				b.ring[i] = n
				b.sum += n
			}
		}
		if b.spec.Window < KeptFrom || b.spec.Window > maxWindow || r.bad || b.step < 0 || b.step > now/b.width() {
			r.bad = true
			break
		}
		n := int(le.Uint32(r.take(4)))
		if n > len(r.data)/9 {
			r.bad = true
			break
		}
		if n > 0 {
			b.set = &set{own: make(map[uint64]mark, n), known: map[uint64]int64{}}
		}
		for range n {
			v := r.uint64()
			in := int64(r.take(1)[0]) % steps
			step := b.step - (b.step-in+steps)%steps
			if step < 0 {
				r.bad = true
			}
			b.set.own[v] = mark{step: step, again: true}
		}
		b.kept = &kept{b.step, b.ring[b.step%steps]}
		b.inherited = b.sum
		buckets = append(buckets, b)
	}
	if r.bad {
		return 0, fmt.Errorf("%w: a bucket is inconsistent", ErrBroken)
	}
	for _, b := range buckets {
		l.hashed.Store(b.hash, b)
	}
	l.offset.Store(now - mono)
	l.restored = now
	return wall, nil
}

// Passed adds the time d for which the gateway was down. Counts from before become older by d.
// Newer counts, and the claims of other gateways, do not. Call it on the goroutine that uses
// the Fleet.
func (l *Limiter) Passed(mono int64, d time.Duration) {
	if d <= 0 {
		return
	}
	now := l.Now(mono)
	l.hashed.Range(func(_ Hash, b *bucket) bool {
		b.mu.Lock()
		b.agedLocked(now, now+int64(d))
		b.mu.Unlock()
		return true
	})
	l.offset.Add(int64(d))
}

// agedLocked moves a bucket's time from now to then, without changing the age of what was
// counted since it was restored.
func (b *bucket) agedLocked(now, then int64) {
	for i := range b.others {
		if b.others[i].window > 0 {
			b.others[i].delay(then - now)
		}
	}
	if b.set != nil {
		for v := range b.set.known {
			b.set.known[v] += then - now
		}
		for v := range b.set.departed {
			b.set.departed[v] += then - now
		}
	}
	if b.advanceLocked(now); b.spec.Window == 0 || b.ring == nil {
		return
	}
	last := int64(-1) // the step in which the gateway stopped
	if b.kept != nil {
		last = b.kept.step
	}
	if b.set != nil {
		for v, m := range b.set.own {
			if m.step >= last {
				b.set.own[v] = mark{step: then / b.width(), again: true}
			}
		}
		*b.ring, b.sum, b.step = [steps]int64{}, 0, max(b.step, then/b.width())
		for v, m := range b.set.own {
			if b.step-m.step >= steps {
				delete(b.set.own, v)
				continue
			}
			b.ring[m.step%steps]++
			b.sum++
		}
		return
	}
	var fresh int64
	for s := max(last, b.step-steps+1, 0); s <= b.step; s++ {
		n := b.ring[s%steps]
		if s == last {
			n = max(0, n-b.kept.n)
		}
		b.ring[s%steps] -= n
		b.sum -= n
		fresh += n
	}
	b.advanceLocked(then)
	b.countLocked(fresh)
}

// kept is the last step before the gateway restarted, and the count in that step.
type kept struct{ step, n int64 }

// reader reads data that may be truncated: then it sets bad and returns zeros.
type reader struct {
	data []byte
	bad  bool
}

func (r *reader) take(n int) []byte {
	if len(r.data) < n {
		r.bad, r.data = true, nil
		return make([]byte, n)
	}
	out := r.data[:n]
	r.data = r.data[n:]
	return out
}

func (r *reader) uint64() uint64 { return binary.LittleEndian.Uint64(r.take(8)) }

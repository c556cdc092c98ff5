package limit

import (
	"crypto/sha256"
	"encoding/binary"
)

// set holds the distinct values of a bucket: those that this gateway counts, each with the
// step in which it was last seen, and those that others count.
type set struct {
	own   map[uint64]mark
	known map[uint64]int64 // counted by another gateway; the earliest time at which that can end
	tell  []uint64         // values seen since the last round, to be announced

	departed map[uint64]int64 // counted in the claim of gateways that are gone; when each expires
	recalled map[uint64]bool  // those of known that only an earlier process has heard of: see Limiter.AgeRecalled
}

type mark struct {
	step  int64
	again bool // seen more than once
}

// mostKnown is how many values of other gateways a bucket stores. Further ones are counted
// here as well.
const mostKnown = 1 << 20

// value returns the hash by which a value is counted; it is never 0.
func value(rule, v string) uint64 {
	sum := sha256.Sum256([]byte("value\x00" + rule + "\x00" + v))
	return max(binary.LittleEndian.Uint64(sum[:]), 1)
}

// seenLocked reports whether a value is already counted, here or by another gateway, and
// records that it was seen.
func (b *bucket) seenLocked(v uint64, now int64, t *turn) bool {
	s := b.set
	if s == nil {
		return false
	}
	if m, ok := s.own[v]; ok && b.step-m.step < steps {
		if m.step != b.step && t != nil && t.source != fromRounds && len(s.tell) < mostKnown {
			s.tell = append(s.tell, v) // so that the aggregator keeps counting it
		}
		b.moveLocked(v, m)
		return true
	}
	if b.releaseDepartedLocked(v, now) { // No other gateway keeps counting it, so this one does.
		b.countLocked(1)
		b.addLocked(v)
		return true
	}
	until, ok := s.known[v]
	if !ok || until <= now {
		return false
	}
	if until-now < int64(b.spec.Window)/8*7 { // tells the gateway that counts it
		s.known[v] = now + int64(b.spec.Window)
		s.tell = append(s.tell, v)
	}
	return true
}

// moveLocked records that a value which is counted here was seen in this step.
func (b *bucket) moveLocked(v uint64, m mark) {
	if m.step != b.step && b.ring != nil {
		b.ring[m.step%steps]--
		b.ring[b.step%steps]++
		b.unsaved = true
	}
	b.set.own[v] = mark{step: b.step, again: true}
}

// addLocked stores a new value, which was counted in this step.
func (b *bucket) addLocked(v uint64) {
	s := b.set
	if s == nil {
		s = &set{own: map[uint64]mark{}, known: map[uint64]int64{}}
		b.set = s
	}
	if len(s.own) > 2*int(max(b.sum, 32)) {
		s.tidy(b)
	}
	s.own[v] = mark{step: b.step}
	s.tell = append(s.tell, v)
}

// dropLocked removes a value that was not seen again since it was added.
func (b *bucket) dropLocked(v uint64) {
	if b.set == nil {
		return
	}
	m, ok := b.set.own[v]
	if !ok || m.again {
		return
	}
	b.uncountLocked(v, m)
}

// uncountLocked stops counting a value.
func (b *bucket) uncountLocked(v uint64, m mark) {
	delete(b.set.own, v)
	b.unsaved = true
	if b.step-m.step < steps && b.ring != nil {
		b.ring[m.step%steps]--
		b.sum--
	}
}

// heardLocked records that another gateway has seen a value, and whether it counts it. If two
// gateways count the same value, the one whose name sorts first continues.
func (b *bucket) heardLocked(v uint64, counts, yields bool, now, until int64) {
	if b.set == nil {
		b.set = &set{own: map[uint64]mark{}, known: map[uint64]int64{}}
	}
	if counts {
		b.releaseDepartedLocked(v, now)
	}
	if m, ok := b.set.own[v]; ok && b.step-m.step < steps {
		if !counts || !yields {
			b.moveLocked(v, m)
			return
		}
		b.uncountLocked(v, m)
	}
	if !counts {
		return
	}
	if len(b.set.known) >= mostKnown {
		b.set.tidyKnown(now)
	}
	if len(b.set.known) < mostKnown {
		b.set.known[v] = until
		delete(b.set.recalled, v)
	}
}

// tidy deletes values that were not seen for a window.
func (s *set) tidy(b *bucket) {
	if s == nil {
		return
	}
	for v, m := range s.own {
		if b.step-m.step >= steps {
			delete(s.own, v)
		}
	}
}

func (s *set) tidyKnown(now int64) {
	for v, until := range s.known {
		if until <= now {
			delete(s.known, v)
		}
	}
}

// moveAll sets the last step of every value.
func (s *set) moveAll(step int64) {
	if s == nil {
		return
	}
	for v, m := range s.own {
		m.step = step
		s.own[v] = m
	}
}

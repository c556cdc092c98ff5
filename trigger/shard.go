package trigger

import (
	"encoding/binary"
	"math/bits"
)

// shards is how many shards a table has. Each is rebuilt by itself, so that no signal waits for all.
const shards = 64

// shard has the subjects of a table whose ids end alike, in a hash table with linear probing.
//
// Most subjects are far from any count, and all there is to know of them is a few moments. Those are packed, without
// pointers: one into the slot itself, several into a record. Only the other subjects have a place. Nothing is
// removed one by one: table.rebuild leaves out what has expired.
type shard struct {
	slots   []slot
	records []byte
	places  []*place
	used    int // slots
	open    int // subjects that are not hidden
}

// slot is a subject.
type slot struct {
	id   uint64
	word uint64 // from the top: the time of the newest packed moment, the form, and a value; 0: the slot is free
}

// The forms of a slot, and what its value is.
const (
	formNone   = iota // the subject has nothing here
	formSingle        // the n of its only moment
	formRecord        // where its record begins, in recordUnits
	formPlace         // an index into places
)

const (
	valueBits  = 22
	maxValue   = 1<<valueBits - 1
	slotBytes  = 16
	recordUnit = 16  // a record takes a multiple of so many bytes,
	maxRecord  = 256 // and at most so many

	maxRecords = maxValue * recordUnit / 2 // bytes in a shard, from which on it gets no more room for them
)

func (s *slot) set(newest int64, form, value int) {
	s.word = uint64(newest)<<(valueBits+2) | uint64(form)<<valueBits | uint64(value)
}

func (s *slot) newest() int64 { return int64(s.word >> (valueBits + 2)) }
func (s *slot) form() int     { return int(s.word >> valueBits & 3) }
func (s *slot) value() int    { return int(s.word & maxValue) }

// hidden reports whether an id is that of an exercise or of marked signals.
func hidden(id uint64) bool { return id>>63 != 0 }

// home returns the index of the slot at which the search for an id begins.
func (sh *shard) home(id uint64) int {
	i, _ := bits.Mul64(id<<1, uint64(len(sh.slots)))
	return int(i)
}

// find returns the slot of an id, or else the free one that it would get; nil if the shard has no slots.
func (sh *shard) find(id uint64) *slot {
	if len(sh.slots) == 0 {
		return nil
	}
	for i := sh.home(id); ; i++ {
		if i == len(sh.slots) {
			i = 0
		}
		if s := &sh.slots[i]; s.word == 0 || s.id == id {
			return s
		}
	}
}

// claim makes a slot that find has returned the subject's own. The caller sets it.
func (sh *shard) claim(s *slot, id uint64) {
	if s.word == 0 {
		sh.used++
	}
	if s.id = id; s.form() == formNone && !hidden(id) {
		sh.open++
	}
}

// vacate removes the subject of a slot. The slot stays in use, so that those behind it are still found.
func (sh *shard) vacate(s *slot) {
	if s.form() == formPlace {
		sh.places[s.value()] = nil
	}
	if s.set(0, formNone, 1); !hidden(s.id) {
		sh.open--
	}
}

// crowded reports whether the shard has to be rebuilt before it takes another subject.
func (sh *shard) crowded() bool { return sh.used >= len(sh.slots)*7/8 }

// bytes returns what the shard takes, without its places.
func (sh *shard) bytes() int64 { return int64(len(sh.slots)*slotBytes + cap(sh.records)) }

// record returns the record of a slot, with the room that it has behind it.
func (sh *shard) record(s *slot) []byte {
	r := sh.records[s.value()*recordUnit:]
	return r[:(int(r[0])/recordUnit+1)*recordUnit]
}

// unpack appends the packed moments of a slot that are not before a time.
func (sh *shard) unpack(out []moment, s *slot, since int64) []moment {
	switch {
	case s.newest() < since:
	case s.form() == formSingle:
		out = append(out, moment{s.newest(), int64(s.value())})
	case s.form() == formRecord:
		r := sh.record(s)
		r = r[1 : 1+int(r[0])]
		for len(r) > 0 {
			age, i := binary.Uvarint(r)
			n, j := binary.Uvarint(r[i:])
			if at := s.newest() - int64(age); at >= since {
				out = append(out, moment{at, int64(n)})
			}
			r = r[i+j:]
		}
	}
	return out
}

// single reports whether moments fit in a slot.
func single(all []moment) bool { return len(all) == 1 && uint64(all[0].n) <= maxValue }

// appendRecord appends the record of some moments: a byte for the length of the rest, and for each moment how much
// older it is than the last, and its n. The record is valid only if it is no longer than maxRecord.
func appendRecord(out []byte, all []moment) []byte {
	begin, newest := len(out), all[len(all)-1].at
	out = append(out, 0)
	for _, m := range all {
		out = binary.AppendUvarint(binary.AppendUvarint(out, uint64(newest-m.at)), uint64(m.n))
	}
	out[begin] = byte(len(out) - begin - 1)
	return append(out, make([]byte, -(len(out)-begin)&(recordUnit-1))...)
}

// refill gives the shard these slots and records. It keeps its memory if that is about the right size, and takes
// more than it needs only if it may grow. next is the size of a record that is about to be added.
func (sh *shard) refill(slots []slot, records []byte, mayGrow bool, next int) {
	size := func(have, need, want int) int {
		if have < need+(want-need)*3/4 && mayGrow || have > want+want/4 {
			return want
		}
		return max(have, need)
	}
	if len(slots) == 0 && !mayGrow {
		*sh = shard{}
		return
	}
	if n := size(len(sh.slots), len(slots)+1, len(slots)*7/4+8); n == len(sh.slots) {
		clear(sh.slots)
	} else {
		sh.slots = make([]slot, n)
	}
	need, want := len(records)+next, 0
	if need > 0 { // the more slots, the more a rebuild costs
		want = min(need+need/4+len(sh.slots), maxValue*recordUnit)
	}
	if n := size(cap(sh.records), need, want); n != cap(sh.records) {
		sh.records = make([]byte, 0, n)
	}
	sh.records, sh.used, sh.open = append(sh.records[:0], records...), 0, 0
	for _, s := range slots {
		to := sh.find(s.id)
		sh.claim(to, s.id)
		*to = s
	}
}

package trigger

import (
	"encoding/binary"
	"math/bits"
)

// shardCount is how many shards a table has. Each shard is rebuilt separately, so that no signal waits for a rebuild
// of the whole table.
const shardCount = 64

// shard is a hash table with linear probing. It holds the subjects of a table whose IDs have the same low bits.
//
// Most subjects are far from any threshold and have only a few samples. Their samples are packed without pointers: a
// single sample into the slot itself, and several into a record. Only the other subjects have a tracker. Expired
// subjects are not removed one by one. Instead, table.rebuildShard leaves them out.
type shard struct {
	slots    []slot
	records  []byte
	trackers []*tracker
	used     int // used counts the slots that are not free.
	visible  int // visible counts the subjects that are not hidden.
}

// slot is the entry of one subject in a shard.
type slot struct {
	id uint64
	// From its highest bits down, word holds the time of the newest packed sample, the form and a value. It is 0 if
	// the slot is free.
	word uint64
}

// The form of a slot says what its value means.
const (
	formNone    = iota // The slot holds no samples.
	formSingle         // The value is the n of the only sample.
	formRecord         // The value is the offset of the record, in multiples of recordUnit.
	formTracker        // The value is an index into shard.trackers.
)

const (
	valueBits      = 22
	maxValue       = 1<<valueBits - 1
	slotBytes      = 16
	recordUnit     = 16 // The size of a record is a multiple of this many bytes.
	maxRecordBytes = 256

	// A shard whose records exceed maxShardRecordBytes gets no more memory for them.
	maxShardRecordBytes = maxValue * recordUnit / 2
)

func (sl *slot) setWord(newest int64, form, value int) {
	sl.word = uint64(newest)<<(valueBits+2) | uint64(form)<<valueBits | uint64(value)
}

func (sl *slot) newest() int64 { return int64(sl.word >> (valueBits + 2)) }
func (sl *slot) form() int     { return int(sl.word >> valueBits & 3) }
func (sl *slot) value() int    { return int(sl.word & maxValue) }

// isHidden reports whether a subject's ID belongs to an exercise or to marked signals.
func isHidden(id uint64) bool { return id>>63 != 0 }

// findHomeIndex returns the index of the slot at which the search for an ID starts.
func (sh *shard) findHomeIndex(id uint64) int {
	i, _ := bits.Mul64(id<<1, uint64(len(sh.slots)))
	return int(i)
}

// findSlot returns the slot of an ID, or the free slot that the ID would get. It returns nil if the shard has no
// slots.
func (sh *shard) findSlot(id uint64) *slot {
	if len(sh.slots) == 0 {
		return nil
	}
	for i := sh.findHomeIndex(id); ; i++ {
		if i == len(sh.slots) {
			i = 0
		}
		if sl := &sh.slots[i]; sl.word == 0 || sl.id == id {
			return sl
		}
	}
}

// occupySlot assigns a slot from findSlot to a subject. The caller must then call setWord.
func (sh *shard) occupySlot(sl *slot, id uint64) {
	if sl.word == 0 {
		sh.used++
	}
	sl.id = id
	if sl.form() == formNone && !isHidden(id) {
		sh.visible++
	}
}

// vacateSlot removes the subject from a slot. The slot does not become free, so that a search still finds the slots
// after it.
func (sh *shard) vacateSlot(sl *slot) {
	if sl.form() == formTracker {
		sh.trackers[sl.value()] = nil
	}
	sl.setWord(0, formNone, 1)
	if !isHidden(sl.id) {
		sh.visible--
	}
}

// isCrowded reports whether the shard must be rebuilt before it accepts another subject.
func (sh *shard) isCrowded() bool { return sh.used >= len(sh.slots)*7/8 }

// countBytes returns the memory that the shard uses, without its trackers.
func (sh *shard) countBytes() int64 { return int64(len(sh.slots)*slotBytes + cap(sh.records)) }

// readRecord returns the record of a slot, including its padding.
func (sh *shard) readRecord(sl *slot) []byte {
	r := sh.records[sl.value()*recordUnit:]
	return r[:(int(r[0])/recordUnit+1)*recordUnit]
}

// unpackSamples appends the packed samples of a slot whose time is at or after since.
func (sh *shard) unpackSamples(out []sample, sl *slot, since int64) []sample {
	switch {
	case sl.newest() < since:
	case sl.form() == formSingle:
		out = append(out, sample{sl.newest(), int64(sl.value())})
	case sl.form() == formRecord:
		r := sh.readRecord(sl)
		r = r[1 : 1+int(r[0])]
		for len(r) > 0 {
			age, i := binary.Uvarint(r)
			n, j := binary.Uvarint(r[i:])
			if at := sl.newest() - int64(age); at >= since {
				out = append(out, sample{at, int64(n)})
			}
			r = r[i+j:]
		}
	}
	return out
}

// fitsInSlot reports whether the samples can be stored in a slot without a record.
func fitsInSlot(samples []sample) bool { return len(samples) == 1 && uint64(samples[0].n) <= maxValue }

// appendRecord encodes samples as a record and appends it. The first byte is the length of the rest. Each sample is
// then two varints: its age relative to the newest sample, and its n. The record is valid only if it is no longer
// than maxRecordBytes.
func appendRecord(out []byte, samples []sample) []byte {
	begin := len(out)
	newest := samples[len(samples)-1].at
	out = append(out, 0)
	for _, s := range samples {
		out = binary.AppendUvarint(binary.AppendUvarint(out, uint64(newest-s.at)), uint64(s.n))
	}
	out[begin] = byte(len(out) - begin - 1)
	return append(out, make([]byte, -(len(out)-begin)&(recordUnit-1))...)
}

// replaceContents fills the shard with these slots and records. It reuses the shard's memory if that has about the
// right size, and allocates spare room only if mayGrow is set. nextRecordBytes is the size of a record that is about
// to be added.
func (sh *shard) replaceContents(slots []slot, records []byte, mayGrow bool, nextRecordBytes int) {
	chooseSize := func(have, need, want int) int {
		if have < need+(want-need)*3/4 && mayGrow || have > want+want/4 {
			return want
		}
		return max(have, need)
	}
	if len(slots) == 0 && !mayGrow {
		*sh = shard{}
		return
	}
	if n := chooseSize(len(sh.slots), len(slots)+1, len(slots)*7/4+8); n == len(sh.slots) {
		clear(sh.slots)
	} else {
		sh.slots = make([]slot, n)
	}
	need := len(records) + nextRecordBytes
	want := 0
	if need > 0 { // A rebuild costs more with more slots, so a larger shard gets more spare room.
		want = min(need+need/4+len(sh.slots), maxValue*recordUnit)
	}
	if n := chooseSize(cap(sh.records), need, want); n != cap(sh.records) {
		sh.records = make([]byte, 0, n)
	}
	sh.records = append(sh.records[:0], records...)
	sh.used = 0
	sh.visible = 0
	for _, sl := range slots {
		to := sh.findSlot(sl.id)
		sh.occupySlot(to, sl.id)
		*to = sl
	}
}

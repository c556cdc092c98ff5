package autonomy

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
)

// The stored form of a table is storeMagic, a list of 64-bit little-endian numbers, and a CRC-32 of both. The list has
// the seed of the hashes and the wall time, and then for each session: its age, its idle time, its steps, tool calls
// and spend, whether it has reached a limit, the number of its hashed IDs, and these IDs.
const (
	storeMagic    = "ANDONSE1"
	headerNumbers = 2
	recordNumbers = 7
)

// ErrDamaged is returned by Restore for data that Encode did not write.
var ErrDamaged = errors.New("the file with the usage of agent sessions is damaged")

// MarkChanged notes that the table has to be stored again.
func (t *Table) MarkChanged() {
	if !t.changed.Load() { // avoids writes to memory that all calls share
		t.changed.Store(true)
	}
	if !t.unsaved.Load() {
		t.unsaved.Store(true)
	}
}

// TakeChanged reports whether the table has changed since the last call.
func (t *Table) TakeChanged() bool { return t.changed.Swap(false) }

// Encode returns the stored form of the table. seed is that of the hashed IDs, and wall is the time in Unix nanoseconds.
func (t *Table) Encode(seed uint64, mono, wall int64) []byte {
	data := appendNumbers([]byte(storeMagic), seed, uint64(wall))
	for a, ids := range t.listSessions() {
		a.mu.Lock()
		var full uint64
		if a.full {
			full = 1
		}
		if a.parallel > 0 {
			t.MarkChanged() // a running call, such as a realtime session, changes its counts at any time
		}
		data = appendNumbers(data, uint64(mono-a.began), uint64(mono-a.last), uint64(a.steps), uint64(a.toolCalls),
			math.Float64bits(a.spend), full, uint64(len(ids)))
		a.mu.Unlock()
		data = appendNumbers(data, ids...)
	}
	return binary.LittleEndian.AppendUint32(data, crc32.ChecksumIEEE(data))
}

// listSessions returns all sessions with their hashed IDs.
func (t *Table) listSessions() map[*Session][]uint64 {
	names := map[*Session][]uint64{}
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		for name, a := range s.names {
			names[a] = append(names[a], name)
		}
		s.mu.Unlock()
	}
	return names
}

func appendNumbers(data []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		data = binary.LittleEndian.AppendUint64(data, n)
	}
	return data
}

// Restore adds the sessions that Encode has stored, and returns the seed of their hashed IDs. The time since then
// counts for their age but not as idle time, so a clock that has jumped forward makes no session expire.
func (t *Table) Restore(data []byte, mono, wall int64) (seed uint64, err error) {
	end := len(data) - crc32.Size
	if end < len(storeMagic)+8*headerNumbers || !bytes.HasPrefix(data, []byte(storeMagic)) ||
		crc32.ChecksumIEEE(data[:end]) != binary.LittleEndian.Uint32(data[end:]) {
		return 0, ErrDamaged
	}
	rest := data[len(storeMagic):end]
	next := func() uint64 {
		n := binary.LittleEndian.Uint64(rest)
		rest = rest[8:]
		return n
	}
	seed = next()
	downtime := max(0, wall-int64(next()))
	for len(rest) > 0 {
		if len(rest) < 8*recordNumbers {
			return 0, ErrDamaged
		}
		a := &Session{began: mono - int64(next()) - downtime, last: mono - int64(next())}
		a.steps, a.toolCalls = int64(next()), int64(next())
		a.spend, a.full = math.Float64frombits(next()), next() == 1
		count := next()
		if count > uint64(len(rest)/8) {
			return 0, ErrDamaged
		}
		for range count {
			t.Put(next(), a, mono)
		}
	}
	return seed, nil
}

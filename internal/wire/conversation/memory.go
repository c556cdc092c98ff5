package conversation

import "sync/atomic"

// Memory remembers the repairs of recent conversations, by a hash that the caller chooses. It holds no text, and takes
// no lock. A conversation is forgotten when another one takes its slot, which costs one more rejected attempt.
// The zero value is empty, and is safe for concurrent use.
type Memory struct {
	table atomic.Pointer[memoryTable] // nil until the first repair
}

type memoryTable [1 << 14]atomic.Pointer[memoryEntry]

type memoryEntry struct {
	key    uint64
	repair Repair
}

func (t *memoryTable) findSlot(key uint64) *atomic.Pointer[memoryEntry] {
	return &t[key%uint64(len(t))]
}

// IsEmpty reports whether nothing was ever stored, so that the caller need not compute a key.
func (m *Memory) IsEmpty() bool { return m.table.Load() == nil }

// Store remembers a repair.
func (m *Memory) Store(key uint64, repair Repair) {
	if m.IsEmpty() {
		m.table.CompareAndSwap(nil, new(memoryTable))
	}
	m.table.Load().findSlot(key).Store(&memoryEntry{key, repair})
}

// Find returns the repair that was stored with a key.
func (m *Memory) Find(key uint64) (_ Repair, ok bool) {
	if m.IsEmpty() {
		return Repair{}, false
	}
	entry := m.table.Load().findSlot(key).Load()
	if entry == nil || entry.key != key {
		return Repair{}, false
	}
	return entry.repair, true
}

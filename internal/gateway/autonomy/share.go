package autonomy

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"
)

// An update tells other gateways how a session has changed. It is a list of 64-bit little-endian
// numbers: the hashed ID under which a new conversation begins or 0, the session's age, the change
// and the total (each as steps, tool calls and spend), and up to updateNames hashed IDs. In an update without a
// change, the first ID is the session's origin.
const (
	updateNumbers = 8
	updateNames   = 16
	maxUse        = 1 << 40
)

// EncodeUpdate returns an update for [Table.ApplyUpdate] on other gateways. names are hashed IDs of
// the session, and change was already added to it. begins is 0, or an ID that leads to this session
// from now on, even if it led to another one before.
func (a *Session) EncodeUpdate(names []uint64, begins uint64, change Use, mono int64) []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	data := appendNumbers(make([]byte, 0, 8*(updateNumbers+len(names))), begins, uint64(max(0, mono-a.began)),
		uint64(change.Steps), uint64(change.ToolCalls), math.Float64bits(change.Spend),
		uint64(a.steps), uint64(a.toolCalls), math.Float64bits(a.spend))
	return appendNumbers(data, names...)
}

// ApplyUpdate counts what a session has used on another gateway. It ignores malformed updates.
func (t *Table) ApplyUpdate(data []byte, recent *Recent, mono int64) {
	t.applyUpdate(data, recent, mono, mono, true)
}

// EncodeSnapshot returns up to limit records for [Table.ApplySnapshot], the most recently used sessions first.
// A record is a session's idle time, followed by an update without a change.
func (t *Table) EncodeSnapshot(limit int, mono int64) (records [][]byte) {
	names, idle := t.listSessions(), map[*Session]int64{}
	for a := range names {
		a.mu.Lock()
		if a.steps > 0 {
			idle[a] = max(0, mono-a.last)
		}
		a.mu.Unlock()
	}
	for _, a := range slices.SortedFunc(maps.Keys(idle), func(a, b *Session) int { return cmp.Compare(idle[a], idle[b]) }) {
		for ids := range slices.Chunk(names[a], updateNames-1) {
			if len(records) == limit {
				return records
			}
			update := a.EncodeUpdate(append(ids, names[a][0]), 0, Use{}, mono) // The first ID connects a session's records.
			records = append(records, append(appendNumbers(nil, uint64(idle[a])), update...))
		}
	}
	return records
}

// ApplySnapshot raises sessions to another gateway's totals. It ignores malformed records.
func (t *Table) ApplySnapshot(records [][]byte, recent *Recent, mono int64) {
	for _, data := range records {
		if len(data) >= 8 {
			idle := min(binary.LittleEndian.Uint64(data), uint64(idleFor))
			t.applyUpdate(data[8:], recent, mono-int64(idle), mono, false)
		}
	}
}

func (t *Table) applyUpdate(data []byte, recent *Recent, lastUsed, mono int64, hasOrigin bool) {
	if len(data)%8 != 0 || len(data) < 8*updateNumbers || len(data) > 8*(updateNumbers+updateNames) {
		return
	}
	n := make([]uint64, 0, updateNumbers+updateNames)
	for number := range slices.Chunk(data, 8) {
		n = append(n, binary.LittleEndian.Uint64(number))
	}
	begins, age, names := n[0], int64(min(n[1], 1<<60)), n[updateNumbers:]
	change := Use{int64(n[2]), int64(n[3]), math.Float64frombits(n[4])}
	total := Use{int64(n[5]), int64(n[6]), math.Float64frombits(n[7])}
	if !change.inRange() || !total.inRange() {
		return
	}
	var sessions []*Session
	for _, name := range names {
		if a := t.Get(name); a != nil && !slices.Contains(sessions, a) {
			sessions = append(sessions, a)
		}
	}
	if sessions == nil {
		sessions = append(sessions, Begin(lastUsed))
	}
	for _, a := range sessions {
		a.addRemote(change, total, mono-age, lastUsed)
		if hasOrigin && change == (Use{}) && len(names) > 0 {
			a.agreeOnOrigin(names[0])
		}
	}
	for _, name := range names {
		t.Tie(name, sessions[0], mono)
	}
	if begins != 0 {
		t.Put(begins, sessions[0], mono)
		recent.Restart(begins, mono)
	}
	t.MarkChanged()
}

func (u Use) inRange() bool {
	return min(u.Steps, u.ToolCalls) > -maxUse && max(u.Steps, u.ToolCalls) < maxUse && math.Abs(u.Spend) < maxUse
}

// addRemote adds another gateway's change. That gateway's total makes up for updates that were lost.
// An update never takes back what this gateway has counted itself.
func (a *Session) addRemote(change, total Use, began, lastUsed int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.steps+change.Steps < total.Steps {
		change = Use{total.Steps - a.steps, max(change.ToolCalls, total.ToolCalls-a.toolCalls), max(change.Spend, total.Spend-a.spend)}
	}
	r := a.remote
	change = Use{max(change.Steps, -r.Steps), max(change.ToolCalls, -r.ToolCalls), max(change.Spend, -r.Spend)}
	a.remote = Use{r.Steps + change.Steps, r.ToolCalls + change.ToolCalls, r.Spend + change.Spend}
	a.addLocked(change)
	a.began, a.last = min(a.began, began), max(a.last, lastUsed)
}

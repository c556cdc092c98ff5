package autonomy

import (
	"sync/atomic"
	"time"
)

// Recent counts what sessions use whether or not a clamp applies to them, so that a new clamp does not give a running
// session a full allowance. It is a table of fixed size that takes no lock and allocates nothing. When it is full, it
// forgets short and idle sessions first. The zero value is ready, and safe for concurrent use.
type Recent struct {
	buckets [1 << 13][4]recentSlot
}

// recentSlot has the counts for one hashed ID. Its fields change one by one, so a request that ends just as its slot is
// reused may be counted for the next session.
type recentSlot struct {
	name             atomic.Uint64
	began, last      atomic.Int64 // monotonic
	steps, toolCalls atomic.Int64
	spend            atomic.Int64 // billionths of a USD
}

// keepUntil ranks the slots of a bucket: each step keeps a session a minute longer, up to an hour.
func (s *recentSlot) keepUntil() int64 {
	if s.name.Load() == 0 {
		return -1 << 63
	}
	return s.last.Load() + min(s.steps.Load(), 60)*int64(time.Minute)
}

func (s *recentSlot) reset(name uint64, began int64) {
	s.name.Store(0)
	s.steps.Store(0)
	s.toolCalls.Store(0)
	s.spend.Store(0)
	s.began.Store(began)
	s.last.Store(began)
	s.name.Store(name)
}

func (s *recentSlot) use() Use {
	return Use{Steps: s.steps.Load(), ToolCalls: s.toolCalls.Load(), Spend: float64(s.spend.Load()) / 1e9}
}

// find returns the slot of a hashed ID and true, or else the slot that it should replace.
func (r *Recent) find(name uint64, mono int64) (slot *recentSlot, found bool) {
	bucket := &r.buckets[name>>8%uint64(len(r.buckets))]
	slot = &bucket[0]
	for i := range bucket {
		s := &bucket[i]
		if s.name.Load() == name {
			return s, mono-s.last.Load() <= idleFor
		}
		if s.keepUntil() < slot.keepUntil() {
			slot = s
		}
	}
	return slot, false
}

// Restart records that a new session begins under a hashed ID.
func (r *Recent) Restart(name uint64, mono int64) {
	slot, _ := r.find(name, mono)
	slot.reset(name, mono)
}

// Add counts what a request has used under a hashed ID.
func (r *Recent) Add(name uint64, mono int64, u Use) {
	slot, found := r.find(name, mono)
	if !found {
		slot.reset(name, mono)
	}
	slot.last.Store(mono)
	slot.steps.Add(u.Steps)
	slot.toolCalls.Add(u.ToolCalls)
	slot.spend.Add(int64(u.Spend * 1e9))
}

// Copy gives the ID of a response the counts of the session that it continues.
func (r *Recent) Copy(to, from uint64, mono int64) {
	if slot, found := r.find(from, mono); found {
		began, used := slot.began.Load(), slot.use()
		r.Restart(to, began)
		r.Add(to, mono, used)
	}
}

// Raise raises the counts of a session to those of a hashed ID.
func (r *Recent) Raise(a *Session, name uint64, mono int64) {
	slot, found := r.find(name, mono)
	if !found {
		return
	}
	a.raise(slot.use(), slot.began.Load())
}

// raise makes sure that a session has used at least so much, and has begun no later than this.
func (a *Session) raise(used Use, began int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.began = min(a.began, began)
	a.steps, a.toolCalls, a.spend = max(a.steps, used.Steps), max(a.toolCalls, used.ToolCalls), max(a.spend, used.Spend)
}

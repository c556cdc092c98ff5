package paged

import (
	"hash/maphash"
	"slices"
)

// useSlots is the size of a useLog. Keys that share a slot only end each other's Watch too early.
const useSlots = 1 << 18

var useSeed = maphash.MakeSeed()

// useLog has, by the hash of a key, the last step that used a value with that key in any Map.
type useLog [useSlots]uint64

func findUseSlot(key string) uint32 { return uint32(maphash.String(useSeed, key) % useSlots) }

// Watch tells whether the values of some keys are still the same in all Maps of a root, without reading them.
type Watch struct {
	uses  *useLog
	step  uint64
	slots []uint32
}

// Watch starts to watch keys, which need not have values yet. step is the root's last step, and no other may be
// running. Watch reports false if one of the values is still in memory, because a step could then change it through a
// pointer, without asking its Map.
func (p *Pager) Watch(step uint64, keys []string) (Watch, bool) {
	for _, t := range p.tables {
		if t.isAnyResident(keys) {
			return Watch{}, false
		}
	}
	if p.uses.Load() == nil {
		p.uses.CompareAndSwap(nil, &useLog{})
	}
	slots := make([]uint32, len(keys))
	for i, key := range keys {
		slots[i] = findUseSlot(key)
	}
	return Watch{uses: p.uses.Load(), step: step, slots: slots}, true
}

// IsUnchanged reports whether it is certain that no step has added or changed a watched value. Do not call it during a step.
func (w *Watch) IsUnchanged() bool {
	return !slices.ContainsFunc(w.slots, func(slot uint32) bool { return w.uses[slot] > w.step })
}

// noteUse ends each Watch of a key, because a step may change its value.
func (p *Pager) noteUse(key string, step uint64) {
	if uses := p.uses.Load(); uses != nil {
		uses[findUseSlot(key)] = step
	}
}

func (t *table) isAnyResident(keys []string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.resident) > 0 && slices.ContainsFunc(keys, func(key string) bool { return t.resident[key].value != nil })
}

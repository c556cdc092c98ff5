package trigger

// index finds the place of a subject by its id. It is a hash table with linear probing and without pointers: a
// look-up reads one cache line of it, and the collector none. The zero value is empty.
type index struct {
	slots []slot // a power of two of them, at most half in use
	len   int
}

type slot struct {
	tag   uint32 // of the id; its low bits are the slot at which probing begins
	place uint32 // one more than the index of the place; 0: the slot is free
}

// tagOf mixes the bits of an id, since those of shared places differ in the low ones only.
func tagOf(id uint64) uint32 { return uint32(id * 0x9e3779b97f4a7c15 >> 32) }

// find returns the place with an id, or nil.
func (x *index) find(places []place, id uint64) *place {
	if x.len == 0 {
		return nil
	}
	tag, mask := tagOf(id), uint32(len(x.slots)-1)
	for i := tag & mask; x.slots[i].place != 0; i = (i + 1) & mask {
		if s := x.slots[i]; s.tag == tag && places[s.place-1].id == id {
			return &places[s.place-1]
		}
	}
	return nil
}

// add adds the index of a place whose id is not there yet.
func (x *index) add(id uint64, at uint32) {
	if x.len++; 2*x.len > len(x.slots) {
		old := x.slots
		x.slots = make([]slot, max(2*len(old), 8))
		for _, s := range old {
			if s.place != 0 {
				x.put(s)
			}
		}
	}
	x.put(slot{tagOf(id), at + 1})
}

func (x *index) put(s slot) {
	mask := uint32(len(x.slots) - 1)
	i := s.tag & mask
	for x.slots[i].place != 0 {
		i = (i + 1) & mask
	}
	x.slots[i] = s
}

// remove removes the index of a place that is there, and moves up the slots that were probed past it.
func (x *index) remove(id uint64, at uint32) {
	mask := uint32(len(x.slots) - 1)
	free := tagOf(id) & mask
	for x.slots[free].place != at+1 {
		free = (free + 1) & mask
	}
	for i := (free + 1) & mask; x.slots[i].place != 0; i = (i + 1) & mask {
		if (i-x.slots[i].tag)&mask >= (i-free)&mask {
			x.slots[free], free = x.slots[i], i
		}
	}
	x.slots[free] = slot{}
	x.len--
}

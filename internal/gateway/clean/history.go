package clean

import (
	"encoding/binary"
	"hash/maphash"
	mathrand "math/rand/v2"
	"sync/atomic"

	"andon/internal/wire"
)

// leastHistoryBody is the size in bytes of the smallest request whose passages are remembered. The first and the last
// passage are always parsed, so a smaller request would gain little.
const leastHistoryBody = 32 << 10

// A knownPassage is a passage of an earlier body, with the digests of that body up to its start and its end.
type knownPassage struct {
	start, end digest
	passage    *wire.Passage
}

// knownPassages holds the passages of all callers by their start. A new one can replace any other in its bucket.
var knownPassages [1 << 13][4]atomic.Pointer[knownPassage]

// findPassage returns the passage that has followed a digest, or nil, and the slot for such a passage.
func findPassage(start digest) (*knownPassage, *atomic.Pointer[knownPassage]) {
	bucket := &knownPassages[start[0]%uint64(len(knownPassages))]
	for i := range bucket {
		known := bucket[i].Load()
		if known == nil || known.start == start { // Slots are filled in order, and never emptied.
			return known, &bucket[i]
		}
	}
	return nil, &bucket[mathrand.IntN(len(bucket))]
}

// historyScope is what two requests must have in common to share passages.
type historyScope struct {
	caller Caller
	route  wire.Route
}

var scopeSeed = maphash.MakeSeed()

// history follows one body. It implements wire.History.
type history struct {
	hasher
	position   digest // of the scope, and of the body so far
	spareBytes int    // how much may still be hashed in vain, so that reading a body takes linear time
}

// OpenHistory returns the passages of a caller's earlier requests on a route, for reading one body of this size. It
// returns nil if the cache is not used.
func (c *Cache) OpenHistory(from Caller, rt *wire.Route, size int) wire.History {
	if c == nil || size < leastHistoryBody {
		return nil
	}
	scope := maphash.Comparable(scopeSeed, historyScope{caller: from, route: *rt})
	return &history{cache: c, position: digest{scope}, spareBytes: size}
}

// extendDigest returns the digest of the body so far, followed by next.
func (h *history) extendDigest(next []byte) digest {
	binary.LittleEndian.PutUint64(h.nonce[:], h.position[0])
	binary.LittleEndian.PutUint32(h.nonce[8:], uint32(h.position[1]))
	return h.computeDigest(next)
}

// Advance implements wire.History.
func (h *history) Advance(read []byte, skippable *wire.Passage) {
	end := h.extendDigest(read)
	if skippable != nil {
		_, slot := findPassage(h.position)
		slot.Store(&knownPassage{start: h.position, end: end, passage: skippable})
	}
	h.position = end
}

// Recall implements wire.History.
func (h *history) Recall(rest []byte) *wire.Passage {
	known, _ := findPassage(h.position)
	if known == nil || known.passage.Size > min(len(rest), h.spareBytes) {
		return nil
	}
	if h.extendDigest(rest[:known.passage.Size]) != known.end {
		h.spareBytes -= known.passage.Size
		return nil
	}
	h.position = known.end
	return known.passage
}

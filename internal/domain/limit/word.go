package limit

import (
	"time"
)

// Limits for messages of other gateways.
const (
	maxPeers   = 256
	maxCount   = 1 << 53
	maxWindow  = 32 * 24 * time.Hour
	maxBuckets = 1 << 20 // that only other gateways have counted
	maxParts   = 1 << 14
	maxJump    = 1 << 32 // rounds that a gateway may be ahead
	wordCounts = 500     // counts in one Word; one with a reserved part is two on the bus
	wordValues = 4000    // values in one Word
)

// Word is a message from one gateway to the others: its claims in a round or, if To is set,
// what it knows about the counts of a gateway that has restarted.
type Word struct {
	Gateway, Boot string
	To            string
	Ask           bool // asks To to repeat everything after Round
	Round         uint64
	Prev          uint64 // the round of the sender's previous message
	All           bool   // contains everything that the sender counts, not only changes
	Part, Parts   int
	Counts        []Count
}

// words splits counts into as many messages as needed.
func (f *Fleet) words(counts []Count, to string, all bool) (ws []Word) {
	for {
		n, size, values := 0, 0, 0
		for n < len(counts) && values < wordValues {
			size++
			if counts[n].Reserved > 0 {
				size++
			}
			if size > wordCounts {
				break
			}
			values += len(counts[n].Values)
			n++
		}
		ws = append(ws, Word{Gateway: f.name, Boot: f.boot, To: to, Round: f.round, Prev: f.spoken, All: all, Part: len(ws), Counts: counts[:n]})
		if counts = counts[n:]; len(counts) == 0 {
			break
		}
	}
	for i := range ws {
		ws[i].Parts = len(ws)
	}
	return ws
}

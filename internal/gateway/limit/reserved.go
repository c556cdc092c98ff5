package limit

import (
	"math"
	"slices"
)

// Everybody is the value of Word.To for messages that tell which part of a gateway's claims is
// only reserved. Older gateways take it for another gateway's name, and ignore such messages.
// They only affect how soon a refused call is told to try again: so lost ones are not
// requested again.
const Everybody = "*"

// reservedWords returns these messages, for buckets that are more than half full.
func (f *Fleet) reservedWords(all bool) []Word {
	var counts []Count
	for _, b := range f.looked {
		b.mu.Lock()
		n := min(b.reserved, b.sum)
		if near := b.sum+b.othersLocked(f.l.Now(f.last)) > b.spec.Limit/2; !near {
			n = 0
		}
		if n != b.toldReserved || all && n > 0 {
			b.toldReserved = n
			counts = append(counts, Count{Hash: b.hash, N: n, Window: b.spec.Window})
		}
		b.mu.Unlock()
	}
	f.looked = f.looked[:0]
	if len(counts) == 0 {
		return nil
	}
	return f.words(counts, Everybody, false)
}

// hearReserved stores which part of another gateway's claims is only reserved.
func (f *Fleet) hearReserved(gateway string, counts []Count) {
	p := f.peers[gateway]
	if p == nil {
		return
	}
	for _, c := range counts {
		b, ok := f.l.hashed.Load(c.Hash)
		if !ok || c.N < 0 {
			continue
		}
		b.mu.Lock()
		if i := slices.IndexFunc(b.others, func(o claim) bool { return o.of == p }); i >= 0 {
			b.others[i].reserved = min(c.N, b.others[i].n)
		}
		b.mu.Unlock()
	}
}

func (w *Word) sound() bool {
	return w.Gateway != "" && len(w.Gateway) <= 64 && len(w.Boot) <= 64 && w.Parts > 0 && w.Parts <= maxParts && w.Part >= 0 && w.Part < w.Parts &&
		w.Round < math.MaxUint64/2 && len(w.Counts) <= wordCounts
}

package limit

import (
	"math"
	"slices"
	"strings"
)

// Everybody is the value of Word.To for the messages in which release 0.4 and earlier ones tell which part of their
// claims is only reserved. Such a message follows its claims, and is not repeated if it gets lost.
const Everybody = "*"

// tellsReserved comes before aggregates in Boot. It marks gateways that send and read [Count.Reserved].
const tellsReserved = "+r"

func readsReserved(boot string) bool {
	return strings.HasSuffix(boot, tellsReserved+aggregates+usersApart)
}

// findUnusedLocked returns the part of this gateway's claim that might not be used: the reservations of running
// requests, and the quota that no request has taken.
func (b *bucket) findUnusedLocked() int64 { return max(0, min(b.reserved, b.sum)+b.rest) }

// tellOlderGateways returns the reserved parts of a round's claims, if a gateway takes part that cannot read them
// in the claims.
func (f *Fleet) tellOlderGateways(claims []Count) []Word {
	isNeeded := false
	for _, p := range f.peers {
		isNeeded = isNeeded || p.live && !readsReserved(p.boot)
	}
	if !isNeeded || len(claims) == 0 {
		return nil
	}
	reserved := make([]Count, len(claims))
	for i, c := range claims {
		reserved[i] = Count{Hash: c.Hash, N: c.Reserved, Window: c.Window}
	}
	return f.words(reserved, Everybody, false)
}

// hearReserved stores which part of an older gateway's claims is only reserved.
func (f *Fleet) hearReserved(gateway string, counts []Count) {
	p := f.peers[gateway]
	if p == nil || readsReserved(p.boot) {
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
			f.l.noteHeard(b.others[i].window)
		}
		b.mu.Unlock()
	}
}

func (w *Word) sound() bool {
	return w.Gateway != "" && len(w.Gateway) <= 64 && len(w.Boot) <= 64 && w.Parts > 0 && w.Parts <= maxParts && w.Part >= 0 && w.Part < w.Parts &&
		w.Round < math.MaxUint64/2 && len(w.Counts) <= wordCounts
}

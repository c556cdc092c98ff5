package calledtools

import "hash/maphash"

// seed keys all hashes of calls. It is random and never stored, so nobody can test a guess of the arguments against a hash.
var seed = maphash.MakeSeed()

// maxFollowed is how many sessions Repeats remembers at least. It keeps at most twice as many.
const maxFollowed = 1 << 14

// Repeats remembers the last tool calls of recently active sessions. The zero value is ready. It is not safe for
// concurrent use.
type Repeats struct {
	recent, earlier map[uint64]uint64 // a hash of a response's calls, by a hash of its Origin
}

// Origin is a sequence of tool calls. An agent that uses both the proxy and a hook shows each call to both.
type Origin struct {
	Org, Session string
	IsHook       bool
}

// Note remembers the calls of a response, and reports whether the previous response of the same origin had exactly
// the same calls. Responses without calls do not count.
func (r *Repeats) Note(origin Origin, list *List) (isRepeat bool) {
	if origin.Session == "" || len(list.Calls) == 0 && !list.Incomplete {
		return false
	}
	var calls uint64 // 0 stands for unknown calls.
	for _, hash := range list.Hashes {
		calls = maphash.Comparable(seed, [2]uint64{calls, hash})
	}
	key := maphash.Comparable(seed, origin)
	previous, isRecent := r.recent[key]
	if !isRecent {
		previous = r.earlier[key]
	}
	if r.recent == nil || len(r.recent) >= maxFollowed {
		r.earlier = r.recent
		r.recent = map[uint64]uint64{}
	}
	r.recent[key] = calls
	return calls != 0 && calls == previous && !list.Incomplete
}

package failover

import (
	"slices"
	"sync/atomic"
)

// Source says where a request comes from, as four hashes from the widest to the narrowest: the organization, the
// caller within it, the shape of the request, and the end user whom the caller names. The last two are 0 if the shape
// is not known. A caller that names other users can widen a scope only among its own requests.
type Source [4]uint64

// Hash adds texts to a hash. The result is never 0, and is the same in every process, because it is saved.
func Hash(hash uint64, texts ...string) uint64 {
	const prime = 1099511628211 // of FNV
	for _, text := range texts {
		for i := range len(text) {
			hash = (hash ^ uint64(text[i])) * prime
		}
		hash = (hash ^ 0x100) * prime
	}
	return max(hash, 1)
}

// scope is the beginning of a Source, and contains all sources that begin so. The empty scope contains every source.
type scope []uint64

// nobody contains no source.
var nobody = scope{0}

func (s scope) contains(source Source) bool {
	return len(s) <= len(source) && slices.Equal(s, scope(source[:len(s)]))
}

// mayContain is contains, but takes an unknown shape for any shape.
func (s scope) mayContain(source Source) bool {
	if source[2] == 0 && len(s) > 2 {
		s = s[:2]
	}
	return s.contains(source)
}

// join returns the narrowest scope that contains both.
func (s scope) join(other scope) scope {
	if slices.Equal(s, nobody) {
		return other
	}
	n := 0
	for n < min(len(s), len(other)) && s[n] == other[n] {
		n++
	}
	return s[:n]
}

// findMember returns what tells a source from the others in the scope, or 0 if nothing does.
func (s scope) findMember(source Source) uint64 {
	if len(s) >= len(source) {
		return 0
	}
	return source[len(s)]
}

// recentFailures has the sources of the last failures. The thresholds of a failover imply that it is full of new ones.
type recentFailures struct {
	next    atomic.Uint64
	sources [minRequests / 2]atomic.Pointer[Source]
}

func (r *recentFailures) add(source Source) {
	r.sources[(r.next.Add(1)-1)%uint64(len(r.sources))].Store(&source)
}

// findScope returns the narrowest scope that contains at least quorum of the last count failures.
func (r *recentFailures) findScope(count, quorum int) scope {
	var last []Source
	next := r.next.Load()
	for back := range min(uint64(count), next) {
		if source := r.sources[(next-1-back)%uint64(len(r.sources))].Load(); source != nil {
			last = append(last, *source)
		}
	}
	for length := len(Source{}); length > 0; length-- {
		for _, source := range last {
			candidate := scope(source[:length])
			outside := 0
			for _, other := range last {
				if !candidate.contains(other) {
					outside++
				}
			}
			if source[length-1] != 0 && outside <= count-quorum {
				return candidate
			}
		}
	}
	return nil
}

// formSet remembers the forms of request that a model has answered. A new form may replace an older one.
type formSet struct {
	any   atomic.Bool
	slots [256]atomic.Uint64
}

func (f *formSet) findSlot(form uint64) *atomic.Uint64 {
	return &f.slots[(form^form>>32)%uint64(len(f.slots))]
}

func (f *formSet) add(form uint64) {
	if slot := f.findSlot(form); slot.Load() != form {
		slot.Store(form)
		f.any.Store(true)
	}
}

// mayContain is also true while the set is empty, because a new process cannot know what has worked before.
func (f *formSet) mayContain(form uint64) bool {
	return !f.any.Load() || f.contains(form)
}

func (f *formSet) contains(form uint64) bool { return f.findSlot(form).Load() == form }

package hold

import "sync"

// Releases stores which texts a person has let pass a filter. Clients send the whole
// conversation with each call, and no one should be asked about the same text twice; new text
// is still checked. A release counts for the same key, session and filter, on this gateway,
// until it restarts. Texts are stored as hashes. The zero value is ready, and safe for
// concurrent use.
type Releases struct {
	mu sync.Mutex
	by map[uint64]*release // by filter and session; a session may have several ids
	n  uint64
}

type release struct {
	texts map[uint64]struct{}
	used  uint64 // the value of Releases.n when it was last used
}

// Limits of what is stored. Beyond them, a person is asked again.
const (
	mostReleases = 2048    // filters and sessions
	mostTexts    = 1 << 12 // for each of them
)

// Texts returns what was released under these keys. The maps are no longer changed.
func (r *Releases) Texts(names []uint64) (all []map[uint64]struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range names {
		if one := r.by[name]; one != nil {
			r.n++
			one.used = r.n
			all = append(all, one.texts)
		}
	}
	return all
}

// Add stores the hashes of released texts under each of the keys.
func (r *Releases) Add(names, sums []uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by == nil {
		r.by = map[uint64]*release{}
	}
	for _, name := range names {
		texts := make(map[uint64]struct{}, len(sums))
		for _, sum := range sums[:min(len(sums), mostTexts)] {
			texts[sum] = struct{}{}
		}
		if one := r.by[name]; one != nil {
			for sum := range one.texts {
				if len(texts) >= mostTexts {
					break
				}
				texts[sum] = struct{}{}
			}
		} else if len(r.by) >= mostReleases {
			r.forgetLocked()
		}
		r.n++
		r.by[name] = &release{texts, r.n}
	}
}

// forgetLocked deletes the entry that was not used for the longest time.
func (r *Releases) forgetLocked() {
	oldest, since := uint64(0), r.n+1
	for name, one := range r.by {
		if one.used < since {
			oldest, since = name, one.used
		}
	}
	delete(r.by, oldest)
}

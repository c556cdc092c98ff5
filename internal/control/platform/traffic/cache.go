package traffic

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
)

// cache keeps answers of the gateways for a short time, by question, since every open page asks the same
// again and again. Equal questions that come at once share one answer.
type cache[Q comparable, A any] struct {
	mu sync.Mutex
	by map[Q]*gathered[A]
}

type gathered[A any] struct {
	at   time.Time
	once sync.Once
	v    *A
	err  error

	whole atomic.Bool // all gateways have answered
}

const (
	kept        = 2 * time.Second
	keptLongest = time.Minute
	mostKept    = 64 // answers
)

// get returns an answer that is younger than age, or the one that gather finds now. One that lacks a
// gateway is never older than kept. It is shared and read-only.
func (k *cache[Q, A]) get(ask Q, now time.Time, age time.Duration, gather func() (*A, []api.MissingRecord, error)) (*A, error) {
	k.mu.Lock()
	a := k.by[ask]
	if a != nil && !a.whole.Load() {
		age = min(age, kept)
	}
	if a == nil || now.Sub(a.at) >= age || now.Before(a.at) {
		for other, old := range k.by {
			if now.Sub(old.at) >= keptLongest || len(k.by) >= mostKept {
				delete(k.by, other)
			}
		}
		if k.by == nil {
			k.by = map[Q]*gathered[A]{}
		}
		a = &gathered[A]{at: now}
		k.by[ask] = a
	}
	k.mu.Unlock()
	a.once.Do(func() {
		var missing []api.MissingRecord
		a.v, missing, a.err = gather()
		a.whole.Store(a.err == nil && !slices.ContainsFunc(missing, func(m api.MissingRecord) bool { return m.Until.IsZero() }))
	})
	return a.v, a.err
}

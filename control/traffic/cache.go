package traffic

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/order"
)

// cache keeps answers about traffic for a short time, since every open page asks the same
// again and again. Equal questions that come at once share one answer. When a new slot begins, the
// question is another one, so only the last slot of an answer can be out of date.
type cache struct {
	mu sync.Mutex
	by map[order.TrafficAsk]*counted
}

type counted struct {
	at   time.Time
	once sync.Once
	v    *api.Traffic
	err  error

	whole atomic.Bool // all gateways have answered
}

const (
	kept        = 2 * time.Second
	keptLongest = time.Minute
	mostKept    = 64 // answers
)

// get returns an answer that is younger than age, or the one that count finds now. One that lacks a
// gateway is never older than kept. It is shared and read-only.
func (k *cache) get(ask order.TrafficAsk, now time.Time, age time.Duration, count func() (*api.Traffic, error)) (*api.Traffic, error) {
	k.mu.Lock()
	a := k.by[ask]
	if a != nil && !a.whole.Load() {
		age = kept
	}
	if a == nil || now.Sub(a.at) >= age || now.Before(a.at) {
		for other, old := range k.by {
			if now.Sub(old.at) >= keptLongest || len(k.by) >= mostKept || now.Sub(other.Since) > time.Duration(other.Slots*other.Slot)*time.Second {
				delete(k.by, other)
			}
		}
		if k.by == nil {
			k.by = map[order.TrafficAsk]*counted{}
		}
		a = &counted{at: now}
		k.by[ask] = a
	}
	k.mu.Unlock()
	a.once.Do(func() {
		a.v, a.err = count()
		a.whole.Store(a.err == nil && !slices.ContainsFunc(a.v.Missing, func(m api.MissingRecord) bool { return m.Until.IsZero() }))
	})
	return a.v, a.err
}

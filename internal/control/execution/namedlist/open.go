package namedlist

import (
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"

	"andon/correction"
	"andon/internal/control/state"
)

// lazyList reads its entries when they are first needed, because lists can be large.
type lazyList struct {
	dimension string
	read      func() correction.List // returns nil if the list cannot be read
}

// Dimension implements correction.List.
func (l *lazyList) Dimension() string { return l.dimension }

// Has implements correction.List.
func (l *lazyList) Has(value string) bool { return l.read() != nil && l.read().Has(value) }

// HasPairs implements correction.List.
func (l *lazyList) HasPairs() bool { return l.read() != nil && l.read().HasPairs() }

// HasAddr implements correction.List.
func (l *lazyList) HasAddr(ip netip.Addr) bool { return l.read() != nil && l.read().HasAddr(ip) }

// OpenAll returns every list, for one evaluation. Afterwards, findError reports whether that has used a list that could
// not be read, which makes its result wrong. The caller must not hold mu, neither now nor during the evaluation.
func (c *Service) OpenAll() (lists correction.Lists, findError func() error) {
	lists = correction.Lists{}
	var failure atomic.Pointer[error]
	failure.Store(new(error))
	c.View(func(s *state.State) {
		for name, l := range s.Lists {
			digest := l.Digest
			lists[name] = &lazyList{dimension: l.Dimension, read: sync.OnceValue(func() correction.List {
				c.Store.reading.Lock()
				defer c.Store.reading.Unlock()
				set, err := c.Store.set(digest)
				if err != nil {
					failure.Store(new(fmt.Errorf("the control plane cannot read one of its lists: %w", err)))
					return nil
				}
				return set
			})}
		}
	})
	return lists, func() error { return *failure.Load() }
}

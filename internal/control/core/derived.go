package core

import (
	"slices"
	"sync/atomic"

	"andon/internal/control/state"
)

// Derived keeps a value that follows from the state alone, until the ledger has another entry. It
// spares readers a search through years of history; it must not depend on the clock or on the reader.
// The zero value is ready to use.
type Derived[T any] struct{ last atomic.Pointer[derived[T]] }

type derived[T any] struct {
	of    *state.State
	size  uint64
	value T
}

// Of returns the value for a state, which is shared and read-only. compute must be the same function
// in each call.
func (d *Derived[T]) Of(s *state.State, compute func(*state.State) T) T {
	last := d.last.Load()
	if last == nil || last.of != s || last.size != s.Size {
		last = &derived[T]{s, s.Size, compute(s)}
		d.last.Store(last)
	}
	return last.value
}

// YieldReadLock lets a waiting command run during a long walk through history. Call it only inside View.
// The state may have changed when YieldReadLock returns.
func (c *Core) YieldReadLock() {
	c.mu.RUnlock()
	c.mu.RLock()
}

// Unended returns the corrections whose end is not in the ledger, in the order of acceptance. Some may
// not have begun, or may just have expired. The list is read-only.
func (c *Core) Unended(s *state.State) []*state.Record {
	return c.unended.Of(s, func(s *state.State) []*state.Record { return slices.Clone(s.Unended) })
}

package core

import "andon/internal/control/state"

// View calls read with the state locked for reading. The lock also guards what other packages know of gateways,
// and it is released even if read panics.
//
// A stop waits for every reader, so read must return within milliseconds. It must not call View again, because a
// command that waits between the two calls would block both forever.
func (c *Core) View(read func(s *state.State)) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	read(c.State)
}

// Read is [Core.View] for a function with a result.
func Read[T any](c *Core, read func(s *state.State) T) T {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return read(c.State)
}

// ReadPair is [Core.View] for a function with two results, such as a value and an error.
func ReadPair[A, B any](c *Core, read func(s *state.State) (A, B)) (A, B) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return read(c.State)
}

// Lock locks for changing what other packages know of gateways. Only commands change the state itself.
func (c *Core) Lock() { c.mu.Lock() }

// Unlock undoes Lock.
func (c *Core) Unlock() { c.mu.Unlock() }

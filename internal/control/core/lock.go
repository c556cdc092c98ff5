package core

import "andon/internal/control/state"

// View calls read with the state locked for reading. The lock also guards what other packages know of gateways,
// and it is released even if read panics.
//
// A stop waits for every reader, so read must return within milliseconds. It must not call View again, because a
// command that waits between the two calls would block both forever. It must not keep s after it returns.
func (c *Core) View(read func(s *state.State)) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	read(c.state)
}

// Read is [Core.View] for a function with a result.
func Read[T any](c *Core, read func(s *state.State) T) T {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return read(c.state)
}

// ReadPair is [Core.View] for a function with two results, such as a value and an error.
func ReadPair[A, B any](c *Core, read func(s *state.State) (A, B)) (A, B) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return read(c.state)
}

// Update is [Core.View] with the lock held exclusively, so that update may change what other packages know of gateways.
// It must not change the state itself, because a running command reads that without the lock.
func (c *Core) Update(update func(s *state.State)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	update(c.state)
}

// UpdateValue is [Core.Update] for a function with a result.
func UpdateValue[T any](c *Core, update func(s *state.State) T) T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return update(c.state)
}

// UpdatePair is [Core.Update] for a function with two results, such as a value and an error.
func UpdatePair[A, B any](c *Core, update func(s *state.State) (A, B)) (A, B) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return update(c.state)
}

// BetweenCommands waits for the running command, and calls read before the next one starts. Like a command, read may
// read the state, but needs View for what other packages know of gateways. It must not call Execute.
func (c *Core) BetweenCommands(read func(s *state.State)) {
	c.command.Lock()
	defer c.command.Unlock()
	read(c.state)
}

// KeyIndex returns the index of API keys, for use without the state's lock. The caller must not hold that lock.
func (c *Core) KeyIndex() *state.KeyIndex {
	return Read(c, func(s *state.State) *state.KeyIndex { return s.KeyIndex })
}

//go:build !linux

package socket

// Watcher declines every connection on this system.
type Watcher struct{}

// NewWatcher returns nil.
func NewWatcher() *Watcher { return nil }

// Add reports false.
func (*Watcher) Add(*Conn, func()) bool { return false }

// Remove does nothing.
func (*Watcher) Remove(c *Conn) { c.watched = 0 }

// Close does nothing.
func (*Watcher) Close() {}

//go:build !linux

package socket

// Unacknowledged returns 0, because this system does not tell what the peer has acknowledged.
func (c *Conn) Unacknowledged() int { return 0 }

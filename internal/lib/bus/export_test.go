package bus

import "github.com/nats-io/nats.go"

// Conn returns the raw connection, with which a test can break the rules that a Bus follows.
func (b *Bus) Conn() *nats.Conn { return b.nc }

// SetPendingBytes limits the unread bytes of each later subscription.
func (b *Bus) SetPendingBytes(limit int) { b.pending = limit }

// Package bustest lets the bus reconnect in the bubbles of package synctest. Only tests import it, for its side effect.
//
// After each reconnection, the NATS client flushes with a timeout, and takes the timer from a global pool. Go ends the
// process if a timer of one bubble is used outside of it, and the client has no option to avoid the pool. So this
// package makes the pool hand out one timer that belongs to no bubble. The flush then ends only with the server's
// answer or with the connection, and the client ignores its result anyway.
//
// Package bus uses no other pooled timer. A test that calls the NATS client itself must use the methods that take a
// context. Delete this package once the client no longer pools its timers.
package bustest

import (
	"sync"
	"time"
	_ "unsafe" // for go:linkname

	_ "github.com/nats-io/nats.go" // It owns the pool.
)

//go:linkname natsTimers github.com/nats-io/nats%2ego.globalTimerPool
var natsTimers sync.Pool

func init() {
	timer := time.NewTimer(0)
	natsTimers.New = func() any { return timer }
}

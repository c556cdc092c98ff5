package warning

import (
	"sync"
	"time"

	"andon/order"
)

// Overloads turns a running total of refused requests into the report for a heartbeat. The zero value is ready, and
// is safe for concurrent use.
type Overloads struct {
	mu      sync.Mutex
	total   int64
	current order.Overload
}

// Report returns the current overload, and whether it has just begun. It returns nil once total has not risen for
// order.OverloadWindow.
func (o *Overloads) Report(total, maxBuffered int64, now time.Time) (report *order.Overload, isNew bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now.Sub(o.current.LastAt) >= order.OverloadWindow {
		o.current = order.Overload{}
	}
	if total > o.total {
		isNew = o.current.Requests == 0
		o.current = order.Overload{Requests: o.current.Requests + total - o.total, LastAt: now.UTC(), MaxBuffered: maxBuffered}
		o.total = total
	}
	if o.current.Requests == 0 {
		return nil, false
	}
	return new(o.current), isNew
}

package record

import (
	"sync"
	"time"

	"andon/order"
)

// missedChecks counts the unchecked tool calls of the last hour. The zero value is ready, and safe for concurrent use.
type missedChecks struct {
	mu      sync.Mutex
	minutes [60]missedMinute // by the minute of the hour
	request string           // the latest that had one
}

// missedMinute is the number of unchecked tool calls in one minute.
type missedMinute struct {
	start time.Time
	calls int64
}

// add counts the unchecked tool calls of a request.
func (m *missedChecks) add(calls int, request string, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	start := now.Truncate(time.Minute)
	minute := &m.minutes[start.Minute()]
	if !minute.start.Equal(start) {
		*minute = missedMinute{start: start}
	}
	minute.calls += int64(calls)
	m.request = request
}

// ReportUnchecked returns the tool calls of the last hour that were not fully checked. r may be nil.
func (r *Recorder) ReportUnchecked() (report order.UncheckedCalls) {
	if r == nil {
		return report
	}
	now := r.cfg.Now()
	r.missed.mu.Lock()
	defer r.missed.mu.Unlock()
	for _, minute := range &r.missed.minutes {
		if now.Sub(minute.start) < time.Hour {
			report.Count += minute.calls
			report.Request = r.missed.request
		}
	}
	return report
}

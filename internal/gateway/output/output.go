// Package output counts the tokens that each upstream has generated for a gateway, so that the control plane can
// compare them with the upstream's own count. An attempt costs one lock-free lookup and a few atomic additions.
package output

import (
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"

	"andon/order"
)

// Key names a configured model at an upstream. Model is "" for all models that are not configured, so callers cannot
// add keys.
type Key struct{ Upstream, Model string }

// Counter counts the attempts and the tokens of one Key.
type Counter struct {
	tokens    atomic.Int64
	estimated atomic.Int64
	ended     atomic.Int64
	running   atomic.Int64
	lastEnd   atomic.Int64 // nanoseconds after epoch; 0: no attempt has ended
}

// epoch turns the monotonic clock into a number. Only differences matter, so the number may be negative.
var epoch = time.Now()

// maxAttemptTokens keeps an upstream's absurd usage from overflowing a total.
const maxAttemptTokens = 1 << 31

// End counts an attempt that has ended, with the tokens that the upstream has reported and those that are estimated.
func (c *Counter) End(reported, estimated int64) {
	reported = min(max(reported, 0), maxAttemptTokens)
	estimated = min(max(estimated, 0), maxAttemptTokens)
	c.tokens.Add(reported + estimated)
	c.estimated.Add(estimated)
	c.ended.Add(1)
	c.lastEnd.Store(int64(time.Since(epoch)))
	c.running.Add(-1)
}

// Cancel ends an attempt that has not used the model after all. It does not count as ended, because the control plane
// expects the upstream to have counted something for such attempts.
func (c *Counter) Cancel() {
	c.lastEnd.Store(int64(time.Since(epoch)))
	c.running.Add(-1)
}

// describe reads in the opposite order of End. So an attempt is always in Running or in Tokens, and Estimated never
// exceeds Tokens.
func (c *Counter) describe(row *order.ModelOutput) {
	row.Running = c.running.Load()
	if lastEnd := time.Duration(c.lastEnd.Load()); lastEnd != 0 {
		row.IdleMS = (time.Since(epoch) - lastEnd).Milliseconds()
	}
	row.Ended = c.ended.Load()
	row.Estimated = c.estimated.Load()
	row.Tokens = c.tokens.Load()
}

// Totals has the counters of a gateway's process. It is safe for concurrent use.
type Totals struct {
	counters *xsync.Map[Key, *Counter]
}

// New returns empty totals.
func New() *Totals { return &Totals{counters: xsync.NewMap[Key, *Counter]()} }

// Begin counts an attempt as running. The caller must call End or Cancel on the result.
func (t *Totals) Begin(key Key) *Counter {
	counter := t.findCounter(key)
	counter.running.Add(1)
	return counter
}

func (t *Totals) findCounter(key Key) *Counter {
	counter, ok := t.counters.Load(key)
	if !ok {
		counter, _ = t.counters.LoadOrStore(key, new(Counter))
	}
	return counter
}

// Report adds the counts to the rows of the configured models. It appends a row for every other counter of their
// upstreams, such as that of a model which a reload has removed. jobs has the number of background jobs that run for
// each key. Report returns nil if there are too many rows for a heartbeat.
func (t *Totals) Report(configured []order.ModelOutput, jobs map[Key]int64) *order.OutputTotals {
	rows := configured
	isListed := map[Key]bool{}
	isUpstream := map[string]bool{}
	for _, row := range rows {
		isListed[Key{row.Upstream, row.Model}] = true
		isUpstream[row.Upstream] = true
	}
	for key := range t.counters.Range {
		if !isListed[key] && (isUpstream[key.Upstream] || key.Model == "") {
			rows = append(rows, order.ModelOutput{Upstream: key.Upstream, Model: key.Model})
		}
	}
	if len(rows) > order.MaxModelOutputs {
		return nil
	}
	for i := range rows {
		key := Key{rows[i].Upstream, rows[i].Model}
		t.findCounter(key).describe(&rows[i])
		if jobs[key] > 0 {
			rows[i].Running += jobs[key]
			rows[i].IdleMS = 0
		}
	}
	return &order.OutputTotals{Models: rows}
}

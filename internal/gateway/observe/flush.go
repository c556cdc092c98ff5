package observe

// maxFlushes limits the calls of Flush that wait at each stage.
const maxFlushes = 256

// flush is a call of Flush that waits for the control plane.
type flush struct {
	file uint64 // the last batch that must be confirmed, as in queuedBatch
	done func()
}

// Flush sends the totals of all requests that have ended, without waiting for the end of their period. It returns at
// once, and calls done, which must not block, when the control plane has stored them. If the gateway has a large
// backlog or shuts down, done may never be called.
func (c *Collector) Flush(done func()) {
	select {
	case c.flushes <- done:
	default:
	}
}

// flushTotals ends the period of the totals, and passes everything to the outbox.
func (w *worker) flushTotals(done func()) {
	if w.collector.outbox.loadRoom() != roomForAll {
		return
	}
	now := w.drainQueues()
	w.endTrafficPeriod(now)
	w.emitBatches(now, now.Add(-maxQueueDelay), false)
	w.collector.batches <- batch{sealed: now, complete: w.complete, flushed: done}
}

// finishFlushes ends the flushes whose batches have all been confirmed.
func (o *outbox) finishFlushes() {
	for len(o.flushes) > 0 && (len(o.queue) == 0 || o.queue[0].file > o.flushes[0].file) {
		o.flushes[0].done()
		o.flushes = o.flushes[1:]
	}
}

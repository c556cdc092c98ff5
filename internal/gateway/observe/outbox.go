package observe

import (
	"context"
	"encoding/json/v2"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"andon/order"
)

// These constants limit the bytes of batches that wait for the control plane. Beyond a limit, another eighth is
// available for counts without callers.
const (
	DiskBytes   = 64 << 20
	MemoryBytes = 16 << 20 // MemoryBytes applies while the disk cannot be written.
)

const (
	sendTimeout     = 5 * time.Second
	maxBackoff      = 5 * time.Second        // maxBackoff is the longest pause between two failed attempts.
	spoolAfter      = 500 * time.Millisecond // A batch that has waited this long is written to disk.
	shutdownTimeout = 5 * time.Second        // shutdownTimeout limits the sending of all batches at shutdown.
	lastSendTimeout = 2 * time.Second        // lastSendTimeout limits the sending of each one.
	finalTimeout    = 500 * time.Millisecond // finalTimeout limits the last message, which has no signals.
	maxMergedBytes  = 32 << 10               // Small queued batches are merged up to this size.
)

// room says what the outbox can still accept.
type room int32

const (
	roomForAll room = iota
	roomForCounts
	roomForNothing
)

// batch is a group of signals and gaps that the worker passes to the outbox. Their ages count back from sealed.
type batch struct {
	signals  []order.GatewaySignal
	gaps     []order.SignalGap
	size     int // size is an upper bound for the size in JSON.
	sealed   time.Time
	complete time.Time // All older observations are in this batch or an earlier one.
	final    bool      // final is the last batch before shutdown.
	flushed  func()    // flushed is the argument of Flush, in an empty batch that follows its signals.
}

func (b *batch) isEmpty() bool { return len(b.signals)+len(b.gaps) == 0 }

// rebaseAges makes the ages count back from a later time. It changes copies of the slices, not the originals.
func (b *batch) rebaseAges(to time.Time) {
	ms := max(to.Sub(b.sealed).Milliseconds(), 0)
	b.signals = slices.Clone(b.signals)
	b.gaps = slices.Clone(b.gaps)
	b.sealed = b.sealed.Add(time.Duration(ms) * time.Millisecond)
	for i := range b.signals {
		b.signals[i].Age += ms
	}
	for i := range b.gaps {
		b.gaps[i].From += ms
		b.gaps[i].To += ms
	}
}

// queuedBatch is a batch that the control plane has not confirmed.
type queuedBatch struct {
	batch               // Its signals and gaps are nil while they are only on disk.
	boot         string // boot is "" for a batch from an earlier run that has not been read yet.
	number       uint64
	unsavedSince time.Time // unsavedSince is when it got content that is not on disk, or zero if all is saved.
	file         uint64    // file is the number of its file. Later batches have higher numbers.
	onDisk       int64     // onDisk is the size of its file in bytes, or 0 if it has none.
}

// outbox holds batches until the control plane has confirmed them, and sends them one at a time, oldest first. Only
// Deliver uses it, except that the worker reads the field room.
type outbox struct {
	gateway, boot string
	log           *slog.Logger
	metrics       *metrics
	spool

	queue              []*queuedBatch
	flushes            []flush   // oldest first
	number             uint64    // number is the number of this run's newest batch. 1 means that there is none.
	complete           time.Time // All older observations are in a batch.
	final              bool
	lost               int64 // lost counts the observations that were lost in this run.
	disk, memory       int64 // These count the queued bytes on disk and in memory.
	maxDisk, maxMemory int64
	room               atomic.Int32
}

func (o *outbox) openSpool(cfg Config, m *metrics) {
	o.gateway = cfg.Gateway
	o.boot = cfg.Boot
	o.log = cfg.Log
	o.metrics = m
	o.number = 1
	o.complete = time.Now()
	o.maxDisk = DiskBytes
	o.maxMemory = MemoryBytes
	o.spool.dir = cfg.Dir
	o.recoverBatches()
}

func (o *outbox) loadRoom() room { return room(o.room.Load()) }

// accountBytes adds the size of a batch to the queued bytes. If sign is -1, it subtracts the size.
func (o *outbox) accountBytes(q *queuedBatch, sign int64) {
	o.disk += sign * q.onDisk
	if !q.unsavedSince.IsZero() {
		o.memory += sign * int64(q.size)
	}
}

// updateRoom tells the worker how much room is left.
func (o *outbox) updateRoom() {
	r := roomForAll
	if o.disk >= o.maxDisk+o.maxDisk/8 || o.memory >= o.maxMemory+o.maxMemory/8 {
		r = roomForNothing
	} else if o.disk >= o.maxDisk || o.memory >= o.maxMemory {
		r = roomForCounts
	}
	if was := room(o.room.Swap(int32(r))); was == roomForAll && r != roomForAll {
		o.log.Error("the buffer for monitoring signals is full, so new signals omit the caller until the control plane catches up",
			"disk_bytes", o.disk, "memory_bytes", o.memory)
	}
	o.metrics.waiting.Set(float64(o.disk + o.memory))
}

// addBatch queues a batch, or merges it into the last queued one if both are small.
func (o *outbox) addBatch(b batch) {
	o.complete = b.complete
	o.final = b.final
	if b.flushed != nil && len(o.flushes) < maxFlushes {
		o.flushes = append(o.flushes, flush{file: o.lastFile, done: b.flushed})
	}
	if b.isEmpty() {
		return
	}
	for _, g := range b.gaps {
		o.lost += g.Lost
	}
	var q *queuedBatch
	if n := len(o.queue); n > 1 { // The first batch cannot be changed, because it may already have been sent.
		if last := o.queue[n-1]; last.boot == o.boot && !last.isEmpty() && last.size+b.size <= maxMergedBytes {
			q = last
			o.accountBytes(q, -1)
			q.rebaseAges(b.sealed)
			q.signals = append(q.signals, b.signals...)
			q.gaps = append(q.gaps, b.gaps...)
			q.size += b.size
			q.complete = b.complete
		}
	}
	if q == nil {
		o.number++
		o.lastFile++
		q = &queuedBatch{batch: b, boot: o.boot, number: o.number, file: o.lastFile}
		o.queue = append(o.queue, q)
	}
	if q.unsavedSince.IsZero() {
		q.unsavedSince = time.Now()
	}
	o.accountBytes(q, 1)
}

// buildMessage returns a batch in the form in which it is sent or stored at the time now.
func (o *outbox) buildMessage(q *queuedBatch, now time.Time) order.SignalBatch {
	b := q.batch
	b.rebaseAges(now)
	complete := max(now.Sub(b.complete).Milliseconds(), 0) + 1 // This rounds toward the past.
	m := order.SignalBatch{
		Gateway:  o.gateway,
		Boot:     q.boot,
		Number:   q.number,
		Signals:  b.signals,
		Gaps:     b.gaps,
		Complete: &complete,
		Clock:    now.UnixMilli(),
	}
	if q.boot == o.boot {
		m.Lost = o.lost
	}
	return m
}

// nextMessage returns the oldest batch as a message. If there is none, it returns a message that only says up to when
// the gateway has delivered everything.
func (o *outbox) nextMessage() order.SignalBatch {
	for len(o.queue) > 0 {
		if q := o.queue[0]; !q.isEmpty() || o.readBatch(q) {
			if len(o.queue) == 1 && q.boot == o.boot {
				q.complete = o.complete
			}
			return o.buildMessage(q, time.Now())
		}
	}
	now := time.Now()
	m := o.buildMessage(&queuedBatch{sealed: now, complete: o.complete, boot: o.boot, number: o.number}, now)
	m.Final = o.final
	return m
}

// confirmDelivery deletes a batch that the control plane has stored.
func (o *outbox) confirmDelivery(m *order.SignalBatch) {
	if len(m.Signals)+len(m.Gaps) == 0 {
		return
	}
	for i := range m.Signals {
		o.metrics.sent.WithLabelValues(m.Signals[i].Type).Add(float64(m.Signals[i].Count))
	}
	o.dropOldest()
}

// Ask sends a request to the control plane, and returns its response.
type Ask func(ctx context.Context, data []byte) ([]byte, error)

// sendBatch sends a batch, and reports whether the control plane has stored it.
func sendBatch(ctx context.Context, ask Ask, m *order.SignalBatch, timeout time.Duration) bool {
	data, err := json.Marshal(m)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	got, err := ask(ctx, data)
	var stored order.SignalsStored
	return err == nil && json.Unmarshal(got, &stored) == nil &&
		stored == order.SignalsStored{Boot: m.Boot, Number: m.Number}
}

// Deliver sends the batches that Collect makes, and stores those that have to wait. After ctx has ended and Collect
// has returned, it briefly tries to send the remaining batches, and stores those that it cannot send.
func (c *Collector) Deliver(ctx context.Context, ask Ask) {
	o := &c.outbox
	tick := time.NewTicker(spoolAfter)
	defer tick.Stop()
	var (
		inFlight  *order.SignalBatch
		result    = make(chan bool, 1)
		hasUpdate = true // There is something to send, even if it is only the time of completeness.
		backoff   time.Duration
		retryAt   time.Time
	)
	for {
		o.updateRoom()
		o.finishFlushes()
		if inFlight == nil && (hasUpdate || len(o.queue) > 0) && ctx.Err() == nil && !time.Now().Before(retryAt) {
			m := o.nextMessage()
			inFlight = &m
			hasUpdate = false
			go func() { result <- sendBatch(ctx, ask, &m, sendTimeout) }()
		}
		select {
		case b, open := <-c.batches:
			if open {
				o.addBatch(b)
				hasUpdate = true
				continue
			}
			if inFlight != nil && <-result {
				o.confirmDelivery(inFlight)
			}
			o.flushAtShutdown(context.WithoutCancel(ctx), ask)
			return
		case stored := <-result:
			if stored {
				o.confirmDelivery(inFlight)
				backoff = 0
			} else {
				backoff = min(backoff+spoolAfter, maxBackoff)
			}
			inFlight = nil
			retryAt = time.Now().Add(backoff)
		case now := <-tick.C:
			o.spoolBatches(now.Add(-spoolAfter))
			o.writeMarker(now)
		}
	}
}

// flushAtShutdown sends the queued batches, and stores those that it cannot send in time.
func (o *outbox) flushAtShutdown(ctx context.Context, ask Ask) {
	ctx, cancel := context.WithTimeout(ctx, shutdownTimeout)
	defer cancel()
	for last := false; !last && ctx.Err() == nil; {
		m := o.nextMessage()
		last = len(o.queue) == 0
		timeout := lastSendTimeout
		if last {
			timeout = finalTimeout
		}
		if !sendBatch(ctx, ask, &m, timeout) {
			break
		}
		o.confirmDelivery(&m)
	}
	if o.spoolBatches(time.Now()) {
		o.removeMarker()
	}
}

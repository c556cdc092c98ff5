package observe

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"

	"andon/order"
)

// How many bytes of batches wait for the control plane. Beyond that, an eighth more is for counts
// without names.
const (
	DiskBytes   = 64 << 20
	MemoryBytes = 16 << 20 // while the disk cannot be written
)

const (
	answerWithin = 5 * time.Second
	longestPause = 5 * time.Second        // between two attempts that fail
	storeAfter   = 500 * time.Millisecond // a batch that waits this long is written to disk
	lastAttempt  = 500 * time.Millisecond // for sending at a stop
	joinedBytes  = 32 << 10               // small batches that wait are joined up to this size
)

// room is what the outbox can still take.
type room int32

const (
	roomForAll room = iota
	roomForCounts
	roomForNothing
)

// batch is what the worker hands over. Its ages count back from sealed.
type batch struct {
	signals  []order.GatewaySignal
	gaps     []order.SignalGap
	size     int // bytes in JSON, at most
	sealed   time.Time
	complete time.Time
	final    bool
}

func (b *batch) empty() bool { return len(b.signals)+len(b.gaps) == 0 }

// age makes the ages count back from a later time. It leaves the slices that b had unchanged.
func (b *batch) age(to time.Time) {
	ms := max(to.Sub(b.sealed).Milliseconds(), 0)
	b.signals, b.gaps, b.sealed = slices.Clone(b.signals), slices.Clone(b.gaps), b.sealed.Add(time.Duration(ms)*time.Millisecond)
	for i := range b.signals {
		b.signals[i].Age += ms
	}
	for i := range b.gaps {
		b.gaps[i].From += ms
		b.gaps[i].To += ms
	}
}

// waiting is a batch that the control plane has not confirmed.
type waiting struct {
	batch         // without signals and gaps while they are only on disk
	boot   string // "": it is from an earlier start, and has not been read yet
	number uint64
	since  time.Time // when it got content that is not on disk; zero: all is
	file   uint64    // number of its file; they rise in the order of the batches
	onDisk int64     // bytes that its file takes; 0: it has none
}

// outbox holds batches until the control plane has confirmed them, and sends them one at a time, oldest
// first. Only Deliver uses it, except for room.
type outbox struct {
	gateway, boot string
	log           *slog.Logger
	metrics       *metrics
	spool

	queue            []*waiting
	number           uint64    // of the newest batch of this start; 1 stands for none
	complete         time.Time // all that is older is in a batch
	final            bool
	lost             int64 // since this start
	disk, memory     int64 // bytes that wait there
	maxDisk, maxHeld int64
	room             atomic.Int32
}

func (o *outbox) open(cfg Config, m *metrics) {
	o.gateway, o.boot, o.log, o.metrics, o.number, o.complete = cfg.Gateway, cfg.Boot, cfg.Log, m, 1, time.Now()
	o.maxDisk, o.maxHeld = DiskBytes, MemoryBytes
	o.spool.dir = cfg.Dir
	o.recover()
}

func (o *outbox) roomNow() room { return room(o.room.Load()) }

// account adds a batch to the bytes that wait, or with sign -1 takes it away.
func (o *outbox) account(w *waiting, sign int64) {
	if o.disk += sign * w.onDisk; !w.since.IsZero() {
		o.memory += sign * int64(w.size)
	}
}

// measure tells the worker how much room is left.
func (o *outbox) measure() {
	r := roomForAll
	if o.disk >= o.maxDisk+o.maxDisk/8 || o.memory >= o.maxHeld+o.maxHeld/8 {
		r = roomForNothing
	} else if o.disk >= o.maxDisk || o.memory >= o.maxHeld {
		r = roomForCounts
	}
	if was := room(o.room.Swap(int32(r))); was == roomForAll && r != roomForAll {
		o.log.Error("the buffer for monitoring signals is full, so new signals omit the caller until the control plane catches up", "disk_bytes", o.disk, "memory_bytes", o.memory)
	}
	o.metrics.waiting.Set(float64(o.disk + o.memory))
}

// put adds a batch of the worker.
func (o *outbox) put(b batch) {
	o.complete, o.final = b.complete, b.final
	if b.empty() {
		return
	}
	for _, g := range b.gaps {
		o.lost += g.Lost
	}
	var w *waiting
	if n := len(o.queue); n > 1 { // the first may have been sent
		if last := o.queue[n-1]; last.boot == o.boot && !last.empty() && last.size+b.size <= joinedBytes {
			w = last
			o.account(w, -1)
			w.age(b.sealed)
			w.signals, w.gaps, w.size, w.complete = append(w.signals, b.signals...), append(w.gaps, b.gaps...), w.size+b.size, b.complete
		}
	}
	if w == nil {
		o.number++
		o.files++
		w = &waiting{batch: b, boot: o.boot, number: o.number, file: o.files}
		o.queue = append(o.queue, w)
	}
	if w.since.IsZero() {
		w.since = time.Now()
	}
	o.account(w, 1)
}

// message returns a batch as it is sent, or stored, at the time now.
func (o *outbox) message(w *waiting, now time.Time) order.SignalBatch {
	b := w.batch
	b.age(now)
	complete := max(now.Sub(b.complete).Milliseconds(), 0) + 1 // rounded towards the past
	m := order.SignalBatch{Gateway: o.gateway, Boot: w.boot, Number: w.number, Signals: b.signals, Gaps: b.gaps, Complete: &complete, Clock: now.UnixMilli()}
	if w.boot == o.boot {
		m.Lost = o.lost
	}
	return m
}

// next returns the message to send: the oldest batch, else one that only says how complete the gateway is.
func (o *outbox) next() order.SignalBatch {
	for len(o.queue) > 0 {
		if w := o.queue[0]; !w.empty() || o.read(w) {
			if len(o.queue) == 1 && w.boot == o.boot {
				w.complete = o.complete
			}
			return o.message(w, time.Now())
		}
	}
	now := time.Now()
	m := o.message(&waiting{batch: batch{sealed: now, complete: o.complete}, boot: o.boot, number: o.number}, now)
	m.Final = o.final
	return m
}

// confirmed deletes a batch that the control plane has stored.
func (o *outbox) confirmed(m *order.SignalBatch) {
	if len(m.Signals)+len(m.Gaps) == 0 {
		return
	}
	for i := range m.Signals {
		o.metrics.sent.WithLabelValues(m.Signals[i].Type).Add(float64(m.Signals[i].Count))
	}
	o.drop()
}

// Ask sends a request to the control plane, and returns its answer.
type Ask func(ctx context.Context, data []byte) ([]byte, error)

// send sends a batch, and reports whether the control plane has stored it.
func send(ctx context.Context, ask Ask, m *order.SignalBatch) bool {
	data, err := json.Marshal(m)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	got, err := ask(ctx, data)
	var stored order.SignalsStored
	return err == nil && json.Unmarshal(got, &stored) == nil && stored == order.SignalsStored{Boot: m.Boot, Number: m.Number}
}

// Deliver sends the batches that Collect makes, and keeps those that wait. Once ctx has ended and
// Collect has returned, it tries briefly to send the rest, and stores what is left.
func (c *Collector) Deliver(ctx context.Context, ask Ask) {
	o := &c.outbox
	tick := time.NewTicker(storeAfter)
	defer tick.Stop()
	var (
		sent    *order.SignalBatch // the one that is being sent
		answer  = make(chan bool, 1)
		news    = true // there is something to tell, if only how complete it is
		pause   time.Duration
		notTill time.Time
	)
	for {
		o.measure()
		if sent == nil && (news || len(o.queue) > 0) && ctx.Err() == nil && !time.Now().Before(notTill) {
			m := o.next()
			sent, news = &m, false
			go func() { answer <- send(ctx, ask, &m) }()
		}
		select {
		case b, open := <-c.sealed:
			if open {
				o.put(b)
				news = true
				continue
			}
			if sent != nil && <-answer {
				o.confirmed(sent)
			}
			o.finish(context.WithoutCancel(ctx), ask)
			return
		case stored := <-answer:
			if stored {
				o.confirmed(sent)
				pause = 0
			} else {
				pause = min(pause+storeAfter, longestPause)
			}
			sent, notTill = nil, time.Now().Add(pause)
		case now := <-tick.C:
			o.store(now.Add(-storeAfter))
			o.mark(now)
		}
	}
}

// finish sends or stores all that waits.
func (o *outbox) finish(ctx context.Context, ask Ask) {
	ctx, cancel := context.WithTimeout(ctx, lastAttempt)
	defer cancel()
	for last := false; !last && ctx.Err() == nil; {
		m := o.next()
		if last = len(o.queue) == 0; !send(ctx, ask, &m) {
			break
		}
		o.confirmed(&m)
	}
	if o.store(time.Now()) {
		o.unmark()
	}
}

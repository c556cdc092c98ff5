package observe

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"andon/order"
	"andon/signaltype"
)

const (
	gather = 20 * time.Millisecond  // the worker's pause after it has emptied the queues
	alike  = 100 * time.Millisecond // within which alike observations are one signal
	slack  = 100 * time.Millisecond // that an observation may take from its time to its queue
	period = time.Second            // between two batches

	batchBytes = order.MaxSignalsBytes / 2
	maxPending = 1 << 14 // signals that wait for their batch
	maxName    = 256     // bytes of a name or value; callers choose some
)

// worker makes signals of observations, and batches of signals. Only Collect uses it.
type worker struct {
	c         *Collector
	pseudonym func(string) string

	calls    calls
	usual    baselines
	sessions sessions

	room     room // of the outbox, as it was when the first of pending came
	pending  []sight
	recent   map[likeness]int // index in pending of the last signal of each kind
	gaps     map[gapKind]*gap
	drained  time.Time // when the queues were last emptied
	sealed   time.Time // when the last batch with content was made
	complete time.Time // all that is older is in a batch
}

// likeness is what alike observations have in common.
type likeness struct{ kind, source, model, org, user, key, session, data string }

type gapKind struct{ kind, cause string }

// gap is what was lost between two times.
type gap struct {
	gapKind
	from, to      time.Time
	lost, unnamed int64
}

func (w *worker) open(cfg Config, c *Collector) {
	now := time.Now()
	*w = worker{c: c, pseudonym: cfg.Pseudonym, recent: map[likeness]int{}, gaps: map[gapKind]*gap{}, drained: now, complete: now}
	w.usual.open(cfg, now)
}

// Collect runs the worker until ctx ends, and then passes on what is left.
func (c *Collector) Collect(ctx context.Context) {
	defer func() {
		if ctx.Err() != nil { // else it is started again after a panic
			c.closing.Do(func() { close(c.sealed) })
		}
	}()
	w := &c.worker
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		ticked := false
		select {
		case <-ctx.Done():
			now := w.drain()
			w.sumUp(now)
			w.seal(now, true)
			w.usual.close()
			return
		case <-c.wake:
		case <-tick.C:
			ticked = true
		}
		now := w.drain()
		if w.calls.due(now) {
			w.sumUp(now)
		}
		if ticked || len(w.pending) > 0 && now.Sub(w.sealed) >= period { // at once after a quiet second
			w.seal(now, false)
		}
		if c.awake.Load() {
			time.Sleep(gather) // calls do not wake it meanwhile
			c.awake.Store(false)
			if w.drain(); len(w.pending) > 0 {
				c.rouse()
			}
		}
	}
}

// drain empties the queues, and returns the time at which it began.
func (w *worker) drain() time.Time {
	now := time.Now()
	for range queuedSights {
		s, ok := w.c.sights.Take()
		if !ok {
			break
		}
		if s.user != "" {
			s.User, s.user = w.pseudonym(s.user), ""
		}
		w.add(s)
	}
	for range queuedCalls {
		call, ok := w.c.calls.Take()
		if !ok {
			break
		}
		if !w.calls.add(&call, now) {
			w.note(gap{gapKind{signaltype.TrafficCalls, order.GapOverload}, now, now, 0, 1})
		}
		if s, ok := w.sessions.add(&call); ok {
			s.User = w.pseudonym(call.User)
			w.add(sight{GatewaySignal: s, at: now})
		}
	}
	w.c.missed.Range(func(kind string, n *atomic.Int64) bool {
		if lost := n.Swap(0); lost > 0 {
			w.note(gap{gapKind{kind, order.GapOverload}, w.drained, time.Now(), lost, 0})
		}
		return true
	})
	w.drained = now
	return now
}

// sumUp ends a period of traffic.calls.
func (w *worker) sumUp(now time.Time) {
	for _, s := range w.calls.take() {
		s.User = w.pseudonym(s.User)
		w.add(s)
		for _, unusual := range w.usual.add(&s.GatewaySignal, now) {
			w.add(sight{GatewaySignal: unusual, at: now})
		}
	}
	w.usual.keep(now)
}

// add adds a signal to the next batch, with as much detail as the outbox has room for.
func (w *worker) add(s sight) {
	if len(w.pending) >= maxPending {
		w.handOver(time.Now(), w.complete, false)
	}
	if len(w.pending) == 0 {
		w.room = w.c.outbox.roomNow()
	}
	within := alike
	switch backlog := (gapKind{s.Type, order.GapBacklog}); w.room {
	case roomForNothing:
		w.note(gap{backlog, s.at, s.at, s.Count, 0})
		return
	case roomForCounts:
		w.note(gap{backlog, s.at, s.at, 0, s.Count})
		s.Org, s.User, s.Key, s.Session, s.Request, within = "", "", "", "", "", time.Minute
	}
	for _, name := range [...]*string{&s.Source, &s.Model, &s.Org, &s.User, &s.Key, &s.Session} {
		*name = clip(*name)
	}
	if s.Score != nil && (math.IsNaN(*s.Score) || math.IsInf(*s.Score, 0)) { // JSON has neither
		s.Score = nil
	}
	like := likeness{s.Type, s.Source, s.Model, s.Org, s.User, s.Key, s.Session, ""}
	data := make(map[string]string, len(s.Data))
	for _, k := range slices.Sorted(maps.Keys(s.Data)) {
		data[k] = clip(s.Data[k])
		like.data += k + "\x00" + data[k] + "\x00"
	}
	if i, ok := w.recent[like]; ok && s.at.Sub(w.pending[i].at).Abs() < within {
		merge(&w.pending[i].GatewaySignal, &s.GatewaySignal)
		return
	}
	s.Data, s.Amounts = data, maps.Clone(s.Amounts)
	w.recent[like] = len(w.pending)
	w.pending = append(w.pending, s)
}

// clip returns a name that is short enough, and valid in JSON.
func clip(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), maxName)], "?")
}

func merge(to, s *order.GatewaySignal) {
	to.Count += s.Count
	if s.Score != nil && (to.Score == nil || *s.Score > *to.Score) {
		to.Score = s.Score
	}
	for name, amount := range s.Amounts {
		if to.Amounts == nil {
			to.Amounts = map[string]int64{}
		}
		to.Amounts[name] = signaltype.Sum(to.Amounts[name], amount)
	}
}

// note adds a gap to the next batch.
func (w *worker) note(g gap) {
	w.c.lost.WithLabelValues(g.kind).Add(float64(g.lost))
	w.c.unnamed.Add(float64(g.unnamed))
	if o := w.gaps[g.gapKind]; o != nil {
		o.lost, o.unnamed = o.lost+g.lost, o.unnamed+g.unnamed
		if g.from.Before(o.from) {
			o.from = g.from
		}
		if g.to.After(o.to) {
			o.to = g.to
		}
	} else {
		w.gaps[g.gapKind] = &g
	}
}

// seal passes what has come on to the outbox, unless that is so full that it takes only one batch a minute, or none.
func (w *worker) seal(now time.Time, final bool) {
	if room := w.c.outbox.roomNow(); !final && (room == roomForNothing && len(w.pending) == 0 || room != roomForAll && w.room != roomForAll && now.Sub(w.sealed) < time.Minute) {
		return
	}
	complete := now.Add(-slack)
	if final {
		complete = now
	} else if since := w.calls.since; !since.IsZero() && since.Before(complete) {
		complete = since.Add(-time.Millisecond)
	}
	w.handOver(now, complete, final)
}

// handOver makes batches of the pending signals and gaps; an empty one if there are none. With the
// last of them, all that is older than complete has been handed over.
func (w *worker) handOver(now, complete time.Time, final bool) {
	age := func(t time.Time) int64 { return max(now.Sub(t).Milliseconds(), 0) }
	if len(w.pending)+len(w.gaps) > 0 {
		w.sealed = now
	}
	slices.SortStableFunc(w.pending, func(a, b sight) int { return a.at.Compare(b.at) })
	b := batch{sealed: now, complete: w.complete}
	for _, s := range w.pending {
		size := sizeOf(&s.GatewaySignal)
		if len(b.signals) == order.MaxSignals || b.size+size > batchBytes {
			w.c.sealed <- b
			b = batch{sealed: now, complete: w.complete}
		}
		s.Age = age(s.at)
		b.signals, b.size = append(b.signals, s.GatewaySignal), b.size+size
	}
	for _, g := range w.gaps {
		b.gaps, b.size = append(b.gaps, order.SignalGap{Type: g.kind, Cause: g.cause, From: age(g.from), To: age(g.to), Lost: g.lost, Unnamed: g.unnamed}), b.size+gapBytes
	}
	if complete.After(w.complete) {
		w.complete = complete
	}
	b.complete, b.final = w.complete, final
	w.c.sealed <- b
	w.pending = nil
	clear(w.recent)
	clear(w.gaps)
}

const gapBytes = 200

// sizeOf returns how many bytes a signal takes at most in JSON.
func sizeOf(s *order.GatewaySignal) int {
	size := 200 + 40*len(s.Amounts)
	count := func(texts ...string) {
		for _, text := range texts {
			size += len(text)
			for i := range len(text) {
				if c := text[i]; c < ' ' || c == '"' || c == '\\' {
					size += len(`\u0000`) - 1
				}
			}
		}
	}
	count(s.Type, s.Source, s.Model, s.Org, s.User, s.Key, s.Session, s.Request)
	for k, v := range s.Data {
		count(k, v, "      ")
	}
	return size
}

package observe

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/gateway/lineage"
	"andon/order"
	"andon/signaltype"
)

const (
	drainInterval = 20 * time.Millisecond  // The worker pauses this long after it has emptied the queues.
	mergeWindow   = 100 * time.Millisecond // Identical observations within this time become one signal.
	maxQueueDelay = 100 * time.Millisecond // An observation may take this long to reach its queue.
	batchInterval = time.Second            // A batch is made at least this often, even if it is empty.

	maxBatchBytes = order.MaxSignalsBytes / 2
	maxPending    = 1 << 14 // At most this many signals wait for their batch.
	maxNameBytes  = 256     // maxNameBytes limits each name and value, because callers choose some of them.
)

// worker turns observations into signals, and groups the signals into batches. Only Collect uses it.
type worker struct {
	collector *Collector
	pseudonym func(string) string

	traffic   trafficTotals
	moved     movedCalls
	baselines baselines
	sessions  sessions
	pacer     pacer

	room     room // room is the outbox's room when the first pending signal arrived.
	pending  []observation
	recent   map[mergeKey]int // recent has the index in pending of the last signal with each key.
	gaps     map[gapKind]*gap
	drained  time.Time // drained is when the queues were last emptied.
	sealed   time.Time // sealed is when the last batch with content was made.
	complete time.Time // All older observations are in a batch.
}

// mergeKey holds the fields that must be equal for observations to be merged.
type mergeKey struct{ kind, source, model, org, user, key, session, data string }

type gapKind struct{ kind, cause string }

// gap counts the observations between two times that were lost, or that lost their caller.
type gap struct {
	gapKind
	from, to      time.Time
	lost, unnamed int64
}

func (w *worker) initState(cfg Config, c *Collector) {
	now := time.Now()
	*w = worker{
		collector: c,
		pseudonym: cfg.Pseudonym,
		pacer:     newPacer(),
		recent:    map[mergeKey]int{},
		gaps:      map[gapKind]*gap{},
		drained:   now,
		complete:  now,
	}
	w.baselines.loadFile(cfg, now)
}

// Collect runs the worker until ctx ends, and then passes the remaining signals to the outbox.
func (c *Collector) Collect(ctx context.Context) {
	defer func() {
		if ctx.Err() != nil { // Otherwise, Collect has panicked and will be started again.
			c.closing.Do(func() { close(c.batches) })
		}
	}()
	w := &c.worker
	tick := time.NewTicker(batchInterval)
	defer tick.Stop()
	for {
		ticked := false
		select {
		case <-ctx.Done():
			now := w.drainQueues()
			w.endTrafficPeriod(now)
			w.flushIfRoom(now, true)
			w.baselines.saveAndWait()
			return
		case <-c.wake:
		case done := <-c.flushes:
			w.flushTotals(done)
		case <-tick.C:
			ticked = true
		}
		now := w.drainQueues()
		if w.traffic.isDue(now) {
			w.endTrafficPeriod(now)
		}
		if ticked || w.pacer.isDue(now) {
			w.flushIfRoom(now, false)
		}
		if c.awake.Load() {
			w.pause(now)
			c.awake.Store(false)
			w.drainQueues()
			if len(w.pending) > 0 {
				c.wakeWorker()
			}
		}
	}
}

// pause lets the queues fill for drainInterval, so that requests need not wake the worker one by one. An observation
// ends the pause early, unless signals are waiting or have just been sent.
func (w *worker) pause(now time.Time) {
	if len(w.pending) > 0 || now.Sub(w.sealed) < drainInterval {
		time.Sleep(drainInterval)
		return
	}
	select {
	case <-w.collector.observed:
	case <-time.After(drainInterval):
	}
}

// drainQueues empties the queues, and returns the time at which it started.
func (w *worker) drainQueues() time.Time {
	now := time.Now()
	for range observationQueueSize {
		s, ok := w.collector.observations.Take()
		if !ok {
			break
		}
		if s.user != "" {
			s.User = w.pseudonym(s.user)
			s.user = ""
		}
		if s.Type == signaltype.UpstreamFailing && s.Data["fault"] != signaltype.FaultRequest {
			w.traffic.noteFailure(s.Model)
		}
		w.addSignal(s)
	}
	for range ratingQueueSize {
		s, ok := w.collector.ratings.Take()
		if !ok {
			break
		}
		s.User = w.pseudonym(s.user)
		w.addSignal(s)
	}
	for range callQueueSize {
		call, ok := w.collector.calls.Take()
		if !ok {
			break
		}
		if !call.IsCheck {
			w.countTraffic(&call, now)
			w.collector.spend.countRequest(&call)
		}
		if len(w.traffic.rows) >= maxKeyRows {
			w.endTrafficPeriod(now)
		}
		if s, ok := w.sessions.countRequest(&call); ok {
			s.User = w.pseudonym(call.User)
			w.addSignal(observation{GatewaySignal: s, at: now})
		}
	}
	w.collector.missed.Range(func(kind string, n *atomic.Int64) bool {
		if lost := n.Swap(0); lost > 0 {
			w.addGap(gap{gapKind{kind, order.GapOverload}, w.drained, time.Now(), lost, 0})
		}
		return true
	})
	w.drained = now
	return now
}

// endTrafficPeriod ends a period of traffic.calls, and adds its signals to the next batch.
func (w *worker) endTrafficPeriod(now time.Time) {
	for _, s := range slices.Concat(w.traffic.takeSignals(), w.moved.takeSignals()) {
		w.addTrafficSignal(s, now)
	}
	w.baselines.saveHourly(now)
}

// countTraffic counts a request in exactly one signal traffic.calls. A stalled request is reported at once and by
// itself, because heartbeats may have reported it until now, and its own wait decides whether it counts.
func (w *worker) countTraffic(call *Call, now time.Time) {
	switch {
	case call.Facts.Trouble == outcomes.Stalled, isFailedOver(call) && w.moved.takeFirst(call.Facts.Move):
		w.addTrafficSignal(describeAlone(call, now), now)
	case isFailedOver(call):
		w.traffic.beginPeriod(now)
		older, exists := w.moved.keep(timedCall{Call: *call, at: now})
		if exists {
			w.addToTotals(&older.Call, older.at)
		}
	default:
		w.addToTotals(call, now)
	}
}

func (w *worker) addToTotals(call *Call, at time.Time) {
	if !w.traffic.addRequest(call, at) {
		w.addGap(gap{gapKind{signaltype.TrafficCalls, order.GapOverload}, at, at, 0, 1})
	}
}

func (w *worker) addTrafficSignal(s observation, now time.Time) {
	s.User = w.pseudonym(s.User)
	w.addSignal(s)
	for _, unusual := range w.baselines.countTraffic(&s.GatewaySignal, now) {
		w.addSignal(observation{GatewaySignal: unusual, at: now})
	}
}

// addSignal adds a signal to the next batch, with as much detail as the outbox has room for.
func (w *worker) addSignal(s observation) {
	if len(w.pending) >= maxPending {
		w.emitBatches(time.Now(), w.complete, false)
	}
	if len(w.pending) == 0 {
		w.room = w.collector.outbox.loadRoom()
	}
	window := mergeWindow
	if s.Type == signaltype.ResponseRated { // A later rating replaces an earlier one, so their order matters.
		window = 0
	}
	backlog := gapKind{s.Type, order.GapBacklog}
	switch w.room {
	case roomForNothing:
		w.addGap(gap{backlog, s.at, s.at, s.Count, 0})
		return
	case roomForCounts:
		w.addGap(gap{backlog, s.at, s.at, 0, s.Count})
		s.Org = ""
		s.User = ""
		s.Key = ""
		s.Session = ""
		s.Request = ""
		window = time.Minute
	}
	for _, name := range [...]*string{&s.Source, &s.Model, &s.Org, &s.User, &s.Key} {
		*name = truncateName(*name)
	}
	if !lineage.Valid(s.Session) { // A stop needs the whole ID.
		s.Session = truncateName(s.Session)
	}
	if s.Score != nil && (math.IsNaN(*s.Score) || math.IsInf(*s.Score, 0)) { // JSON cannot represent these values.
		s.Score = nil
	}
	key := mergeKey{s.Type, s.Source, s.Model, s.Org, s.User, s.Key, s.Session, ""}
	data := make(map[string]string, len(s.Data))
	for _, k := range slices.Sorted(maps.Keys(s.Data)) {
		data[k] = truncateName(s.Data[k])
		key.data += k + "\x00" + data[k] + "\x00"
	}
	if i, ok := w.recent[key]; ok && s.at.Sub(w.pending[i].at).Abs() < window {
		mergeSignal(&w.pending[i].GatewaySignal, &s.GatewaySignal)
		return
	}
	s.Data = data
	s.Amounts = maps.Clone(s.Amounts)
	w.recent[key] = len(w.pending)
	w.pending = append(w.pending, s)
	w.pacer.pending[signalKind{s.Type, s.Source}] = true
}

// truncateName returns a name that is at most maxNameBytes long and valid in JSON.
func truncateName(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), maxNameBytes)], "?")
}

func mergeSignal(to, s *order.GatewaySignal) {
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

// addGap adds a gap to the next batch.
func (w *worker) addGap(g gap) {
	w.collector.lost.WithLabelValues(g.kind).Add(float64(g.lost))
	w.collector.unnamed.Add(float64(g.unnamed))
	if o := w.gaps[g.gapKind]; o != nil {
		o.lost += g.lost
		o.unnamed += g.unnamed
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

// flushIfRoom passes the pending signals to the outbox. A full outbox gets only one batch a minute, and no empty ones
// if it has no room at all. The final batch is always passed on.
func (w *worker) flushIfRoom(now time.Time, final bool) {
	room := w.collector.outbox.loadRoom()
	hasNothingToSend := room == roomForNothing && len(w.pending) == 0
	isThrottled := room != roomForAll && w.room != roomForAll && now.Sub(w.sealed) < time.Minute
	if !final && (hasNothingToSend || isThrottled) {
		return
	}
	complete := now.Add(-maxQueueDelay)
	if final {
		complete = now
	} else if since := w.traffic.since; !since.IsZero() && since.Before(complete) {
		complete = since.Add(-time.Millisecond)
	}
	w.emitBatches(now, complete, final)
}

// emitBatches sends the pending signals and gaps to the outbox in batches, or one empty batch if there are none. The
// last batch says that everything older than complete has been passed on.
func (w *worker) emitBatches(now, complete time.Time, final bool) {
	age := func(t time.Time) int64 { return max(now.Sub(t).Milliseconds(), 0) }
	if len(w.pending)+len(w.gaps) > 0 {
		w.sealed = now
	}
	slices.SortStableFunc(w.pending, func(a, b observation) int { return a.at.Compare(b.at) })
	b := batch{sealed: now, complete: w.complete}
	for _, s := range w.pending {
		size := estimateSize(&s.GatewaySignal)
		if len(b.signals) == order.MaxSignals || b.size+size > maxBatchBytes {
			w.collector.batches <- b
			b = batch{sealed: now, complete: w.complete}
		}
		s.Age = age(s.at)
		b.signals = append(b.signals, s.GatewaySignal)
		b.size += size
	}
	for _, g := range w.gaps {
		b.gaps = append(b.gaps, order.SignalGap{
			Type:    g.kind,
			Cause:   g.cause,
			From:    age(g.from),
			To:      age(g.to),
			Lost:    g.lost,
			Unnamed: g.unnamed,
		})
		b.size += gapBytes
	}
	if complete.After(w.complete) {
		w.complete = complete
	}
	b.complete = w.complete
	b.final = final
	w.collector.batches <- b
	w.pending = nil
	w.pacer.chargeBatch(now)
	clear(w.recent)
	clear(w.gaps)
}

const gapBytes = 200

// estimateSize returns an upper bound for the size of a signal in JSON.
func estimateSize(s *order.GatewaySignal) int {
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

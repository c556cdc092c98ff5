// Package monitor lets detectors score a share of the calls in the background, and reports those
// that score high. It never changes, refuses or delays a call.
//
// Guarantees:
//   - A call that is not drawn costs one random number for each monitor. One that is drawn copies
//     its prompt and answer, and never waits.
//   - Each monitor has a queue of its own, bounded by MaxWaiting texts and MaxBytes, so a slow
//     detector holds up no other. Each text that was drawn is counted once: as scored, dropped or failed.
//   - Texts stay in memory, and go to the detector alone. A finding has none of them.
package monitor

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"andon/internal/gateway/clean"
	"andon/internal/gateway/filter"
	"andon/internal/lib/detect"
	"andon/internal/lib/guard"
	lockfree "andon/internal/lib/queue"
	"andon/order"
	"andon/signaltype"
)

// Bounds of one monitor.
const (
	MaxWaiting = 1024     // texts
	MaxBytes   = 32 << 20 // of the bodies and texts that wait or are being scored
	workers    = 8        // texts that are scored at a time
)

// The directions of a text.
const (
	Input  = "input"
	Output = "output"
)

// Scorer returns how well a text matches, from 0 to 1. Its errors must not quote the text.
type Scorer interface {
	Score(ctx context.Context, text string) (float64, error)
}

// Config says what a monitor scores.
type Config struct {
	Name      string
	Share     float64  // of calls, 0 to 1
	Direction string   // Input, Output or "both"
	Threshold float64  // the score from which a text is flagged
	Models    []string // nil: all
	Scorer    Scorer

	Builtin   detect.Builtin           // set if Scorer is a built-in detector, which gets its prompts from OfferPrompt
	Pseudonym func(user string) string // required with Builtin
}

// Monitor is a configuration with its queue. It is immutable.
type Monitor struct {
	Config
	queue  *queue
	passed *clean.Cache // the messages in which a built-in detector has found nothing
}

// Pool runs the monitors of a gateway. It is safe for concurrent use.
type Pool struct {
	report func(order.GatewaySignal)
	guard  *guard.Guard
	ctx    context.Context
	cancel context.CancelFunc

	mu       sync.Mutex
	queues   map[string]*queue
	unlisted map[string]*queue
	workers  sync.WaitGroup
}

// queue holds the texts and counts of the monitors of one name, across reloads.
type queue struct {
	pool  *Pool
	start sync.Once
	jobs  chan job
	bytes atomic.Int64

	prompts   *lockfree.Queue[waitingPrompt] // for a built-in detector
	unscanned atomic.Int64                   // their number
	scanner   sync.Once                      // started by the first prompt, so that a gateway that fails to start leaves no goroutine

	scored, flagged, shortened, dropped, failed atomic.Int64
	trouble                                     atomic.Pointer[string]
}

type job struct {
	monitor   *Monitor
	about     *order.GatewaySignal
	direction string
	source    *source
	listener  Listener
}

// Listener is told what becomes of the texts of a sample. Its methods must not block.
type Listener interface {
	// Offered is called for each text and monitor, before Scored.
	Offered()
	// Scored is called once for each of these, on any goroutine. ok is false if the text was dropped
	// or could not be scored.
	Scored(direction string, score float64, ok bool)
}

// NewPool returns a pool that passes findings to report, and panics of its workers to g.
func NewPool(report func(order.GatewaySignal), g *guard.Guard) *Pool {
	p := &Pool{report: report, guard: g, queues: map[string]*queue{}, unlisted: map[string]*queue{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Monitor returns a monitor. It shares queue and counts with earlier ones of the same name.
func (p *Pool) Monitor(c Config) *Monitor { return p.monitor(p.queues, c) }

// Unlisted is Monitor for samples with a Listener. Its queue is another one, and not in the metrics.
func (p *Pool) Unlisted(c Config) *Monitor { return p.monitor(p.unlisted, c) }

func (p *Pool) monitor(queues map[string]*queue, c Config) *Monitor {
	p.mu.Lock()
	defer p.mu.Unlock()
	if queues[c.Name] == nil {
		queues[c.Name] = &queue{pool: p, jobs: make(chan job, MaxWaiting)}
	}
	if q := queues[c.Name]; c.Builtin != "" && q.prompts == nil {
		q.prompts = lockfree.New[waitingPrompt](MaxWaiting)
	}
	return &Monitor{c, queues[c.Name], clean.NewCache()}
}

// At returns the monitor with another threshold, for texts of both directions.
func (m *Monitor) At(threshold float64) *Monitor {
	other := *m
	other.Threshold, other.Direction = threshold, "both"
	return &other
}

// Close ends the workers. Texts that wait are not scored.
func (p *Pool) Close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.workers.Wait()
}

// Source returns the source of the signals of the monitor with this name.
func Source(name string) string { return signaltype.MonitorSource + name }

// Status returns the monitor's settings and counts.
func (m *Monitor) Status() order.Monitor {
	q := m.queue
	s := order.Monitor{Name: m.Name, Share: m.Share, Direction: m.Direction, Threshold: m.Threshold, Models: m.Models,
		Flagged: q.flagged.Load(), Shortened: q.shortened.Load(), Scored: q.scored.Load(), Dropped: q.dropped.Load(), Failed: q.failed.Load(), Waiting: q.countWaiting()}
	if why := q.trouble.Load(); why != nil {
		s.Error = *why
	}
	return s
}

func (q *queue) countWaiting() int64 { return int64(len(q.jobs)) + q.unscanned.Load() }

// Draw returns the monitors that score a call of this model; nil if there are none. Callers cannot
// predict or influence the draw.
func Draw(all []*Monitor, model string) (drawn []*Monitor) {
	for _, m := range all {
		if (m.Builtin == "" || m.scores(Output)) && m.drawRequest(model) {
			drawn = append(drawn, m)
		}
	}
	return drawn
}

func (m *Monitor) drawRequest(model string) bool {
	return rand.Float64() < m.Share && (m.Models == nil || slices.Contains(m.Models, model))
}

// scores reports whether the monitor gets texts of this direction from a Sample.
func (m *Monitor) scores(direction string) bool {
	return (m.Direction == direction || m.Direction == "both") && (m.Builtin == "" || direction == Output)
}

// offer queues a text of this many bytes, or counts it as dropped. get is only called if there is
// room for it.
func (m *Monitor) offer(s *Sample, direction string, size int, get func() *source) {
	q := m.queue
	if s.Listener != nil {
		s.Listener.Offered()
	}
	q.start.Do(q.run)
	if q.bytes.Add(int64(size)) <= MaxBytes && len(q.jobs) < MaxWaiting {
		select {
		case q.jobs <- job{m, &s.about, direction, get(), s.Listener}:
			return
		default:
		}
	}
	q.bytes.Add(-int64(size))
	if q.dropped.Add(1); s.Listener != nil {
		s.Listener.Scored(direction, 0, false)
	}
}

// run starts the queue's workers.
func (q *queue) run() {
	p := q.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := 0; i < workers && p.ctx.Err() == nil; i++ {
		p.workers.Go(func() { p.guard.Keep(p.ctx.Done(), "monitor", q.work) })
	}
}

func (q *queue) work() {
	for {
		select {
		case <-q.pool.ctx.Done():
			return
		case j := <-q.jobs:
			q.score(j)
		}
	}
}

func (q *queue) score(j job) {
	defer q.bytes.Add(-int64(j.source.size))
	text, shortened, err := j.source.read(j.direction == Input && filter.SeesLatest(j.monitor.Scorer))
	var score float64
	if err == nil {
		var dialog *detect.Dialog
		if filter.IsGuardModel(j.monitor.Scorer) {
			dialog = j.source.findDialog()
		}
		score, err = filter.ScoreText(q.pool.ctx, j.monitor.Scorer, text, j.direction == Output, dialog)
	}
	if j.listener != nil {
		j.listener.Scored(j.direction, score, err == nil)
		return
	}
	if err != nil {
		if !errors.Is(err, errUnreadable) { // Such a text, audio for example, says nothing about the classifier.
			why := err.Error()
			q.trouble.Store(&why)
		}
		q.failed.Add(1)
		return
	}
	q.trouble.Store(nil)
	if q.scored.Add(1); shortened {
		q.shortened.Add(1)
	}
	if score >= j.monitor.Threshold {
		categories := []string{""}
		if b := j.monitor.Builtin; b != "" {
			categories = b.FindCategories([]byte(text))
		}
		j.monitor.reportFinding(*j.about, j.direction, score, categories)
	}
}

// reportFinding sends a signal for each category. A classifier's finding has one empty category.
func (m *Monitor) reportFinding(s order.GatewaySignal, direction string, score float64, categories []string) {
	m.queue.flagged.Add(1)
	for _, category := range categories {
		s.Type, s.Source, s.Score, s.Data = signaltype.MonitorFlagged, Source(m.Name), &score, map[string]string{"direction": direction}
		if category != "" {
			s.Data["category"] = category
		}
		m.queue.pool.report(s)
	}
}

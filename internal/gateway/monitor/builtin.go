package monitor

import (
	"math/bits"
	"runtime"
	"sync"
	"time"

	"andon/internal/gateway/clean"
	"andon/internal/wire"
	"andon/order"
)

// A built-in detector reads whole prompts on one goroutine, which pauses when it has used its share of
// the processors. Prompts then wait, and are dropped once the queue is full.
const (
	scanShare    = 0.01 // This leaves as much again for copying the prompts.
	scanInterval = 50 * time.Millisecond
	maxScanBurst = 100 * time.Millisecond // the most working time that is saved up
)

// maxCopiedBody is the size in bytes above which only a body's text is queued. Such a body is usually made of images or
// files, which the detectors do not read, and a copy would double the request's memory.
const maxCopiedBody = 4 << 20

// Request is a request whose prompt built-in detectors read.
type Request struct {
	ID, Model, Org, Key, User, Session string

	Wire  wire.Wire
	Route wire.Route
}

type waitingPrompt struct {
	Request
	monitor *Monitor
	body    *[]byte
	isText  bool // body has only the prompt's text
}

// bodies holds buffers for copies of bodies, by the logarithm of their size.
var bodies [32]sync.Pool

// OfferPrompt queues a copy of the body if the monitor is built in and draws the request. After the first
// prompt it takes no lock, and reuses its buffers.
func (m *Monitor) OfferPrompt(r *Request, body []byte) {
	if m.Builtin == "" || m.Direction == Output || !m.drawRequest(r.Model) {
		return
	}
	q, size := m.queue, int64(len(body))
	if q.unscanned.Load() >= MaxWaiting || q.bytes.Load()+size > MaxBytes {
		q.dropped.Add(1)
		return
	}
	q.scanner.Do(q.startScanner)
	if size > maxCopiedBody {
		m.offerText(r, body)
		return
	}
	class := bits.Len(uint(size))
	own, _ := bodies[class].Get().(*[]byte)
	if own == nil {
		own = new(make([]byte, 0, 1<<class))
	}
	*own = append((*own)[:0], body...)
	q.addPrompt(&waitingPrompt{Request: *r, monitor: m, body: own})
}

// offerText queues the text of a large body. While it reads the text, the whole body counts toward the queue's bound.
func (m *Monitor) offerText(r *Request, body []byte) {
	q := m.queue
	size := int64(len(body))
	defer q.bytes.Add(-size)
	if q.bytes.Add(size) > MaxBytes {
		q.dropped.Add(1)
		return
	}
	t := text{whole: true}
	t.add(r.Wire.AppendInputs, r.Route, body)
	if t.unreadable && len(t.bytes) == 0 {
		q.failed.Add(1)
		return
	}
	own := t.bytes // A pointer into t would keep the body in memory.
	q.addPrompt(&waitingPrompt{Request: *r, monitor: m, body: &own, isText: true})
}

// addPrompt queues a prompt, or drops it if the queue is full.
func (q *queue) addPrompt(p *waitingPrompt) {
	q.unscanned.Add(1)
	q.bytes.Add(int64(len(*p.body)))
	if !q.prompts.Add(p) {
		q.releaseBody(p.body)
		q.dropped.Add(1)
	}
}

func (q *queue) releaseBody(body *[]byte) {
	q.unscanned.Add(-1)
	q.bytes.Add(-int64(len(*body)))
	bodies[bits.Len(uint(len(*body)))].Put(body)
}

func (q *queue) startScanner() {
	p := q.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() == nil {
		p.workers.Go(func() { p.guard.Keep(p.ctx.Done(), "monitor", q.scanPrompts) })
	}
}

func (q *queue) scanPrompts() {
	tick := time.NewTicker(scanInterval)
	defer tick.Stop()
	for credit := maxScanBurst; ; {
		select {
		case <-q.pool.ctx.Done():
			return
		case <-tick.C:
		}
		credit = min(maxScanBurst, credit+time.Duration(scanShare*float64(scanInterval))*time.Duration(runtime.GOMAXPROCS(0)))
		began, t := time.Now(), text{whole: true}
		for time.Since(began) < credit {
			p, ok := q.prompts.Take()
			if !ok {
				break
			}
			q.scanPrompt(&p, &t)
		}
		credit -= time.Since(began)
	}
}

// scanPrompt reuses the memory of t.
func (q *queue) scanPrompt(p *waitingPrompt, t *text) {
	defer q.releaseBody(p.body)
	if p.isText {
		q.scanText(p, *p.body)
		return
	}
	t.bytes, t.scratch, t.unreadable = t.bytes[:0], t.scratch[:0], false
	messages := p.monitor.passed.Begin(clean.Caller{Org: p.Org, Key: p.Key, User: p.User}, &p.Route, len(*p.body))
	if t.add(p.Wire.AppendInputs, p.Route, *p.body); t.unreadable && len(t.bytes) == 0 {
		q.failed.Add(1)
		return
	}
	isClean := q.scanText(p, t.bytes)
	if isClean && !t.unreadable {
		messages.Pass()
	}
}

// scanText runs the detector on a prompt's text, and reports its findings.
func (q *queue) scanText(p *waitingPrompt, content []byte) (isClean bool) {
	q.scored.Add(1)
	found := p.monitor.Builtin.FindCategories(content)
	if found != nil {
		about := order.GatewaySignal{Model: p.Model, Org: p.Org, Key: p.Key, User: p.monitor.Pseudonym(p.User), Session: p.Session, Request: p.ID}
		p.monitor.reportFinding(about, Input, 1, found)
	}
	return found == nil
}

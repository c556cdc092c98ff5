package stage

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/gateway/filter"
	"andon/internal/gateway/monitor"
	"andon/internal/wire"
	"andon/order"
	"andon/signaltype"
)

// Detector checks the texts of a call. One without patterns, a classifier or ReviewsSessions does not work.
type Detector struct {
	Filter     string           // id of the correction whose filter it is; "" for a watched detector
	Action     string           // of that filter
	Name       string           // of a watched detector, or the ID of the eval whose judge it is
	Direction  string           // input, output or both
	Patterns   *filter.Guard    // run on the call's goroutine
	Classifier *monitor.Monitor // runs in the background

	ReviewsSessions bool // It is a session filter, whose result comes through Call.BeginReview.
}

// Call is a call that one or more stages gave back. It is safe for concurrent use, since a realtime
// session has two goroutines.
type Call struct {
	wire   wire.Wire
	route  wire.Route
	about  order.GatewaySignal
	signal func(order.GatewaySignal)

	mu       sync.Mutex
	parts    []*part
	answered bool // an answer or an event was seen
}

// NewCall returns a call without stages. signal gets the first find of each detector, with the
// fields of about.
func NewCall(w wire.Wire, rt wire.Route, about order.GatewaySignal, signal func(order.GatewaySignal)) *Call {
	rt.SSE = rt.SSE || rt.Upgrade // see Event
	return &Call{wire: w, route: rt, about: about, signal: signal}
}

// part is the call as one stage counts it.
type part struct {
	counter *Counter
	checks  []*check
	sent    bool // the call went to the provider in this stage
	current bool // its last attempt did
	left    bool // it has ended as Left, so it is no sample unless something was found
	skipped bool // it went straight to a fallback, because its provider was known to fail
	broken  bool // its provider failed in an attempt, whatever happened afterwards

	pending       atomic.Int64 // texts that wait for a classifier, and one for the call itself
	found, failed atomic.Bool
}

// check is one detector at work on a call.
type check struct {
	Detector
	call     *Call
	part     *part
	prompted bool // it has seen the request
	trial    filter.Trial
	sample   *monitor.Sample
	told     atomic.Bool

	isReviewed bool // see Call.BeginReview
}

func (c *Call) part(of *Counter) *part {
	for _, p := range c.parts {
		if p.counter == of {
			return p
		}
	}
	p := &part{counter: of}
	p.pending.Store(1)
	of.add(begun, 0)
	c.parts = append(c.parts, p)
	return p
}

// Join notes that a stage gave the call back. It counts as refused unless it is sent.
func (c *Call) Join(stage *Counter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.part(stage)
}

// Skip notes that a stage gave the call back, and that a failover keeps it from its provider. It counts as failed,
// unless it is sent after all.
func (c *Call) Skip(stage *Counter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.part(stage).skipped = true
}

// Fail notes that the provider has failed in the last attempt. The call counts as failed in the stages of that
// attempt, even if a fallback serves it.
func (c *Call) Fail() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.parts {
		p.broken = p.broken || p.current
	}
}

// Again begins another attempt. It belongs to no stage until Send is called.
func (c *Call) Again() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.parts {
		p.current = false
		for _, k := range p.checks {
			k.endAnswer()
		}
	}
}

// Send notes that the call goes to its provider in a stage, and adds the detectors that are new to it.
func (c *Call) Send(stage *Counter, detectors []Detector) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.part(stage)
	p.sent, p.current = true, true
	p.skipped = false
	for _, d := range detectors {
		if slices.ContainsFunc(p.checks, func(k *check) bool { return k.Filter == d.Filter && k.Name == d.Name }) {
			continue
		}
		k := &check{Detector: d, call: c, part: p, trial: filter.Trial{Guard: d.Patterns}}
		if d.Classifier != nil {
			k.sample = monitor.NewSample([]*monitor.Monitor{d.Classifier}, c.about, c.wire, c.route)
			k.sample.Listener = k
		} else if d.Patterns == nil && !d.ReviewsSessions {
			p.failed.Store(true)
			k.Direction = ""
		}
		p.checks = append(p.checks, k)
	}
}

// each calls f for the checks of the last attempt that read texts of a direction. The caller holds mu.
func (c *Call) each(direction string, f func(*check)) {
	for _, p := range c.parts {
		for _, k := range p.checks {
			if p.current && (k.Direction == direction || k.Direction == "both") {
				f(k)
			}
		}
	}
}

// ReadsAnswers reports whether a detector checks the answer.
func (c *Call) ReadsAnswers() (reads bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.each(monitor.Output, func(*check) { reads = true })
	return reads
}

// Unreadable notes that a text of this direction cannot be checked, such as audio.
func (c *Call) Unreadable(direction string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.each(direction, func(k *check) { k.part.failed.Store(true) })
}

// Prompt checks the request, once however often it is sent, or an event of the client of a realtime session.
func (c *Call) Prompt(body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.each(monitor.Input, func(k *check) {
		if k.prompted && !c.route.Upgrade {
			return
		}
		if k.prompted = true; k.sample != nil {
			k.sample.Prompt(body)
		} else {
			k.try(monitor.Input, body)
		}
	})
	c.each(monitor.Output, func(k *check) {
		if k.sample != nil {
			k.sample.NoteRequest(body)
		}
	})
}

// Answer checks a whole answer.
func (c *Call) Answer(body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answered = true
	c.each(monitor.Output, func(k *check) {
		if k.sample != nil {
			k.sample.Answer(body)
		} else if k.Patterns != nil {
			k.try(monitor.Output, body)
		}
	})
}

// Event checks one whole event of a stream, whose data is given, too, if it has any. The events of a
// realtime session are written as server-sent events.
func (c *Call) Event(event, data []byte, hasData bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answered = true
	c.each(monitor.Output, func(k *check) {
		if k.sample != nil && hasData {
			k.sample.Event(data)
		} else if k.sample == nil && k.Patterns != nil {
			k.tryEvent(event)
		}
	})
}

// Responded lets classifiers score what a realtime session has said since the last call.
func (c *Call) Responded() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.each(monitor.Output, func(k *check) {
		if k.sample != nil {
			k.sample.End()
		}
	})
}

// End counts the call. last is how its last attempt has ended.
func (c *Call) End(last Outcome, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last == Served && !c.answered && !c.route.Upgrade { // it was too long to be held
		c.each(monitor.Output, func(k *check) { k.part.failed.Store(true) })
	}
	c.each(monitor.Output, func(k *check) {
		if last == Served && k.ReviewsSessions && !k.isReviewed {
			k.part.failed.Store(true)
		}
	})
	for _, p := range c.parts {
		switch {
		case p.broken || p.skipped:
			p.counter.add(Failed, took)
		case !p.sent:
			p.counter.add(Refused, took)
		case !p.current || last == Refused: // after it was sent
			p.counter.add(Cut, took)
		default:
			p.counter.add(last, took)
			p.left = last == Left
		}
		for _, k := range p.checks {
			k.endAnswer()
		}
		p.done()
	}
}

// done counts the result of the checks once the last of them is over.
func (p *part) done() {
	if p.pending.Add(-1) > 0 {
		return
	}
	switch {
	case len(p.checks) == 0 || p.left && !p.found.Load():
	case p.failed.Load() && !p.found.Load():
		p.counter.add(unchecked, 0)
	default:
		p.counter.add(checked, 0)
	}
	p.counter.add(finished, 0)
}

func (k *check) try(direction string, body []byte) {
	found, read := k.Patterns.Try(k.call.wire, k.call.route, direction == monitor.Input, body)
	k.result(direction, found, read, nil)
}

func (k *check) tryEvent(event []byte) {
	found := k.trial.Event(k.call.wire, k.call.route, event)
	k.result(monitor.Output, found, !k.trial.Unread(), nil)
}

// endAnswer checks the rest of a stream, and makes the check ready for another one.
func (k *check) endAnswer() {
	if k.sample != nil {
		k.sample.End()
	} else if k.Patterns != nil {
		k.tryEvent(nil)
		k.trial = filter.Trial{Guard: k.Patterns}
	}
}

// Offered implements monitor.Listener.
func (k *check) Offered() { k.part.pending.Add(1) }

// Scored implements monitor.Listener.
func (k *check) Scored(direction string, score float64, ok bool) {
	k.result(direction, ok && !(score < k.Classifier.Threshold), ok, &score) // as in a filter, NaN is a find
	k.part.done()
}

func (k *check) result(direction string, isFind, read bool, score *float64) {
	if !read {
		k.part.failed.Store(true)
	}
	if !isFind || k.told.Swap(true) {
		return
	}
	if !k.part.found.Swap(true) {
		k.part.counter.add(found, 0)
	}
	s := k.call.about
	s.Type, s.Source, s.Score, s.Data = signaltype.MonitorFlagged, monitor.Source(k.Name), score, map[string]string{"direction": direction}
	if k.Filter != "" {
		s.Type, s.Source, s.Data["mode"], s.Data["action"] = signaltype.FilterMatched, "filter:"+k.Filter, "shadow", k.Action
	}
	k.call.signal(s)
}

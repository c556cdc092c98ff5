package sim

import (
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// finish is why the answer ended. Each wire has its own name for it.
type finish uint8

const (
	finishStop finish = iota
	finishLength
	finishTool
)

// prompt is the content of a generation request, independent of the wire.
type prompt struct {
	model  string
	stream bool
	n      int    // choices; at least 1
	most   int64  // output token limit; 0: none
	input  int64  // tokens of the input
	last   string // text of the last user message
	system string // the part of the system prompt that has the directive decline
	tools  []tool
	must   string // tool that must be called; "" if none, "*" for any
	never  bool   // no tool may be called, although some are offered
	form   form   // required format of the answer
	turns  int    // number of answers with tool calls whose results follow the last user message

	history *history // nil: the request asks for no signed reasoning
}

// answer is the answer to a prompt.
type answer struct {
	seq     uint64
	created time.Time
	model   string
	input   int64
	limit   int64    // of output tokens; 0: none
	says    []speech // one per choice
	why     finish
	tool    string // name of the tool called, "" if none
	args    string // its arguments, a JSON object
	dir     Directive

	signature string // of its reasoning; "" if it has none
	cloud     string // the seller's mark in its IDs; usually ""
}

// output returns the number of tokens of all choices together.
func (a *answer) output() (n int64) {
	for i := range a.says {
		n += int64(a.says[i].n)
	}
	return n
}

// whole reports whether a tool's arguments are complete, and not cut short by the token limit.
func (a *answer) whole() bool { return a.why == finishTool }

// plan determines the answer. It returns an error if a directive or a signature is invalid.
func plan(p *prompt, c *call) (*answer, error) {
	d, err := ParseDirective(p.last)
	if err != nil {
		return nil, fmt.Errorf("the prompt's simulator directive is invalid: %w", err)
	}
	d = c.sim.shares.narrow(d, c.sim.nameInDirective(d, p.model), p.last)
	badAnswer, err := c.sim.findBadAnswer(p, d)
	if err != nil {
		return nil, fmt.Errorf("the system prompt's simulator directive is invalid: %w", err)
	}
	a := &answer{seq: c.seq, created: c.at, model: p.model, input: max(1, p.input), limit: p.most, dir: d}
	a.cloud = c.findCloudMark()
	c.model = a.model
	c.input = a.input
	a.signature, err = p.history.verify(c)
	if err != nil {
		return nil, err
	}
	name := d.Tool
	if p.never || p.turns >= max(1, d.Turns) || d.Turns > 0 && !p.offers(name) {
		name = ""
	}
	if name == "" && p.must != "" && len(p.tools) > 0 && p.turns == 0 {
		if name = p.must; name == "*" {
			name = p.tools[0].name
		}
	}
	var pieces []string
	switch {
	case badAnswer != "":
		pieces = escapeAll(split(badAnswer))
	case name != "":
		a.tool, a.args, a.why = name, d.Args, finishTool
		if a.args == "" {
			a.args = arguments(p.tools, name, seedOf(p.model, p.last))
		}
		pieces = escapeAll(split(a.args))
	case d.Events != "":
		pieces, _ = events(d.Events) // ParseDirective has checked them
		pieces = escapeAll(pieces)
	case d.HasText:
		pieces = escapeAll(split(d.Text))
	case p.form.json:
		pieces = escapeAll(split(p.form.made(seedOf(p.model, p.last))))
	}
	n := d.Tokens
	if pieces != nil {
		n = len(pieces)
	}
	if p.most > 0 && int64(n) > p.most {
		n, a.why = int(p.most), finishLength
	}
	a.says = make([]speech, max(1, p.n))
	for i := range a.says {
		a.says[i] = speech{seed: mix(seedOf(p.model, p.last) + uint64(i)), pieces: pieces, n: n}
	}
	return a, nil
}

// voice writes an answer in the format of a wire. Each call has its own.
type voice interface {
	// plain appends the whole answer as one body.
	plain(b []byte) []byte
	// kind returns the content type of the stream.
	kind() []string
	// begin sends the events before the first token.
	begin(o *stream)
	// piece sends token i of every choice.
	piece(o *stream, i int)
	// end sends the events after the last token, the very last one with [stream.last].
	end(o *stream)
	// fail sends the error that ends a stream early, with [stream.last].
	fail(o *stream, status int)
}

// stream writes events until the first error, and flushes after each.
type stream struct {
	c   *call
	w   http.ResponseWriter
	f   interface{ FlushError() error }
	buf []byte // the event being built
	err error
}

// emit sends the event in buf and empties it.
func (o *stream) emit() {
	if o.err == nil {
		if _, o.err = o.w.Write(o.buf); o.err == nil {
			o.err = o.f.FlushError()
		}
	}
	o.buf = o.buf[:0]
}

// last sends the event in buf, the last one of the answer. It records the end of the call
// before that, so that a client that has read the end of the answer also finds the call ended
// in /_sim.
func (o *stream) last(end uint32) {
	if o.err == nil {
		o.c.ended(end)
	}
	o.emit()
}

// speak sends the answer, plain or as a stream, on its schedule, until it is complete or the
// client has disconnected.
func (c *call) speak(a *answer, v voice, streaming bool) {
	if !c.admitGeneration(a) {
		return
	}
	d := &a.dir
	if d.Inside && streaming {
		d.After = max(d.After, 0)
	}
	if d.Status != 0 && d.After < 0 {
		if c.sleepUntil(c.from.Add(d.First)) {
			c.fail(d)
		}
		return
	}
	c.sim.served.Add(1)
	if streaming {
		c.open(&c.sim.streams)
		c.stream(a, v)
		return
	}
	c.open(&c.sim.plain)
	c.answerPlain(a, v)
}

func (d *Directive) isPaced() bool { return d.First > 0 || d.Pause > 0 || d.Interval > 0 }

// answerPlain waits as long as the stream would take, then sends one body.
func (c *call) answerPlain(a *answer, v voice) {
	d, n := &a.dir, a.says[0].n
	says := n
	for _, stop := range []int{d.Cut, d.Stall, d.After} {
		if stop >= 0 && stop < says {
			says = stop
		}
	}
	if d.isPaced() {
		if !c.sleepUntil(c.from.Add(d.First + d.Pause + time.Duration(says)*d.Interval)) {
			return
		}
	}
	switch {
	case d.Cut >= 0 && d.Cut <= says:
		c.abort()
	case d.Stall >= 0 && d.Stall <= says:
		c.sleepUntil(time.Time{})
		return
	case d.Status != 0 && d.After <= says:
		c.fail(d)
		return
	}
	buf := buffers.Get().(*[]byte)
	b := v.plain((*buf)[:0])
	c.tokens(a.output())
	c.ended(endComplete)
	c.send(http.StatusOK, typeJSON, b)
	*buf = b
	buffers.Put(buf)
}

// stream sends the events of an answer on its schedule.
func (c *call) stream(a *answer, v voice) {
	flusher, ok := c.w.(interface{ FlushError() error })
	if !ok {
		c.refuse(http.StatusInternalServerError, "this server cannot stream")
		return
	}
	h := c.w.Header()
	h["Content-Type"] = v.kind()
	h["Cache-Control"] = noCache
	c.begun(http.StatusOK)
	o := &stream{c: c, w: c.w, f: flusher, buf: make([]byte, 0, 512)}
	v.begin(o)

	d, n := &a.dir, a.says[0].n
	next := c.from.Add(d.First)
	paced := d.isPaced()
	for i := 0; ; i++ {
		switch {
		case i == d.Cut:
			c.abort()
		case i == d.Stall:
			c.sleepUntil(time.Time{})
			return
		case d.Status != 0 && i == d.After:
			v.fail(o, d.Status)
			c.check(o)
			return
		}
		if i == n {
			break
		}
		if paced {
			if !c.sleepUntil(next) {
				return
			}
			// The schedule is absolute, so that delays do not add up. If the client did not
			// read for a while, the schedule restarts instead of catching up.
			if next = next.Add(d.Interval); d.Interval > 0 && time.Since(next) > d.Interval {
				next = time.Now()
			}
			if i == 0 {
				next = next.Add(d.Pause)
			}
		} else if c.gone() {
			return
		}
		v.piece(o, i)
		c.tokens(int64(len(a.says)))
		if !c.check(o) {
			return
		}
	}
	v.end(o)
	c.check(o)
}

// check records the end of the call if writing to the client has failed.
func (c *call) check(o *stream) bool {
	if o.err != nil {
		c.leave()
		return false
	}
	return true
}

// sleepUntil waits until an instant, or forever if it is zero. It returns false if the client
// has disconnected or the simulation was stopped; the end of the call is then already
// recorded.
func (c *call) sleepUntil(at time.Time) bool {
	var fire <-chan time.Time
	if !at.IsZero() {
		pause := time.Until(at)
		if pause <= 0 {
			return !c.gone()
		}
		if c.timer == nil {
			c.timer = time.NewTimer(pause)
		} else {
			c.timer.Reset(pause)
		}
		fire = c.timer.C
	}
	select {
	case <-fire:
		return true
	case <-c.done:
		c.leave()
		return false
	}
}

// gone checks the same without waiting.
func (c *call) gone() bool {
	select {
	case <-c.done:
		c.leave()
		return true
	default:
		return false
	}
}

// abort closes the connection without the end that the protocol requires.
func (c *call) abort() {
	c.ended(endCut)
	panic(http.ErrAbortHandler)
}

// buffers has buffers for plain bodies.
var buffers = sync.Pool{New: func() any { b := make([]byte, 0, 2048); return &b }}

var (
	typeJSON   = []string{"application/json"}
	typeSSE    = []string{"text/event-stream; charset=utf-8"}
	noCache    = []string{"no-cache"}
	retryAfter = []string{"1"}
)

// send writes a whole response.
func (c *call) send(status int, kind []string, body []byte) {
	h := c.w.Header()
	h["Content-Type"] = kind
	h["Content-Length"] = []string{strconv.Itoa(len(body))}
	c.begun(status)
	c.w.WriteHeader(status)
	if _, err := c.w.Write(body); err != nil {
		c.leave()
	}
}

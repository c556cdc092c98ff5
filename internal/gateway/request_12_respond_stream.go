package gateway

import (
	"errors"
	"io"
	"net/http"
	"time"

	"andon/internal/gateway/encoded"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/sieve"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/fault"
	"andon/internal/wire/openai"
	"andon/internal/wire/wires"
)

// stream passes on a stream as it arrives. It holds an incomplete event back until the rest
// has come. So the caller is always at the end of an event, and the stream can be ended at any
// time with the API's own error event. The head is sent with the first event or keep-alive: before that,
// the call can still be refused or served by a fallback. It returns what forward returns.
func (x *exchange) stream(c *call, conn upstream.Body, resp *http.Response) bool {
	if c.state.Load() != running {
		conn.Close()
		return false
	}
	if encoded.Compresses(resp.Header["Content-Encoding"]) {
		// The gateway did not ask for compression. It could neither filter this stream nor end
		// it with an error event.
		conn.Close()
		return x.deny(c, &reason{status: http.StatusBadGateway, code: "encoded_stream", detail: "The gateway cannot read the provider's stream, because the provider compressed it unexpectedly. Contact the gateway's operator."}, "")
	}
	if x.answer.called = nil; x.answer.recordsCalls(c) {
		x.answer.called = &noCalls
	}
	if broken := x.answer.guard(c, x.under, &x.verdict); broken != nil {
		conn.Close()
		return x.deny(c, cannotLook(x.under, broken), "")
	}
	x.beginRecordedResponse(c, resp)
	r := x.beginRelay(c, conn, resp)
	x.chooseKeepAlive(c, resp, true)
	defer c.stopKeepAlives()
	if !r.awaitContent() {
		r.conn.Close()
		return false
	}
	if x.usesFailover(c) && r.failOverOpening() {
		return false
	}
	return r.run()
}

// beginRelay prepares the relay of a stream. It has returned before the stream waits, so that its large stack frame
// does not add to the memory of each stream.
func (x *exchange) beginRelay(c *call, conn upstream.Body, resp *http.Response) *relay {
	r := &x.answer.relay
	*r = relay{x: x, c: c, conn: conn, resp: resp, framer: wire.NewFramer(x.rt)}
	r.stands = r.framer
	r.flusher, _ = x.w.(http.Flusher)
	r.metered = x.limits.metered()
	r.tallied = x.limits.tallies(r.metered)
	r.calls = r.metered || c.offersTools() || x.env.Continues
	r.limit = x.rewrite.tokenLimit()
	x.rewrite.length.Reset()
	x.drawMarkCheck(c)
	x.sieve.Reset()
	x.lastEvent = x.lastEvent[:0]
	return r
}

// relay is the state of one stream between two reads from the provider.
type relay struct {
	x       *exchange
	c       *call
	conn    upstream.Body
	resp    *http.Response
	flusher http.Flusher

	framer     wire.Framer // its state where the bytes that were read end
	stands     wire.Framer // its state where the caller's copy of the stream ends
	held       int         // bytes of an incomplete event at the start of x.buf
	limit      tokenLimit
	metered    bool // a correction counts the tokens
	tallied    bool // tokens are counted
	calls      bool // tool calls are counted, too
	filtered   bool // events reach the caller through x.answer.out
	sent       bool // an event has gone out
	hasSentAll bool // so has every event that the provider has sent
	known      bool // the model of an answer that is fetched again was checked

	pause time.Duration // for which it has waited for the provider since noteProgress last found content

	hasCheckedPin bool

	eventsWithoutID int     // events that readNames has parsed
	withheld        *reason // why a stop withholds the stream
	fallback        string  // the model that may then serve instead
}

// run reads and passes on events until the stream is over. It returns what forward returns.
func (r *relay) run() bool {
	x, c := r.x, r.c
	for {
		n, err := r.read()
		if err == errCut && c.state.Load() != running {
			return r.broken(err)
		}
		r.filtered = x.answer.filtered()
		if x.answer.under != x.g.current.Load() {
			x.answer.reguard(c)
			r.filtered = r.filtered || x.answer.filtered()
		}
		if r.filtered {
			if why := c.cannotFilterStream(x.answer.under, x.answer.verdict); why != nil {
				return r.refuse(why, "")
			}
		}
		var corrupt error
		if n > 0 {
			before := r.framer
			ready, end, why, bad := r.frame(r.held + n)
			if why == &streamRejected {
				r.conn.Close()
				return false
			}
			if why != nil {
				return r.refuse(why, r.fallback)
			}
			if corrupt = bad; err == io.EOF && r.sent && !r.filtered && !x.rt.Frames {
				ready, r.stands = 0, before // the last events go out in one write with the end of the answer
			}
			r.send(x.buf[:ready], &before)
			err = r.hold(ready, end, err)
		}
		if corrupt == nil && err == io.EOF {
			corrupt = r.framer.CheckEnd()
		}
		if corrupt != nil && x.answer.hit == nil {
			return r.endCorrupt(corrupt)
		}
		if err == io.EOF && r.filtered {
			r.finishFilters()
		}
		switch {
		case x.answer.hit != nil && c.state.Load() == running:
			return r.refuseHit(x.answer.hit)
		case err == errNoRoom && c.state.Load() == running:
			return r.refuse(&noRoom, "")
		case err == nil && c.state.Load() == running:
		case err == io.EOF && c.state.CompareAndSwap(running, done):
			r.conn.Release()
			return r.complete()
		default:
			return r.broken(err)
		}
	}
}

// read reads the next bytes of the stream into x.buf, after the held ones. Unless some are held, it
// waits without a buffer.
func (r *relay) read() (int, error) {
	x := r.x
	if !r.sent {
		x.beginWait(r.c)
		defer x.endWait(r.c)
	}
	if r.held == 0 && !r.conn.Buffered() {
		r.releaseBulkBuffer()
		giveBack(&x.buf)
	}
	if !r.coverBuffers(cap(x.buf)) {
		return 0, errNoRoom
	}
	r.beginPause()
	defer r.endPause()
	if r.conn.Wait() != nil {
		return 0, errCut // a stop ends thousands at once: they need no buffer for that
	}
	r.prepareBuffer()
	n, err := r.conn.Read(x.buf[r.held:])
	if n > 0 {
		x.provider.stopResponseTimer()
	}
	return n, err
}

// frame looks at each event that is complete in the first size bytes of x.buf, and removes those
// that are not for the caller. Then x.buf[:ready] has whole events, and x.buf[ready:end] the start
// of the next. If why is set, the stream must not go on. If corrupt is set, it has to end after x.buf[:ready].
//
// Similar events that have arrived together are searched as one sieve.Run. They pass through the same steps as other
// events, but no step has to search them for usage, errors or the names of tools.
func (r *relay) frame(size int) (ready, end int, why *reason, corrupt error) {
	x, buf := r.x, r.x.buf
	end = size
	var run sieve.Run
	unsearched := size - r.held - 1 // The framer reads the first event, which may have begun earlier.
	for at := r.held; at < end; {
		if x.rt.SSE && !run.HasNext() && end-at <= unsearched {
			var searched int
			run, searched = x.sieve.FindRun(x.wr, buf[at:end], filter.MayCall)
			unsearched = end - at - searched
		}
		var length int
		var runData []byte
		if run.HasNext() {
			length, runData = run.Next()
		} else {
			length = r.framer.Frame(buf[at:end])
		}
		if length == 0 {
			break
		}
		at += length
		event := buf[ready:at]
		if err := r.framer.Check(event); err != nil {
			return ready, ready, nil, err
		}
		text := r.searchable(event)
		if !r.observe(event, text, runData) {
			end = ready + copy(buf[ready:], buf[at:end])
			at = ready
			continue
		}
		if why := r.check(event, text, runData != nil); why != nil {
			return 0, 0, why, nil
		}
		if !r.filtered && x.answer.filtered() {
			r.filtered = true
			x.answer.out = append(x.answer.out, buf[:ready]...)
		}
		if r.filtered {
			x.answer.write(r.c, event)
		}
		ready = at
	}
	return ready, end, nil, nil
}

// observe shows an event to monitors, signals and limits. It reports false for an event with the
// usage that only the gateway has asked for. text is the result of searchable. runData is the event's data if
// it belongs to a sieve.Run, and nil otherwise.
func (r *relay) observe(event, text, runData []byte) bool {
	x := r.x
	r.hasSentAll = false
	r.readNames(event, text, runData != nil)
	if x.restoration.checked {
		r.checkModel() // Even the first event can have content, which a stage must not judge if it is withheld.
	}
	if x.signals.readsAnswer() {
		x.signals.tapEvent(r.c, &r.framer, event)
	}
	if x.recording.copiesResponse() {
		r.copyEvent(event)
	}
	r.noteProgress(event)
	r.checkPinnedEvent()
	x.rememberEvent(text)
	notable := runData == nil && x.sieve.Notable(x.wr, text)
	x.signals.tryEvent(event)
	x.judgeEvent(&r.framer, event, notable)
	if notable {
		x.job.chargeEvent(&r.framer, event)
	}
	hasOnlyUsage := r.tallied && r.meter(event, text, runData, notable)
	r.captureToolEvent(event, text)
	if x.marks.NeedsEvents() {
		r.copyOpening(event, text)
	}
	if x.marks.NeedsForm(text, x.tools != nil) {
		r.copyForm(event)
	}
	return !(hasOnlyUsage && x.rewrite.change.Tally)
}

// check notes the tool calls and jobs that an event begins. It returns why the caller must not get
// the event; nil if it may.
func (r *relay) check(event, text []byte, isInRun bool) (why *reason) {
	x, c := r.x, r.c
	if !r.sent && x.outcome.fault == fault.Invalid {
		if why := r.checkRejectedStream(event); why != nil {
			return why
		}
	}
	if r.limit.rule != nil && x.rewrite.eventExceeds(r.limit, &r.framer, event) {
		if x.rt.API == openai.Chat && x.rewrite.change.OutputTokens > 0 {
			x.g.bounds.Store(c.model, true)
		}
		return r.limit.refusal(x.under)
	}
	if why := x.limits.coverOutput(&x.rewrite.length); why != nil {
		return why
	}
	if x.answer.called != nil && !isInRun && filter.MayCall(text) {
		x.answer.recordCalls(c, &r.framer, event)
	}
	if x.job.kind != "" && x.job.work == nil {
		x.job.noteEvent(c, &r.framer, event)
	}
	if x.rt.Answers && !r.known {
		r.known, why = x.first(c, &r.framer, event)
		return why
	}
	return r.checkModel()
}

// send passes on whole events, or what the filters have released instead. before is the framer's
// state before these events.
func (r *relay) send(events []byte, before *wire.Framer) {
	x := r.x
	if r.filtered {
		events = x.answer.out
		x.answer.tellRedacted(r.c)
	}
	first := !r.sent
	switch {
	case len(events) == 0:
	case r.pass(events):
		if !r.filtered || first {
			r.stands = r.framer
		}
	case !r.filtered:
		r.stands = *before
	}
	x.answer.out = x.answer.out[:0]
}

// hold moves x.buf[from:to] to the start of x.buf, and makes room for more. It returns err, the
// error of the last read, unless the event is too large or the budget has no room for it.
func (r *relay) hold(from, to int, err error) error {
	buf := r.x.buf
	if r.held = copy(buf, buf[from:to]); r.held < len(buf) || err != nil {
		return err
	}
	if len(buf) >= maxEvent {
		return errors.New("an event in the provider's stream exceeds 16 MiB")
	}
	if !r.coverBuffers(2 * len(buf)) {
		return errNoRoom
	}
	r.x.resizeBuffer(2 * len(buf))
	return nil
}

// finishFilters tells the filters that the stream is over, and passes on what they have held back.
func (r *relay) finishFilters() {
	x := r.x
	if x.answer.hit != nil || r.c.state.Load() != running {
		return
	}
	x.answer.finish(r.c, x.buf[:r.held])
	x.answer.tellRedacted(r.c)
	r.held = 0
	if len(x.answer.out) > 0 {
		r.pass(x.answer.out)
	}
	x.answer.out = x.answer.out[:0]
}

// first checks the model of a stored answer that is fetched again as a stream, by the first
// event that has data. It reports whether this event had.
func (x *exchange) first(c *call, framer *wire.Framer, event []byte) (bool, *reason) {
	data, ok := framer.Data(event, x.scratch[:0])
	if !ok {
		return false, nil
	}
	why := x.job.retrieved(c, data, true)
	if why == nil {
		x.answer.reguard(c)
	}
	return true, why
}

// pass sends whole events to the caller, unless the call was ended, and reports whether it
// did. After the first one, a sweep may end the stream.
func (r *relay) pass(events []byte) bool {
	x, c, first := r.x, r.c, !r.sent
	if x.ids != nil || x.provider.hasErrorEvent {
		buffer := sealingBuffers.Get().(*[]byte)
		defer sealingBuffers.Put(buffer)
		events = x.finishEvents(c, buffer, events)
	}
	c.out.Lock()
	defer c.out.Unlock()
	if c.state.Load() != running {
		return false
	}
	if first {
		x.sendHead(c, r.resp, -1)
		if x.keepAlive.text != "" {
			c.silent, x.keepAlive.text = x, wires.KeepAlive(x.wr, x.rt, events)
		}
		x.releaseBody(c) // until now the call could be repeated
		x.head = nil
		r.resp.Header = nil
		c.calls.Store(x.answer.called)
		x.timing.First = c.measureAge()
	}
	x.deadline(c)
	if x.responseBytes > 0 {
		defer x.yieldWhileWriting(c)()
	}
	openai.Follow(x.rt, &c.stands, events, first)
	_, err := x.w.Write(events)
	r.hasSentAll = err == nil
	if err != nil {
		c.depart()
	}
	r.flusher.Flush()
	r.sent, c.silentChecks = true, 0
	if first && (x.rt.SSE || x.rt.Lines) && c.can.EndStreams { // A sweep's shared template would not fit a frame's checksum.
		c.sink, _ = x.findClient().(ender)
	}
	return true
}

// searchable returns the form of an event in which its JSON can be searched without parsing. That is the event itself,
// or the data of a binary frame, which may be in Base64 there.
func (r *relay) searchable(event []byte) []byte {
	x := r.x
	if !x.rt.Frames {
		return event
	}
	if x.rt.API == bedrock.Invoke && cap(x.scratch) < len(event) {
		x.scratch = make([]byte, 0, 2*len(event))
	}
	data, _ := r.framer.Data(event, x.scratch[:0])
	return data
}

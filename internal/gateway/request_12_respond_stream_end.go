package gateway

import (
	"net/http"
	"runtime"
	"time"

	"andon/internal/gateway/filter"
	"andon/internal/wire"
	"andon/internal/wire/fault"
)

// afterEnd is the pause after the last event of a stream before more is sent: some clients
// have to read that event by itself.
const afterEnd = 50 * time.Millisecond

// complete ends a stream that the provider has completed.
func (r *relay) complete() bool {
	x := r.x
	r.c.stopKeepAlives()
	x.job.over()
	if x.tally.usage.Output > 0 {
		const eventsWithoutText = 3 // At most so many begin and end each choice.
		x.correctUsage(x.tally.events - eventsWithoutText*answerCount(&x.env, x.verdict.Choices))
	}
	if x.tally.usage.Output > 0 && !wire.EndsEarly(x.lastEvent) {
		x.tally.text.Clear() // The provider has reported all of it.
	}
	if r.held > 0 {
		r.noteProgress(x.buf[:r.held])
		x.judgeEvent(&r.framer, x.buf[:r.held], true)
	}
	if x.generates() && x.outcome.failure == "" && (!r.sent && r.held == 0 || wire.EndsEarly(x.lastEvent)) {
		x.outcome.noteIncomplete()
	}
	x.outcome.output = max(x.outcome.output, fault.OutputMissing)
	x.sendHead(r.c, r.resp, -1)
	buffer := sealingBuffers.Get().(*[]byte)
	x.writeBody(r.c, x.finishEvents(r.c, buffer, x.buf[:r.held]))
	sealingBuffers.Put(buffer)
	r.releaseBulkBuffer()
	x.outcome.end(resultOK)
	return true
}

// refuseHit ends a stream in which a filter has matched.
func (r *relay) refuseHit(hit *filter.Hit) bool {
	x := r.x
	why := x.matchReason(x.answer.under, x.answer.hitter, hit)
	if hit.Cause == filter.Unreadable && hit.Err == nil {
		why = &answerUnreadable
	}
	// If the tool was still on offer when the call was decided, the same call would be made
	// without it now.
	why.swept = why.swept || hit.Cause == filter.Tool && ruleOf(&x.verdict, hit.ID) == nil
	if x.outcome.hasResponded() {
		return r.refuse(why, "")
	}
	return r.refuse(why, x.filterFallback(r.c, x.answer.hitter, hit))
}

// refuse ends the stream with an error event. If the caller has received nothing yet, it withholds
// the answer instead, so that the fallback can serve. It returns what forward returns.
func (r *relay) refuse(why *reason, fallback string) bool {
	if !r.x.outcome.hasResponded() {
		r.conn.Close()
		return r.x.deny(r.c, why, fallback)
	}
	r.c.mark(cut, why)
	return r.broken(nil)
}

// broken ends a stream that the provider did not complete or that was ended here. Before the
// head is sent the caller has received nothing, and the call can still be answered in another
// way. It returns what forward returns.
func (r *relay) broken(err error) bool {
	x, c, conn := r.x, r.c, r.conn
	switch {
	case !x.outcome.hasResponded():
		conn.Close()
		return x.answerFailure(c, retryableFailure("upstream_broke_off", "The provider closed the connection before sending the first event of its stream."))
	case c.state.CompareAndSwap(running, done):
		// The provider broke off: so the caller's connection is broken off, too.
		conn.Close()
		x.outcome.end(resultProviderFailed)
		x.g.log.Warn("the upstream closed the connection in the middle of a stream", "request", x.id, "upstream", c.model.Upstream, "error", err)
		panic(http.ErrAbortHandler)
	case r.hasSentAll && wire.IsFinalEvent(x.lastEvent) && c.state.CompareAndSwap(gone, done):
		// SDKs disconnect at the final event, often before the provider has ended the body.
		conn.Close()
		r.held = 0
		return r.complete()
	case c.state.Load() == gone:
		r.awaitUsage(err)
		conn.Close()
		x.outcome.end(resultClientGone)
		panic(http.ErrAbortHandler)
	}
	return r.cut()
}

// cut ends a stream that was ended here, with the error event unless a sweep has written it.
// If the transport cannot add that event, cut aborts the response, so that it does not look complete.
func (r *relay) cut() bool {
	x, c, conn := r.x, r.c, r.conn
	c.out.Lock()
	told, again, stands, woken := c.told, c.again, c.stands, c.woken
	c.sink = nil
	c.out.Unlock()
	var p *wire.Problem
	if told {
		<-woken // until then the processors are needed to tell other callers
		// A stop wakes thousands of streams. All of them close the provider's side before any records its call.
		conn.Close()
		runtime.Gosched()
		p = x.g.ending(c, c.why.Load(), again)
	} else {
		p = x.g.ended(c, c.why.Load())
	}
	p.Stands = stands
	x.preventDuplicate(p)
	if !told && c.can.EndStreams {
		x.head = r.stands.AppendEnd(x.head[:0], x.wr, x.rt, p)
		x.deadline(c)
		x.w.Write(x.head)
		if !x.isBehindEnvoy() { // Envoy gets the event in one message with the end of the response.
			r.flusher.Flush()
		}
	}
	conn.Close()
	c.state.Store(done)
	if x.head = x.wr.AppendAfterEnd(x.head[:0], x.rt, p); len(x.head) > 0 && c.can.EndStreams {
		r.flusher.Flush()
		time.Sleep(afterEnd)
		x.deadline(c)
		x.w.Write(x.head) // sent together with the end when the handler returns
	}
	x.outcome.end(resultCut)
	x.recordProblem(c, "cut", p.Status, p.Corrections, p)
	if x.rt.Breaks || !c.can.EndStreams {
		r.flusher.Flush()    // what a sweep could not write without blocking
		time.Sleep(afterEnd) // some clients drop what they have not read when a stream breaks off
		panic(http.ErrAbortHandler)
	}
	return true
}

// maxLastEvent is the size, in bytes, up to which an event is kept to tell whether the stream was complete.
const maxLastEvent = 512

// rememberEvent keeps a copy of an event, unless it is only a comment. Of a long event it keeps the name, if it has one.
func (x *exchange) rememberEvent(event []byte) {
	switch {
	case len(event) == 0 || event[0] == ':':
		return
	case len(event) <= maxLastEvent:
	case event[0] == 'e':
		event = event[:maxLastEvent]
	default:
		event = nil
	}
	x.lastEvent = append(x.lastEvent[:0], event...)
}

// endCorrupt ends a stream at a corrupt frame, which the caller does not get. It returns what forward returns.
func (r *relay) endCorrupt(cause error) bool {
	x, c := r.x, r.c
	x.g.log.Warn("the upstream sent a corrupt event stream", "request", x.id, "upstream", c.model.Upstream, "error", cause)
	p := retryableFailure("upstream_corrupt_stream", "The provider's stream is corrupt, because "+cause.Error()+". Send the request again.")
	if !x.outcome.hasResponded() {
		r.conn.Close()
		return x.answerFailure(c, p)
	}
	if !c.state.CompareAndSwap(running, done) {
		return r.broken(cause)
	}
	r.conn.Close()
	x.outcome.end(resultProviderFailed)
	x.outcome.code, p.RequestID = p.Code, x.id
	x.deadline(c)
	x.w.Write(r.stands.AppendEnd(x.head[:0], x.wr, x.rt, p))
	return true
}

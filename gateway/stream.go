package gateway

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"andon/gateway/filter"
	"andon/gateway/record"
	"andon/gateway/upstream"
	"andon/wire"
	"andon/wire/openai"
)

// afterEnd is the pause after the last event of a stream before more is sent: some clients
// have to read that event by itself.
const afterEnd = 50 * time.Millisecond

// streams reports whether the answer is a stream of events, whether or not the caller asked
// for one.
func (x *exchange) streams(resp *http.Response) bool {
	if !answered(resp) {
		return false
	}
	const events = "text/event-stream"
	kind := resp.Header.Get("Content-Type")
	return len(kind) >= len(events) && strings.EqualFold(kind[:len(events)], events) || x.rt.Stream && !x.rt.SSE && !x.provider().webPage(resp)
}

// answered reports whether the provider's status is a success.
func answered(resp *http.Response) bool { return resp.StatusCode/100 == 2 }

// stream passes on a stream as it arrives. It holds an incomplete event back until the rest
// has come. So the caller is always at the end of an event, and the stream can be ended at any
// time with the API's own error event. The head is sent with the first event: before that, the
// call can still be refused or served by a fallback. It returns what forward returns.
func (x *exchange) stream(c *call, conn *upstream.Conn, resp *http.Response) bool {
	if c.state.Load() != running {
		conn.Close()
		return false
	}
	if e := resp.Header.Get("Content-Encoding"); e != "" && !strings.EqualFold(e, "identity") {
		// The gateway did not ask for compression. It could neither filter this stream nor end
		// it with an error event.
		conn.Close()
		return x.deny(c, &reason{status: http.StatusBadGateway, code: "encoded_stream", detail: "the provider compressed its stream although the gateway did not ask for it"}, "")
	}
	if x.called = nil; x.filters().recordsCalls(c) {
		x.called = &noCalls
	}
	if broken := x.filters().guard(c, x.under, &x.verdict); broken != nil {
		conn.Close()
		return x.deny(c, cannotLook(x.under, broken), "")
	}
	framer := wire.NewFramer(x.rt)
	metered := x.limits().metered()
	tallied, calls := x.limits().tallies(c, metered), metered || x.limits().calls(c)
	most, bounded := x.limits().bound()
	x.said = 0
	x.sieve.Reset()
	flusher, _ := x.w.(http.Flusher)
	held, sent := 0, false // bytes of an incomplete event at the start of buf; whether any event went out
	stands := framer       // the framer's state where the caller's copy of the stream ends
	known := false         // whether the model of an answer that is fetched again was checked
	for {
		n, err := x.more(conn, resp, held)
		buf := x.buf
		if n > 0 {
			x.provider().heard()
		}
		filtered := x.answer.filtered()
		if x.answer.under != x.g.current.Load() {
			x.filters().reguard(c)
			filtered = filtered || x.answer.filtered()
		}
		before := framer
		if n > 0 {
			end := held + n
			ready := 0
			for at := held; at < end; {
				k := framer.Frame(buf[at:end])
				if k == 0 {
					break
				}
				at += k
				if x.tap.reads() {
					x.signals().tapEvent(c, &framer, buf[ready:at])
				}
				notable := x.sieve.Notable(x.wr, buf[ready:at])
				x.signals().observeEvent(&framer, buf[ready:at], notable)
				if tallied && x.meter(&framer, buf[ready:at], notable, calls) && x.rewrite.Tally {
					end, at = ready+copy(buf[ready:], buf[at:end]), ready // the caller did not ask for this event
					continue
				}
				if bounded && x.limits().says(&framer, buf[ready:at]) > most {
					x.g.bounds.Store(c.model, true)
					if !sent {
						conn.Close()
						return x.deny(c, x.limits().unheld(), "")
					}
					c.mark(cut, x.limits().unheld())
					return x.broken(c, conn, &stands, sent, nil)
				}
				if x.called != nil && filter.MayCall(buf[ready:at]) {
					x.filters().recordCalls(c, &framer, buf[ready:at])
				}
				if x.begin.kind != "" && x.begin.work == nil {
					x.jobs().noteEvent(c, &framer, buf[ready:at])
				}
				if x.rt.Answers && !known {
					var why *reason
					if known, why = x.first(c, &framer, buf[ready:at]); why != nil && !sent {
						conn.Close()
						return x.deny(c, why, "")
					} else if why != nil {
						c.mark(cut, why)
						return x.broken(c, conn, &stands, sent, nil)
					}
				}
				if !filtered && x.answer.filtered() {
					filtered = true
					x.answer.out = append(x.answer.out, buf[:ready]...)
				}
				if filtered {
					x.filters().write(c, buf[ready:at])
				}
				ready = at
			}
			if err == io.EOF && sent && !filtered {
				ready, stands = 0, before // the last events go out in one write with the end of the answer
			}
			out := buf[:ready]
			if filtered {
				out = x.answer.out
				x.filters().tellRedacted(c)
			}
			if len(out) > 0 {
				if x.pass(c, resp, flusher, out, !sent) {
					if !filtered || !sent {
						stands = framer
					}
					sent = true
				} else if !filtered {
					stands = before
				}
			}
			x.answer.out = x.answer.out[:0]
			held = copy(buf, buf[ready:end])
			if held == len(buf) && err == nil {
				if len(buf) >= maxEvent {
					err = errors.New("one event exceeds 16 MiB")
				} else {
					x.buf = append(buf, make([]byte, len(buf))...)
				}
			}
		}
		if err == io.EOF && filtered && x.answer.hit == nil && c.state.Load() == running {
			x.filters().finish(c, buf[:held])
			x.filters().tellRedacted(c)
			held = 0
			if out := x.answer.out; len(out) > 0 && x.pass(c, resp, flusher, out, !sent) {
				sent = true
			}
			x.answer.out = x.answer.out[:0]
		}
		if hit := x.answer.hit; hit != nil && c.state.Load() == running {
			why := x.filters().found(x.answer.under, x.answer.hitter, hit)
			if hit.Cause == filter.Unreadable && hit.Err == nil {
				why = &answerUnreadable
			}
			// If the tool was still on offer when the call was decided, the same call would be
			// made without it now.
			why.swept = why.swept || hit.Cause == filter.Tool && ruleOf(&x.verdict, hit.ID) == nil
			if !sent {
				conn.Close()
				return x.deny(c, why, x.filters().instead(c, x.answer.hitter, hit))
			}
			c.mark(cut, why)
			return x.broken(c, conn, &stands, sent, nil)
		}
		if err == nil && c.state.Load() == running {
			continue
		}
		if err == io.EOF && c.state.CompareAndSwap(running, done) {
			conn.Release(resp)
			x.jobs().over()
			if x.usage.Output > 0 {
				x.counted = 0 // the provider has reported it
			}
			if !sent {
				x.provider().copyHead(c, resp, -1)
			}
			x.w.Write(buf[:held])
			x.g.metrics.outcome(x, "ok")
			return true
		}
		return x.broken(c, conn, &stands, sent, err)
	}
}

// more reads the next bytes of a stream into x.buf, after the held ones. Unless some are held, it
// waits without a buffer.
func (x *exchange) more(conn *upstream.Conn, resp *http.Response, held int) (int, error) {
	if held == 0 && conn.Drained() {
		giveBack(&x.buf)
	}
	if conn.Wait(resp); conn.Interrupted() {
		return 0, errCut // a stop ends thousands at once: they need no buffer for that
	}
	if x.buf = x.buf[:cap(x.buf)]; len(x.buf) == 0 {
		x.buf = borrow()
	}
	return resp.Body.Read(x.buf[held:])
}

// first checks the model of a stored answer that is fetched again as a stream, by the first
// event that has data. It reports whether this event had.
func (x *exchange) first(c *call, framer *wire.Framer, event []byte) (bool, *reason) {
	data, ok := framer.Data(event, x.scratch[:0])
	if !ok {
		return false, nil
	}
	why := x.jobs().retrieved(c, data, true)
	if why == nil {
		x.filters().reguard(c)
	}
	return true, why
}

// deny withholds an answer from its caller, who has received nothing of it yet: run then
// refuses the call or tries the fallback. It returns what forward has to return.
func (x *exchange) deny(c *call, why *reason, fallback string) bool {
	x.late, x.lateFallback = why, fallback
	return false
}

// pass sends whole events to the caller, unless the call was ended, and reports whether it
// did. After the first one, a sweep may end the stream.
func (x *exchange) pass(c *call, resp *http.Response, flusher http.Flusher, events []byte, first bool) bool {
	c.out.Lock()
	defer c.out.Unlock()
	if c.state.Load() != running {
		return false
	}
	if first {
		x.provider().copyHead(c, resp, -1)
		x.keepOnly(c, resp) // until now the call could be repeated
		c.calls.Store(x.called)
		x.timing.First = time.Since(c.began)
	}
	x.deadline(c)
	openai.Follow(x.rt, &c.stands, events, first)
	if _, err := x.w.Write(events); err != nil {
		c.depart()
	}
	flusher.Flush()
	if first && x.rt.SSE {
		c.sink, _ = x.w.(ender)
	}
	return true
}

// broken ends a stream that the provider did not complete or that was ended here. Before the
// first event the caller has received nothing, and the call can still be answered in another
// way. It returns what forward returns.
func (x *exchange) broken(c *call, conn *upstream.Conn, framer *wire.Framer, sent bool, err error) bool {
	switch {
	case !sent:
		conn.Close()
		if !c.state.CompareAndSwap(running, done) {
			return false
		}
		x.signals().upstreamFailed(c)
		x.fail(&wire.Problem{Status: http.StatusBadGateway, Code: "upstream_broke_off", Title: "Upstream failed",
			Detail: "the provider broke off before the first event of its stream", Retry: true})
		return true
	case c.state.CompareAndSwap(running, done):
		// The provider broke off: so the caller's connection is broken off, too.
		conn.Close()
		x.told.ended = record.Failed
		x.signals().upstreamFailed(c)
		x.g.log.Warn("upstream broke off in mid-stream", "request", x.id, "upstream", c.model.Upstream, "error", err)
		panic(http.ErrAbortHandler)
	case c.state.Load() == gone:
		conn.Close()
		x.g.metrics.outcome(x, "client_gone")
		panic(http.ErrAbortHandler)
	}
	c.out.Lock()
	told, again, stands := c.told, c.again, c.stands
	c.sink = nil
	c.out.Unlock()
	var p *wire.Problem
	if told {
		p = x.g.ending(c, c.why.Load(), again)
	} else {
		p = x.g.ended(c, c.why.Load())
	}
	p.Stands = stands
	if !told {
		x.head = framer.AppendEnd(x.head[:0], x.wr, x.rt, p)
		x.deadline(c)
		x.w.Write(x.head)
		x.w.(http.Flusher).Flush()
	}
	conn.Close()
	c.state.Store(done)
	if x.head = x.wr.AppendAfterEnd(x.head[:0], x.rt, p); len(x.head) > 0 {
		time.Sleep(afterEnd)
		x.deadline(c)
		x.w.Write(x.head) // sent together with the end when the handler returns
	}
	x.g.metrics.outcome(x, "cut")
	x.g.observer().recordWhy(x, c, "cut", p.Status, p.Corrections, p.Detail)
	if x.rt.Breaks {
		x.w.(http.Flusher).Flush() // what a sweep could not write without blocking
		time.Sleep(afterEnd)       // some clients drop what they have not read when a stream breaks off
		panic(http.ErrAbortHandler)
	}
	return true
}

// keepOnly frees what a running stream no longer needs: its request may have been large, and
// it may run for an hour.
func (x *exchange) keepOnly(c *call, resp *http.Response) {
	if cap(x.body) > bufferSize {
		x.signals().notePrompt(c)
		x.body, x.env = nil, wire.Envelope{} // env refers to the body
	}
	x.sent, resp.Header = nil, nil
	giveBack(&x.head)
}

// meter counts the tokens of one event and, if calls is set, the tool calls that begin in it.
// It reports whether the event holds only the usage. Only a notable event can have usage.
func (x *exchange) meter(framer *wire.Framer, event []byte, notable, calls bool) (alone bool) {
	if !calls && (!notable || !bytes.Contains(event, []byte("usage"))) { // true of nearly all events; usage is then only recorded
		x.counted++
		return false
	}
	data, ok := framer.Data(event, x.scratch[:0])
	if !ok {
		return false
	}
	if x.wr.Usage(x.rt, data, &x.usage) && (bytes.Contains(data, []byte(`"choices":[]`)) || bytes.Contains(data, []byte(`"choices": []`))) {
		return true
	}
	x.counted++
	if calls {
		x.agents().follow(data)
	}
	return false
}

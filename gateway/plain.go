package gateway

import (
	"bytes"
	"io"
	"net/http"

	"andon/gateway/filter"
	"andon/gateway/record"
	"andon/gateway/upstream"
	"andon/order"
	"andon/wire"
)

// maxObserved is the size up to which an answer is read whole only to see whether the provider has refused.
const maxObserved = 1 << 20

// plain passes on an answer that is not a stream. It reads the answer to its end before it
// sends the head, if the answer fits the buffer, or if its usage, its model or its text have
// to be known first (up to 16 MiB). Until then the caller can still get a refusal or the
// answer of a fallback. It returns what forward returns.
func (x *exchange) plain(c *call, conn *upstream.Conn, resp *http.Response) bool {
	x.grow(32 << 10)
	buf := x.buf[:cap(x.buf)]
	held := len(buf)
	metered := answered(resp) && x.limits().metered()
	retrieved := answered(resp) && x.rt.Answers && x.r.Method != http.MethodDelete // deleting is always allowed
	screened := x.filters().screensPlain(c)
	begins := answered(resp) && (x.begin.kind != "" || x.begin.about != nil)
	if metered || retrieved || screened || x.tap.reads() || len(x.observed.trials) > 0 || begins && x.begin.kind != kindResponse {
		held = maxEvent // its usage, its model, or text to be filtered may be at its end
	} else if x.g.observed != nil && x.rt.Op == wire.OpGenerate {
		held = maxObserved // so may the provider's refusal
	}
	n, err := 0, error(nil)
	for err == nil && n < held {
		if n == len(buf) {
			x.buf = append(buf, make([]byte, len(buf))...)
			buf = x.buf
		}
		var k int
		if k, err = resp.Body.Read(buf[n:]); k > 0 {
			x.provider().heard()
		}
		n += k
	}
	whole := err == io.EOF
	x.unused = whole && refusedUnused(resp.StatusCode, buf[:n])
	if err != nil && !whole {
		conn.Close()
		if c.state.Load() != running || !c.state.CompareAndSwap(running, done) {
			return false
		}
		x.signals().upstreamFailed(c)
		x.fail(&wire.Problem{Status: http.StatusBadGateway, Code: "upstream_broke_off", Title: "Upstream failed",
			Detail: "the provider broke off in the middle of its answer", Retry: true})
		return true
	}
	if p := x.provider().misconfigured(c, resp, buf[:n]); p != nil {
		conn.Close()
		if !c.state.CompareAndSwap(running, done) {
			return false
		}
		x.fail(p)
		return true
	}
	// While the call runs, a sweep may interrupt conn. So it is closed here, and not kept for another call.
	if x.limits().rebound(c, resp, buf[:n], whole) { // the call is repeated
		conn.Close()
		return false
	}
	if why := x.limits().misfit(buf[:n]); why != nil {
		conn.Close()
		return x.deny(c, why, "")
	}
	if x.unused && x.rewrite.Tally && bytes.Contains(buf[:n], []byte("stream_options")) {
		x.g.silent.Store(c.model.host, nil) // the call is repeated without stream_options
		conn.Close()
		return false
	}
	if whole && answered(resp) && x.limits().beyond(buf[:n]) {
		conn.Close()
		x.wr.Usage(x.rt, buf[:n], &x.usage)
		return x.deny(c, x.limits().unheld(), "")
	}
	if begins && (whole || x.begin.kind == kindResponse) {
		x.jobs().note(c, buf[:n])
	}
	if retrieved && n > 0 {
		why := x.jobs().retrieved(c, buf[:n], whole)
		if why != nil {
			conn.Close()
			return x.deny(c, why, "")
		}
	}
	out := buf[:n]
	if x.tap.reads() && whole && answered(resp) {
		x.signals().tapAnswer(c, out)
	}
	if whole {
		x.signals().observeAnswer(out)
	}
	if screened || x.filters().screensPlain(c) { // a filter may have come into force meanwhile
		if !whole {
			conn.Close()
			return x.deny(c, &reason{status: http.StatusBadGateway, code: "answer_too_large", detail: "this answer is too large for the filters in force"}, "")
		}
		var why *reason
		var fallback string
		if out, why, fallback = x.filters().screenPlain(c, buf[:n]); why != nil {
			conn.Close()
			if hit := x.answer.hit; answered(resp) && hit != nil && hit.Cause == filter.Unreadable {
				why = &answerUnreadable
			} else if !answered(resp) && hit != nil && hit.Cause == filter.Unreadable {
				// An error page, for instance: the caller needs its status.
				why = &reason{status: max(resp.StatusCode, http.StatusBadRequest), code: "upstream_error",
					detail: "the provider refused the request or failed, and the filters in force cannot read its error message"}
			}
			if metered && !x.wr.Usage(x.rt, buf[:n], &x.usage) {
				x.estimated(n)
			}
			return x.deny(c, why, fallback)
		}
	}
	if whole {
		if !c.state.CompareAndSwap(running, done) {
			conn.Close()
			return false
		}
		conn.Release(resp)
		if x.limits().tallies(c, metered) && answered(resp) {
			if metered || x.limits().calls(c) {
				x.agents().follow(buf[:n])
			}
			if !x.wr.Usage(x.rt, buf[:n], &x.usage) {
				x.estimated(n)
			}
		}
		if ids := x.answer.redacted; len(ids) > 0 {
			x.g.observer().record(x, c, order.ActionClamped, http.StatusOK, ids)
		}
		x.provider().copyHead(c, resp, int64(len(out)))
		x.w.Write(out)
		x.g.metrics.outcome(x, "ok")
		return true
	}
	// Too large to hold in memory: from here on, ending the call breaks the connection.
	x.provider().copyHead(c, resp, resp.ContentLength)
	defer conn.Close()
	var last tail
	tallied := x.limits().tallies(c, metered) && answered(resp)
	for {
		if tallied {
			x.estimated(n)
			last.add(buf[:n])
		}
		x.deadline(c)
		if _, werr := x.w.Write(buf[:n]); werr != nil {
			c.depart()
			return true
		}
		if err == io.EOF {
			x.ended(last)
			if c.state.CompareAndSwap(running, done) {
				x.g.metrics.outcome(x, "ok")
			}
			return true
		}
		n, err = resp.Body.Read(buf)
		if err != nil && err != io.EOF || c.state.Load() != running {
			x.brokenPlain(c)
			panic(http.ErrAbortHandler)
		}
	}
}

// brokenPlain records why an answer is broken off after its caller has received part of it.
// The caller only sees the connection close; `andon explain` gives the reason.
func (x *exchange) brokenPlain(c *call) {
	switch c.state.Load() {
	case cut:
		p := x.g.problem(c, c.why.Load())
		x.g.observer().recordWhy(x, c, "cut", p.Status, p.Corrections, p.Detail)
		x.g.metrics.outcome(x, "cut")
	case gone:
		x.g.metrics.outcome(x, "client_gone")
	default:
		x.told.ended = record.Failed
		x.signals().upstreamFailed(c)
		x.g.metrics.outcome(x, "broken")
	}
}

// estimated counts output tokens for n bytes of an answer that reports no usage. A background
// response, which has no text yet, counts as much as was reserved for it.
func (x *exchange) estimated(n int) {
	if x.begin.kind == kindBackground && x.begin.work != nil {
		_, x.counted = x.limits().estimate("output_tokens")
		return
	}
	if x.rt.Op == wire.OpGenerate {
		x.counted += int64(n)/bytesPerToken + 1
	}
}

func (x *exchange) grow(n int) {
	if cap(x.buf) < n {
		x.buf = make([]byte, n)
	}
}

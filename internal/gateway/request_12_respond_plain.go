package gateway

import (
	"bytes"
	"io"
	"net/http"

	"andon/internal/gateway/filter"
	"andon/internal/gateway/job"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/fault"
	"andon/order"
)

// maxObserved is the size up to which an answer is read whole only to see whether the provider has refused.
const maxObserved = 1 << 20

// plain passes on an answer that is not a stream. It reads the answer to its end before it
// sends the head, if the answer fits the buffer, or if its usage, its model or its text have
// to be known first (up to 16 MiB). Until then the caller can still get a refusal or the
// answer of a fallback. It returns what forward returns.
func (x *exchange) plain(c *call, conn upstream.Body, resp *http.Response) bool {
	text, err := upstream.Decompress(conn, resp)
	if err != nil {
		conn.Close()
		return x.answerFailure(c, retryableFailure(answerUnreadable.code, "The provider compressed its response in a way that the gateway cannot read."))
	}
	conn = text
	a := plainAnswer{x: x, c: c, conn: conn, resp: resp, screened: x.answer.screensPlain(c)}
	if answered(resp) {
		a.metered = x.limits.metered()
		a.retrieved = x.rt.Answers && x.r.Method != http.MethodDelete // deleting is always allowed
		a.begins = x.job.kind != "" || x.job.about != nil
	}
	x.chooseKeepAlive(c, resp, false)
	defer c.stopKeepAlives()
	x.beginRecordedResponse(c, resp)
	err = a.read()
	x.tally.unused = a.whole && upstream.RefusedUnused(resp.StatusCode, a.body)
	if err == errNoRoom {
		if a.begins && x.job.kind == job.Response { // The provider has stored it, and its ID comes first.
			x.job.note(c, x.buf)
		}
		conn.Close()
		return x.deny(c, &noRoom, "")
	}
	if err != nil {
		conn.Close()
		return x.answerFailure(c, retryableFailure("upstream_broke_off", "The provider closed the connection before its response was complete."))
	}
	if x.retriesWithOtherKey(c, resp.StatusCode, a.body) || x.learnRejectedFlags(c, resp.StatusCode, a.body) {
		conn.Close()
		return false
	}
	if p := a.findMisconfiguration(); p != nil {
		conn.Close()
		return x.answerFailure(c, p)
	}
	if a.whole {
		a.body = x.provider.claude.convertWhole(resp, a.body)
	}
	a.explainBlockingPage()
	if a.whole || !answered(resp) {
		x.judgeResponse(resp.StatusCode, first(resp.Header["X-Amzn-Errortype"]), a.body)
	}
	if a.whole && x.owesOutput() && resp.StatusCode == http.StatusOK {
		x.outcome.output = max(fault.FindOutput(a.body), fault.OutputMissing)
	}
	if answered(resp) && x.usesFailover(c) && a.failOverSuccess() {
		conn.Close()
		return false
	}
	a.readNames()
	a.captureTools()
	x.recording.copyResponse(a.body, a.whole)
	// While the call runs, a sweep may interrupt conn. So it is closed here, and not kept for another call.
	if why, again := a.check(); again {
		conn.Close()
		return false
	} else if why != nil {
		conn.Close()
		return x.deny(c, why, "")
	}
	why, fallback := a.checkModel()
	a.observe()
	if why != nil {
		conn.Close()
		return x.deny(c, why, fallback)
	}
	a.copyOpening()
	out, why, fallback := a.screen()
	if !answered(resp) && x.usesFailover(c) && a.failOver(out, why) {
		conn.Close()
		return false
	}
	if why != nil {
		conn.Close()
		return x.deny(c, why, fallback)
	}
	c.stopKeepAlives()
	out = x.finishBody(c, resp, out)
	if a.whole {
		return a.sendWhole(out)
	}
	if a.hasResultLines() {
		a.sendResultLines()
		return true
	}
	a.sendInPieces(out)
	return true
}

// plainAnswer is an answer that is not a stream, on its way to the caller.
type plainAnswer struct {
	x    *exchange
	c    *call
	conn upstream.Body
	resp *http.Response

	body      []byte // what was read before anything is sent
	whole     bool   // that is all of it
	metered   bool   // a limit counts its tokens
	retrieved bool   // it is a stored answer that is fetched again
	screened  bool   // a filter applies to it
	begins    bool   // it tells of a job at the provider
}

// enough returns how many bytes have to be read before the first is sent.
func (a *plainAnswer) enough() int {
	x := a.x
	switch {
	case a.metered, a.retrieved, a.screened, x.signals.readsAnswer(), len(x.signals.trials) > 0, x.hasShadowReview(), a.begins && x.job.kind != job.Response:
		return maxEvent // its usage, its model, or text to be filtered may be at its end
	case x.ids != nil:
		return maxEvent // an ID to seal may be at its end
	case a.mustReadModel():
		return maxEvent // Gemini and embeddings name their model last
	case x.recording.copiesResponse():
		return maxEvent // a transcript needs all of it
	case x.rewrite.tokenLimit().rule != nil:
		return maxEvent // it is withheld if it has too many tokens
	case x.g.observed != nil && x.rt.Op == wire.OpGenerate, x.usesFailover(a.c) && x.generates():
		return maxObserved // so may the provider's refusal or error
	case !answered(a.resp):
		return maxObserved // an error may quote a credential
	case x.recordsTools() && a.c.offersTools():
		return maxObserved // a response may have tool calls
	}
	return len(x.buf)
}

// read reads into x.buf until the answer ends or there is enough. The end is no error. If the budget has no room,
// it returns errNoRoom, or stops early if the rest can be passed on unread.
func (a *plainAnswer) read() (err error) {
	x := a.x
	if !x.tryCoverResponse(cap(x.buf)) {
		x.buf = nil // It was left by an earlier request.
	}
	x.grow(32 << 10)
	x.buf = x.buf[:cap(x.buf)]
	n := 0
	for enough := a.enough(); err == nil && n < enough; {
		if n == len(x.buf) && !a.growBuffer(enough) {
			if a.needsWhole() {
				return errNoRoom
			}
			break
		}
		var k int
		x.beginWait(a.c)
		k, err = a.conn.Read(x.buf[n:])
		x.endWait(a.c)
		if x.provider.timer != nil && (err != nil || !a.isPadding(x.buf[n:n+k])) {
			x.provider.stopResponseTimer()
		}
		n += k
	}
	if err == nil || err == io.EOF { // The caller gets nothing before this.
		x.endContentWait(a.c)
	}
	if x.provider.timer != nil { // Padding has filled the buffer.
		a.c.timeOut()
		err = errCut
	}
	if a.body, a.whole = x.buf[:n], err == io.EOF; a.whole {
		return nil
	}
	return err
}

// findMisconfiguration is misconfigured, except that a key without credit is not a wrong key.
func (a *plainAnswer) findMisconfiguration() *wire.Problem {
	x, status := a.x, a.resp.StatusCode
	if upstream.RejectsKey(status, a.body) && fault.Judge(x.rt, fault.Response{Status: status, Data: a.body}) == fault.NoCredit {
		return nil
	}
	return x.misconfigured(a.c, a.resp, a.body)
}

// check notes the job that the answer tells of. It returns why the caller must not get the answer, or
// that the call has to be repeated in another form.
func (a *plainAnswer) check() (why *reason, again bool) {
	x, c := a.x, a.c
	if x.outcome.fault == fault.NoCredit && !answered(a.resp) {
		return nil, false // No other form of the request would help.
	}
	if x.limits.retriesWithSmallerMaximum(a.resp.StatusCode, a.body) && x.canRepeat(c) {
		return nil, true
	}
	if x.rewrite.rebound(c, a.resp, a.body, a.whole) && x.canRepeat(c) {
		return nil, true
	}
	if x.learnLimitName(c) && x.canRepeat(c) {
		return nil, true
	}
	if x.tally.unused {
		if why, again := x.checkRejection(c, a.resp.StatusCode, a.body); why != nil || again {
			x.carried.saveRejection(c.model, a.resp, a.body)
			return why, again
		}
	}
	if why := x.rewrite.misfit(a.body); why != nil {
		return why, false
	}
	if x.tally.unused && x.rewrite.change.Tally && bytes.Contains(a.body, []byte("stream_options")) {
		x.g.silent.Store(c.model.Endpoint.Host, nil) // so that it is sent without them
		if !x.canRepeat(c) {
			return &usageOptionRefused, false
		}
		return nil, true
	}
	if a.whole && answered(a.resp) && x.rewrite.exceedsLimit(a.body) {
		a.count()
		return x.rewrite.tokenLimit().refusal(x.under), false
	}
	if a.whole && answered(a.resp) {
		if why := x.limits.coverOutput(&x.rewrite.length); why != nil {
			a.count()
			return why, false
		}
	}
	if a.begins && (a.whole || x.job.kind == job.Response) {
		x.job.note(c, a.body)
	}
	if a.retrieved && len(a.body) > 0 {
		return x.job.retrieved(c, a.body, a.whole), false
	}
	return nil, false
}

// observe shows a whole answer to monitors and signals.
func (a *plainAnswer) observe() {
	if !a.whole {
		return
	}
	if a.x.signals.readsAnswer() && answered(a.resp) {
		a.x.signals.tapAnswer(a.c, a.body)
	}
	a.x.signals.tryAnswer(a.body)
	if answered(a.resp) {
		a.x.checkPinnedResponse(a.c)
	}
}

// screen returns what the filters let pass, or why they withhold it and which model may serve instead.
func (a *plainAnswer) screen() (out []byte, why *reason, fallback string) {
	x := a.x
	if !a.screened && !x.answer.screensPlain(a.c) { // a filter may have come into force meanwhile
		if a.whole && answered(a.resp) && x.hasShadowReview() {
			why = x.answer.reviewPlain(a.c, a.body)
		}
		return a.body, why, ""
	}
	if !a.whole {
		return nil, &reason{status: http.StatusBadGateway, code: "answer_too_large", detail: "The response was withheld, because it is too large for the active content filters to check. Ask for a shorter response."}, ""
	}
	out, why, fallback = x.answer.screenPlain(a.c, a.body)
	if why == nil && answered(a.resp) {
		why = x.answer.reviewPlain(a.c, out)
	}
	if why == nil {
		return out, nil, ""
	}
	if hit := x.answer.hit; hit != nil && hit.Cause == filter.Unreadable {
		switch {
		case !answered(a.resp): // an error page, for instance: the caller needs its status
			why = &reason{status: max(a.resp.StatusCode, http.StatusBadRequest), code: "upstream_error",
				detail: "The provider returned an error. Its message was withheld, because the active content filters cannot check it."}
		case x.rt.Op == wire.OpGenerate:
			why = &answerUnreadable
		default: // speech, for instance: the provider is not at fault
			why.detail = "The response was withheld, because an active content filter cannot check this kind of response."
		}
	}
	if x.limits.tallies(a.metered) && answered(a.resp) {
		a.count()
	}
	return nil, why, fallback
}

// count takes the usage from a whole answer, or estimates it.
func (a *plainAnswer) count() {
	x := a.x
	reported := x.wr.Usage(x.rt, a.body, &x.tally.usage)
	if !reported && x.rt.API == bedrock.Invoke {
		bedrock.ReadUsageHeaders(a.resp.Header, &x.tally.usage)
	}
	switch {
	case !x.generates():
	case x.tally.usage.Output == 0 && x.job.isRunning():
		_, x.tally.assumed = x.limits.estimate("output_tokens") // for the history; limits get the final usage
	case x.tally.usage.Output == 0:
		x.tally.text.AddBody(x.wr, x.rt, a.body)
	case answerCount(&x.env, x.verdict.Choices) > 1:
		x.correctUsage(x.rewrite.length.CountWords(x.wr, x.rt, a.body))
	}
}

// sendWhole answers the caller with out, and reports false if the call was ended before.
func (a *plainAnswer) sendWhole(out []byte) bool {
	x, c := a.x, a.c
	if !c.state.CompareAndSwap(running, done) {
		a.conn.Close()
		if c.state.Load() == gone && answered(a.resp) {
			a.count()
		}
		return false
	}
	a.conn.Release()
	if x.limits.tallies(a.metered) && answered(a.resp) {
		if a.metered || c.offersTools() || x.env.Continues {
			x.sessions.follow(a.body)
		}
		a.count()
	}
	if ids := x.answer.redacted; len(ids) > 0 {
		x.recordDecision(c, order.ActionClamped, ids)
	}
	x.sendHead(c, a.resp, int64(len(out)))
	x.writeBody(c, out)
	x.outcome.end(resultOK)
	return true
}

// sendInPieces passes on an answer that is too large to hold in memory. From here on, ending the
// call breaks the connection. piece replaces what has been read so far.
func (a *plainAnswer) sendInPieces(piece []byte) {
	x, c := a.x, a.c
	length := a.resp.ContentLength
	if length >= 0 {
		length += int64(len(piece) - len(a.body))
	}
	x.sendHead(c, a.resp, length)
	defer a.conn.Close()
	var last tail
	var err error
	tallied := x.limits.tallies(a.metered) && answered(a.resp)
	for n := len(a.body); ; {
		if tallied {
			last.add(x.buf[:n])
		}
		if tallied && x.generates() {
			x.tally.text.AddBytes(n)
		}
		x.deadline(c)
		if err := x.writeBody(c, piece); err != nil {
			c.depart()
			a.broken()
			return
		}
		if err == io.EOF {
			break
		}
		if len(x.buf) > freeBytes {
			a.body = nil
			x.buf = make([]byte, freeBytes)
			x.tryCoverResponse(freeBytes)
		}
		n, err = a.conn.Read(x.buf)
		piece = x.buf[:n]
		if err != nil && err != io.EOF || c.state.Load() != running {
			a.broken()
			panic(http.ErrAbortHandler)
		}
	}
	x.ended(last)
	if !x.names.hasModel && x.generates() {
		x.readNames(c, last, true)
	}
	if c.state.CompareAndSwap(running, done) {
		x.outcome.end(resultOK)
	} else {
		a.broken()
	}
}

// broken records why an answer is broken off after its caller has received part of it.
// The caller only sees the connection close; `andon explain` gives the reason.
func (a *plainAnswer) broken() {
	x, c := a.x, a.c
	switch c.state.Load() {
	case cut:
		p := x.g.problem(c, c.why.Load())
		x.recordProblem(c, "cut", p.Status, p.Corrections, p)
		x.outcome.end(resultCut)
	case gone:
		x.outcome.end(resultClientGone)
	default:
		x.outcome.end(resultProviderFailed)
	}
}

func (x *exchange) grow(n int) {
	if cap(x.buf) < n {
		x.buf = make([]byte, n)
	}
}

// tail holds the last 4 KiB of an answer that is too large for memory. All APIs report the
// usage there.
type tail []byte

const mostTail = 4 << 10

func (t *tail) add(b []byte) {
	b = b[max(0, len(b)-mostTail):]
	if over := len(*t) + len(b) - mostTail; over > 0 {
		*t = (*t)[:copy(*t, (*t)[over:])]
	}
	*t = append(*t, b...)
}

// ended reads the usage from the end of an answer. In a text of the answer, the quotes of
// these names would be escaped.
func (x *exchange) ended(t tail) {
	x.limits.pricing.onlyEnd = true
	for _, name := range [...]string{`"usage":`, `"usageMetadata":`, `"prompt_eval_count":`} {
		if i := bytes.LastIndex(t, []byte(name)); i >= 0 && x.wr.Usage(x.rt, append([]byte{'{'}, t[i:]...), &x.tally.usage) {
			x.tally.text.Clear() // No estimate is needed.
			return
		}
	}
}

package gateway

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/gateway/failover"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/internal/wire/fault"
	"andon/order"
)

// This file turns the judgment of a response (request_12_respond_fault.go) into a failover.

// findCause returns the cause of a failover that the response's fault is, or "" if it is none.
func (x *exchange) findCause(c *call) string {
	switch x.outcome.fault {
	case fault.Outage, fault.NoCredit:
		return order.CauseFailing
	case fault.Limited: // Another deployment has a quota of its own, and callers get the same model there.
		if x.usesOperatorsAccount(c) && c.model.FallsBackToSameVersion() {
			return order.CauseFailing
		}
	case fault.Withdrawn:
		return order.CauseWithdrawn
	case fault.NotFound: // Nothing that the caller chose can explain it if the same form of request has worked.
		if t, _ := x.failoverTracker(c); t != nil && (t.MayHaveAccepted(x.hashForm()) || t.IsWithdrawn()) {
			return order.CauseWithdrawn
		}
	}
	return ""
}

// findCountingTracker returns the tracker in which the current attempt counts, or nil.
func (x *exchange) findCountingTracker(c *call) *failover.Tracker {
	if t, _ := x.failoverTracker(c); x.speaksForOthers() {
		return t
	}
	return nil
}

// noteAnswer notes that the model has accepted the request, and has not failed so far.
func (x *exchange) noteAnswer(c *call) {
	if t := x.findCountingTracker(c); t != nil {
		x.outcome.hasAnswered = true
		t.NoteAnswer(time.Now(), x.hashForm())
	}
}

// countResponse counts an attempt that has ended or failed, and that no fallback has taken over. Each attempt counts once.
func (x *exchange) countResponse(c *call) {
	o := &x.outcome
	if f := x.failover; f != nil && f.moved && o.result == resultOK && o.fault == fault.None {
		c.asked.Tracker().NoteFallbackSuccess()
	}
	t := x.findCountingTracker(c)
	if t == nil || o.counted {
		return
	}
	if cause := x.findCause(c); cause != "" {
		x.countFailure(c, cause)
		return
	}
	if x.isEmpty() {
		x.countEmpty(c)
		return
	}
	if !o.hasAnswered || o.fault != fault.None || o.failure != "" || o.trouble != "" || x.endedBeforeContent() {
		return
	}
	source := x.findCaller()
	if x.failover.hasSource() {
		source = x.failover.source
	}
	o.counted = true
	now := time.Now()
	t.NoteServed(now, x.rt.API, source)
	t.CountSuccess(now, source, x.failover.isTrial(t))
}

// countEmpty notes an empty response. It reports whether the request should fail over, because nearly all responses
// are empty, or because the gateway has risked the request as a trial.
func (x *exchange) countEmpty(c *call) bool {
	x.outcome.counted = true
	t := x.findCountingTracker(c)
	if t == nil || c.move != nil {
		return false
	}
	isCommon := t.CountEmpty(time.Now(), x.rt.API, x.findCaller())
	x.outcome.isCommonError = isCommon && c.model.FailsOverFor(order.CauseFailing) || x.failover.isTrial(t)
	return x.outcome.isCommonError
}

// endedBeforeContent reports whether the caller or a correction has ended a stream that showed nothing about its model.
func (x *exchange) endedBeforeContent() bool {
	if result := x.outcome.result; result == resultPending || result == resultOK {
		return false
	}
	start := bytes.IndexByte(x.lastEvent, '{')
	return !x.outcome.hasResponded() || start >= 0 && fault.IsOpening(x.lastEvent[start:])
}

// failOverProblem is failOver for a failure that the gateway describes itself.
func (x *exchange) failOverProblem(c *call, p *wire.Problem) bool {
	cause := ""
	if p.Retry && p.Code != answerUnreadable.code || p.Code == codeKeyRefused && !x.env.HasProviderKey {
		cause = order.CauseFailing
	}
	return x.failOver(c, cause, strings.TrimPrefix(p.Code, "upstream_"), func() {
		x.failWithProblem(p)
	})
}

// describeHiddenFailure returns the error that replaces a failed response with status 200, if that response is
// incomplete or corrections would have to check it.
func (x *exchange) describeHiddenFailure() *reason {
	return &reason{status: http.StatusBadGateway, code: "upstream_" + x.outcome.failure,
		detail: "The provider accepted the request, but then failed. Send the request again."}
}

// cloneHead copies the status and the headers of a response, whose memory the next round reuses.
func cloneHead(resp *http.Response) *http.Response {
	head := &http.Response{StatusCode: resp.StatusCode, Header: http.Header{}}
	for name, values := range resp.Header {
		head.Header[strings.Clone(name)] = slicesx.Map(values, strings.Clone)
	}
	return head
}

// failOverResponse is failOver for a response in which the provider has failed. If no fallback can serve the call,
// its caller gets resp with this body, or the error withheld if that is set.
func (x *exchange) failOverResponse(c *call, cause string, resp *http.Response, body []byte, withheld *reason) bool {
	saved := cloneHead(resp)
	body = bytes.Clone(body)
	how := x.outcome.failure
	if x.isEmpty() {
		how = order.TroubleEmpty
	} else if how == "" {
		how = strconv.Itoa(resp.StatusCode)
	}
	return x.failOver(c, cause, how, func() {
		switch {
		case withheld == nil:
			x.sendHead(c, saved, int64(len(body)))
			x.w.Write(body)
			x.outcome.end(resultOK)
		case withheld.upstream():
			x.failUpstream(c, withheld)
		default:
			x.refuse(c, withheld)
		}
	})
}

// failOver handles a response with the status of an error. out and withheld are what the filters have made of it.
func (a *plainAnswer) failOver(out []byte, withheld *reason) bool {
	x, c := a.x, a.c
	kind := x.outcome.fault
	cause := x.findCause(c)
	if cause == "" && x.countRejection(c, a.resp.StatusCode) {
		x.outcome.isCommonError = true
		cause = order.CauseFailing
	}
	x.outcome.counted = true
	// SDKs retry the first model's error, but not a fallback's rejection of an option. If the fallback is the same
	// model, the caller must hear of its mistake instead, because agents repair their requests.
	keepsFirstError := kind == fault.Invalid && x.failoverCode() == explain.CodeFailing &&
		(x.failover.original == nil || !c.asked.FallsBackToSameVersion() || a.resp.StatusCode == http.StatusForbidden)
	if cause == "" && !kind.IsFailure() && !keepsFirstError && a.resp.StatusCode != http.StatusUnauthorized {
		return false
	}
	return x.failOverResponse(c, cause, a.resp, out, withheld)
}

// countRejection notes a rejection of one of the model's own requests. It reports whether the request should fail over,
// because the provider rejects nearly all others in the same way.
func (x *exchange) countRejection(c *call, status int) bool {
	t := x.findCountingTracker(c)
	rejection := x.describeError(c, status)
	if t == nil || c.move != nil || rejection.Digest == "" || !x.usesOperatorsAccount(c) {
		return false
	}
	return t.CountRejection(x.rt.API, x.findCaller(), rejection) && c.model.FailsOverFor(order.CauseFailing)
}

// failOverSuccess handles a response with the status of a success, which may still have an error.
func (a *plainAnswer) failOverSuccess() bool {
	x, c := a.x, a.c
	cause := x.findCause(c)
	if x.isEmpty() && x.countEmpty(c) {
		cause = order.CauseFailing
	} else if !x.outcome.fault.IsFailure() {
		if x.outcome.fault != fault.Invalid {
			x.noteAnswer(c)
		}
		x.countResponse(c)
		return false
	}
	hasOutput := x.wr.Usage(x.rt, a.body, &x.tally.usage) && x.tally.usage.Output > 0
	var withheld *reason
	if hasOutput || x.answer.screensPlain(c) || x.rewrite.tokenLimit().rule != nil {
		withheld = x.describeHiddenFailure()
	}
	if !x.failOverResponse(c, cause, a.resp, a.body, withheld) {
		return false
	}
	if hasOutput {
		x.settle() // The provider charges for it.
	}
	x.endOutput()
	x.tally = tally{}
	return true
}

// failOverOpening holds back the first events of a stream that can fail over, until one has content or an error. It
// reports whether the round has ended. Otherwise the relay reads the stream from its start.
func (r *relay) failOverOpening() bool {
	x, c := r.x, r.c
	_, canFailOver := x.failoverTracker(c)
	f := x.failover
	if !canFailOver && (f == nil || !f.moved) {
		return false
	}
	x.beginWait(c)
	err := r.conn.Wait()
	x.endWait(c)
	if err != nil {
		return false
	}
	if !x.canRepeat(c) || f != nil && f.off {
		x.noteAnswer(c) // An error that follows still counts as a failure.
		return false
	}
	opening := r.readOpening()
	opening.ReadRestOfError()
	switch {
	case c.state.Load() != running:
		return false
	case opening.Ended && x.generates():
		x.outcome.noteIncomplete()
		if opening.BrokeOff() {
			x.outcome.failure = "broke_off"
		}
	case opening.Fault == fault.None:
		x.noteAnswer(c)
	}
	x.noteFault(opening.Fault, http.StatusOK, opening.Error)
	cause := x.findCause(c)
	if opening.IsEmpty {
		x.outcome.output = fault.OutputMissing
	}
	if x.isEmpty() && x.countEmpty(c) {
		cause = order.CauseFailing
	} else if !x.outcome.fault.IsFailure() {
		return false
	}
	var withheld *reason
	if x.answer.filtered() || opening.Ended {
		withheld = x.describeHiddenFailure()
	}
	if !x.failOverResponse(c, cause, r.resp, opening.Held(), withheld) {
		return false
	}
	opening.Close()
	return true
}

// readOpening reads the first events of the stream ahead, unless awaitContent has done so.
func (r *relay) readOpening() *failover.Opening {
	x := r.x
	if opening, isRead := r.conn.(*failover.Opening); isRead {
		return opening
	}
	x.provider.stopResponseTimer()
	within := failover.MaxHold
	if interval := x.g.cfg.KeepAlive; interval > 0 && !x.hasEarlyKeepAlives() {
		within = min(within, interval)
	}
	opening := failover.ReadOpening(r.conn, x.wr, x.rt, within, x.tryCoverOpening)
	r.conn = opening
	return opening
}

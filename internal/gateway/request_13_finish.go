package gateway

import (
	"bytes"
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/record"
	"andon/internal/wire"
	"andon/internal/wire/fault"
	"andon/order"
)

// result says how a request ended.
type result uint8

const (
	resultPending        result = iota
	resultOK                    // the caller got the provider's whole response, which may refuse the request
	resultErrorPassedOn         // the caller got a response in which the provider says that it failed
	resultRejected              // the gateway answered with an error of its own, such as for an invalid request
	resultRefused               // by a correction, the on_stale setting or a revoked key
	resultLimited               // by a rate correction
	resultCut                   // the gateway ended the response after it had begun
	resultClientGone            // the client disconnected
	resultProviderFailed        // the provider was not reached, broke off, or sent something unusable
	resultKeyRefused            // the provider refused the gateway's key
	resultCrashed               // the gateway panicked after the response had begun
	resultCount
)

// results gives each result its label in andon_requests_total, and its class in the record.
var results = [resultCount]struct {
	label string
	class record.Outcome
}{
	resultOK:             {"ok", record.Served},
	resultErrorPassedOn:  {"failed", record.Failed},
	resultRejected:       {"refused", record.Failed}, // only decided requests are recorded, so this is an internal error
	resultRefused:        {"refused", record.Refused},
	resultLimited:        {"refused", record.Limited},
	resultCut:            {"cut", record.Cut},
	resultClientGone:     {"client_gone", record.Broken},
	resultProviderFailed: {"broken", record.Failed},
	resultKeyRefused:     {"key_refused", record.Failed},
	resultCrashed:        {"broken", record.Failed},
}

// Failures that the status of a response does not show.
const (
	failureErrorEvent = "error_event" // an error with status 200, or inside a stream
	failureIncomplete = "incomplete"  // a response that is empty or not JSON, or a stream that was closed before its end
)

// outcome is what became of a request. The response's headers, the metrics, the record, the hits of
// corrections, signals and the gates of restorations all read it, so they cannot disagree.
//
// In a realtime session, two goroutines add decisions, under the session's lock.
type outcome struct {
	result  result         // set once, by end
	class   record.Outcome // set once, by classify
	status  int            // HTTP status of the response; 0: the response has not begun
	code    string         // of the gateway's own error
	problem *wire.Problem  // that error, if it replaced the response
	kind    string         // of the correction that refused the request; "" if none did
	failure string         // how the provider failed, as the signal upstream.failing names it; "": it did not
	fault   fault.Kind     // what has gone wrong according to the provider's response; see noteFault
	detail  *fault.Detail  // of that fault; nil: there is none
	headers outcomeHeaders

	output  fault.Output     // of the current attempt, as far as it was read
	trouble outcomes.Trouble // set once, by finish

	hasAnswered   bool // the model can fail over, and has accepted the current attempt
	counted       bool // its failover has counted that attempt
	isCommonError bool // the provider has rejected that attempt, or left it empty, as it does nearly all others

	responseID, responseModel    string // as the provider names them; see readsResponseModel
	versionDrawn, versionSampled bool   // see samplesVersion

	corrections  []string      // that refused, ended or changed the request
	shadows      []string      // corrections in shadow mode that would have
	hits         []string      // corrections whose hits include the request
	lastDecision explain.Entry // the newest decision on the request
}

// outcomeHeaders is what the response's headers tell the caller.
type outcomeHeaders struct {
	fallbackFrom string   // the model that the caller asked for, if a fallback answers
	model        string   // that fallback
	version      string   // that a pin requires
	corrections  []string // that changed or refused the request
	acknowledge  []string // corrections that the caller has to acknowledge, with their deadlines
}

func (o *outcome) emptied() outcome { return outcome{hits: o.hits[:0]} }

// end sets the result. Only the first call counts.
func (o *outcome) end(r result) {
	if o.result == resultPending {
		o.result = r
	}
}

func (o *outcome) hasResponded() bool { return o.status != 0 }
func (o *outcome) isRefusal() bool    { return o.result == resultRefused || o.result == resultLimited }

func (o *outcome) isProviderFailure() bool {
	return o.result == resultProviderFailed || o.result == resultKeyRefused
}

// isRejectedByProvider reports whether the provider has refused the request as invalid, which shows neither
// that it works nor that it fails.
func (o *outcome) isRejectedByProvider() bool {
	return o.failure == "" && (o.status >= http.StatusBadRequest || o.fault == fault.Invalid)
}

// beginAttempt forgets an earlier attempt, whose response did not reach the caller.
func (o *outcome) beginAttempt(h outcomeHeaders) {
	o.corrections, o.headers = nil, h
	o.failure, o.fault = "", fault.None
	o.hasAnswered, o.counted = false, false
	o.detail = nil
	o.output = fault.OutputPending
	o.isCommonError = false
	o.responseID, o.responseModel, o.versionDrawn = "", "", false
}

// addDecision adds the corrections of a decision. continues reports whether the request goes on after a
// refusal, as a realtime session does.
func (o *outcome) addDecision(d *order.Decision, continues bool) {
	switch {
	case d.Action == order.ActionShadow:
		o.shadows = merged(o.shadows, d.Corrections)
	case d.Action == order.ActionCut || d.Action == order.ActionClamped || continues || len(d.Corrections) > 0:
		o.corrections = merged(d.Corrections, o.corrections) // what was changed before stays changed
	default:
		o.corrections = d.Corrections
	}
}

// classify completes the outcome of a request that has ended. A response that was passed on counts as
// failed if its status or one of its events says that the provider failed.
func (o *outcome) classify(c *call) {
	o.end(resultCrashed) // every other way to end has set a result
	switch {
	case o.isProviderFailure():
		o.failure = cmp.Or(strings.TrimPrefix(o.code, "upstream_"), "broke_off")
		if o.fault == fault.None && o.hasAnswered && o.code != answerUnreadable.code {
			o.fault = fault.Outage // The response has broken off.
		}
	case o.code == "" && o.status >= http.StatusBadRequest && cmp.Or(o.fault, fault.JudgeStatus(o.status)).IsFailure():
		o.failure = strconv.Itoa(o.status)
	}
	if o.failure != "" && o.result == resultOK {
		o.result = resultErrorPassedOn
	}
	switch o.class = results[o.result].class; {
	case o.code == codeOverloaded && o.result == resultRejected: // No provider has failed.
		o.class = record.Refused
	case o.failure != "" && o.result == resultClientGone:
		o.class = record.Failed
	case o.result == resultOK && c.model != nil && !c.model.IsSame(c.asked):
		o.class = record.Fallback
	}
}

// beginResponse notes the status of the response, and sets the headers that describe the outcome.
func (x *exchange) beginResponse(status int) {
	o, h := &x.outcome, x.w.Header()
	o.status = status
	o.lastDecision.FillStatus(status)
	if o.headers.fallbackFrom != "" {
		h["Andon-Fallback-From"] = []string{o.headers.fallbackFrom}
		h["Andon-Model"] = []string{o.headers.model}
		x.g.metrics.fallbacks.Inc()
	}
	if o.headers.version != "" {
		h["Andon-Model-Version"] = []string{o.headers.version}
	}
	if len(o.headers.corrections) > 0 {
		h["Andon-Corrections"] = []string{strings.Join(o.headers.corrections, ", ")}
	}
	if len(o.headers.acknowledge) > 0 {
		h["Andon-Acknowledge"] = o.headers.acknowledge
	}
}

// endWithError notes that the caller gets p instead of a response of the provider.
func (o *outcome) endWithError(p *wire.Problem) {
	o.end(resultRejected)
	o.code, o.problem = p.Code, p
	if len(p.Corrections) > 0 {
		o.headers.corrections = p.Corrections
	}
}

// finish is the last step of every request. It settles what the request has reserved, and reports the outcome.
func (x *exchange) finish() {
	c := x.call
	x.outcome.classify(c)
	defer x.finishRecording(c) // The steps below may still change the outcome.
	if x.hook != nil {
		x.hook.finish(c)
		return
	}
	x.outcome.trouble = x.findTrouble(c)
	x.countResponse(c)
	if (x.unknown != nil || x.hasFormerKey) && x.outcome.result == resultRejected && x.outcome.status < http.StatusInternalServerError {
		x.outcome.class = record.Refused // The gateway could not pass the request on, so no provider has failed.
	}
	if !x.guardrail.isRecorded() {
		x.guardrail.recordBlockedResponse(c)
		return
	}
	x.g.metrics.countRequest(x.wr.Name(), &x.outcome)
	x.job.uncount()
	x.settle()
	x.limits.settleShadows()
	x.signals.tryEvent(nil) // A match can end with the stream.
	x.finishMarkCheck()
	x.reportRequest(c)
	x.observeGenAI(c)
	x.signals.observeEnd(c)
}

// generates reports whether a request asks a model for output over HTTP.
func (x *exchange) generates() bool {
	return x.rt.Op == wire.OpGenerate && !x.rt.Answers && !x.rt.Upgrade
}

// cause returns the code that explains a request in the record: the gateway's own error, or what the provider
// has reported without showing it in the status.
func (x *exchange) cause() string {
	switch o := &x.outcome; {
	case o.code != "":
		return o.code
	case o.failure == failureErrorEvent || o.failure == failureIncomplete || o.isProviderFailure():
		return "upstream_" + o.failure
	case x.signals.refused != "":
		return "provider_refused"
	}
	return x.failoverCode()
}

// runsModel reports whether a request uses a model, and does not only manage objects at the provider.
func (x *exchange) runsModel() bool {
	switch x.rt.Op {
	case wire.OpListModels, wire.OpGetModel, wire.OpFile, wire.OpStored, wire.OpAccount:
		return false
	}
	return true
}

// namesMissingObject reports whether a provider's 404 with this body is about a stored object that the
// caller has named, such as a file or an earlier response. Otherwise the model or the route is missing.
func (x *exchange) namesMissingObject(body []byte) bool {
	namesObject := x.rt.ID != "" || x.env.Continues || x.env.Stored || x.env.InputFile != ""
	return !x.runsModel() || namesObject && !bytes.Contains(body, []byte("model"))
}

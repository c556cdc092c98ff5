package gateway

import (
	"net/http"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"andon/internal/wire"
	"andon/internal/wire/fault"
	"andon/order"
	"andon/signaltype"
)

// This file applies package fault to a request's response. It puts the result into the outcome, from which failover,
// signals, metrics and the gates of restorations all read it.

// judgeResponse judges a whole response, or an event of a realtime session. exception is AWS's name for its error.
func (x *exchange) judgeResponse(status int, exception string, data []byte) {
	if status == http.StatusOK && x.generates() && wire.IsUnreadable(data) {
		x.outcome.noteIncomplete()
	}
	r := fault.Response{Status: status, Exception: exception, Data: data}
	if !x.rt.Answers && x.wr.Troubled(data) { // The errors of a stored response happened when it was made.
		r.Trouble = x.wr.Trouble(x.rt, data)
	}
	x.judge(r)
}

// judgeEvent judges one whole event of a stream. Only a notable one can be a refusal or an error, unless its name or
// its frame says so.
func (x *exchange) judgeEvent(framer *wire.Framer, event []byte, notable bool) {
	if x.rt.Frames {
		if _, isException := wire.ReadException(event); !isException && !notable {
			return
		}
	} else if !wire.IsErrorEvent(event) && !(notable && x.wr.Troubled(event)) {
		return
	}
	x.provider.hasErrorEvent = true
	if x.rt.Answers && !x.rt.Frames {
		return
	}
	data, _ := framer.Data(event, x.scratch[:0])
	x.judge(fault.ReadEvent(x.wr, x.rt, event, data))
	if x.outcome.failure != "" {
		x.countResponse(x.call) // The caller may send its next request as soon as it has this event.
	}
}

// judge notes what has gone wrong in a response, and reports a provider's refusal.
func (x *exchange) judge(r fault.Response) {
	x.noteFault(fault.Judge(x.rt, r), r.Status, r.Data)
	if category := r.Trouble.Refusal; category != "" && (x.signals.refused == "" || x.rt.Upgrade) {
		x.signals.refused = category
		x.signals.signal(order.GatewaySignal{Type: signaltype.ProviderRefused, Source: "provider:" + x.call.model.Upstream, Data: map[string]string{"category": category}})
	}
}

// noteFault puts a fault into the outcome. The first one of a response counts, because later events only repeat it
// less exactly.
func (x *exchange) noteFault(kind fault.Kind, status int, data []byte) {
	o := &x.outcome
	isInsideSuccess := status < http.StatusMultipleChoices
	if kind == fault.None || o.fault != fault.None || isInsideSuccess && !x.runsModel() {
		return
	}
	if kind == fault.NoCredit {
		kind = x.judgeNoCredit(status, data)
	}
	if kind == fault.NotFound || kind == fault.Withdrawn {
		kind = x.judgeMissing(kind, data)
	}
	if isInsideSuccess && x.rt.Upgrade && !kind.IsFailure() {
		return // A realtime session continues.
	}
	o.fault = kind
	o.detail = new(fault.ReadDetail(data))
	if isInsideSuccess && kind.IsFailure() {
		o.failure = failureErrorEvent
	}
}

// judgeNoCredit decides whether an error about credit is about the gateway's own account. If it is not, the caller
// must neither cause an outage nor get the fallback at the operator's expense.
func (x *exchange) judgeNoCredit(status int, data []byte) fault.Kind {
	isCallersKey := !x.ownKey(x.call)
	switch {
	case isCallersKey && fault.JudgeStatus(status) != fault.Invalid:
		return fault.Limited // It is reported like a rate limit of that key.
	case isCallersKey, x.env.HasProviderKey, fault.QuotesRequest(status, data, x.listRequestParts):
		return fault.Invalid
	}
	return fault.NoCredit
}

// listRequestParts returns what a provider's error can quote. It returns nil once a stream has sent an event.
func (x *exchange) listRequestParts() [][]byte {
	if x.body == nil {
		return nil
	}
	parts := [][]byte{x.body, []byte(x.r.URL.Path)}
	for _, fields := range []map[string][]string{x.r.URL.Query(), x.r.Header} {
		for name, values := range fields {
			parts = append(parts, []byte(name+strings.Join(values, "")))
		}
	}
	return parts
}

// judgeMissing decides whether an error about something missing is about the request's own model. It may also be
// about a stored object, or about another model that the request names.
func (x *exchange) judgeMissing(kind fault.Kind, data []byte) fault.Kind {
	if x.namesMissingObject(data) {
		return fault.Invalid
	}
	others := slices.DeleteFunc(slices.Clone(x.env.Others), func(name string) bool { return xxhash.Sum64String(name) == x.modelHash })
	switch {
	case len(others) == 0:
		return kind
	case fault.Mentions(data, others):
		return fault.Invalid
	}
	return fault.NotFound
}

// noteIncomplete notes a response that is empty or not JSON, or a stream that was closed before its end.
func (o *outcome) noteIncomplete() {
	o.failure = failureIncomplete
	if o.fault == fault.None {
		o.fault = fault.Outage
	}
}

package gateway

import (
	"encoding/hex"
	"net/http"
	"strings"
	"time"

	"andon/internal/domain/record"
	"andon/internal/gateway/genai"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/telemetry"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/order"
)

// requestTrace is the place of a request in a distributed trace.
type requestTrace struct {
	id   [16]byte           // of the caller's trace, or of a new one that is exported; zero: there is none
	span telemetry.Span     // nil: tracing is off
	own  *telemetry.Context // of span; nil: tracing is off
}

// beginTrace notes the caller's trace, and starts the request's span if tracing is on.
func (x *exchange) beginTrace(c *call) {
	t, parent := &x.trace, telemetry.ReadContext(x.r.Header)
	t.id = parent.TraceID
	if tracer := x.g.cfg.Telemetry.Tracer; tracer != nil {
		span, own := tracer.Start(parent, c.began)
		if t.span, t.own = span, &own; own.Sampled() {
			t.id = own.TraceID
		}
	}
}

// replacesHeader reports whether the provider gets this header from addHeaders, and not from the caller.
func (t *requestTrace) replacesHeader(name string) bool {
	return t.span != nil && (name == telemetry.ParentHeader || name == telemetry.StateHeader)
}

// addHeaders makes the request's span the parent of the provider's spans, unless the upstream drops these headers.
func (t *requestTrace) addHeaders(req *upstream.Outbound, rules upstream.HeaderRules) {
	if t.span == nil || !rules.Forwards(telemetry.ParentHeader) {
		return
	}
	req.AddHeader(telemetry.ParentHeader, t.own.Traceparent())
	if len(t.own.State) > 0 && rules.Forwards(telemetry.StateHeader) {
		req.AddHeader(telemetry.StateHeader, strings.Join(t.own.State, ","))
	}
}

// exportRequest queues a request that has ended for its span and for the access log. Texts from callers and
// providers pass through printable, because one invalid character would fail a whole batch of spans.
func (x *exchange) exportRequest(c *call, summary *record.Call) {
	o, labels := &x.outcome, x.genAILabels()
	r := telemetry.Request{
		RecordedRequest: summary.Describe(),
		Method:          refusal.Printable(x.r.Method),
		API:             x.rt.API,
		Operation:       labels.Operation,
		Provider:        labels.Provider,
		ErrorType:       labels.Error,
		Stream:          x.rt.Stream || x.env.Stream,
		ResponseID:      refusal.Printable(o.responseID),
		ResponseModel:   refusal.Printable(o.responseModel),
		MarkCheck:       summary.Marks,
		Span:            x.trace.span,
		Usage:           x.tally.usage,
		FirstChunk:      x.timing.First,
	}
	r.Gateway, r.User = x.g.cfg.Name, order.Pseudonym(x.g.userOf(c))
	r.Model, r.Version, r.ServedBy = refusal.Printable(r.Model), refusal.Printable(r.Version), refusal.Printable(r.ServedBy)
	r.Org, r.Key = refusal.Printable(r.Org), refusal.Printable(r.Key)
	if x.rt.API != "" { // An unknown path can hold anything, and the ID of an object can be a credential.
		if r.Path = x.r.URL.EscapedPath(); x.rt.ID != "" {
			r.Path = strings.ReplaceAll(r.Path, "/"+x.rt.ID, "/{id}")
		}
		r.Path = refusal.Printable(r.Path)
	}
	if x.hook != nil {
		x.hook.describeExport(&r)
	}
	if c.sent {
		r.Upstream = c.model.Upstream
	}
	if o.result == resultRejected && c.asked == nil { // The record has no class for requests that were not decided.
		r.Outcome, r.ErrorType = order.OutcomeRefused, o.code
	}
	if x.unknown != nil && c.asked == nil && !x.g.cfg.Observes() { // An unlisted name can hold anything.
		r.Model = ""
		r.Code = o.code
	}
	if o.result == resultOK && r.Status == 0 { // The gateway has answered by itself, such as with a list of models.
		r.Status = http.StatusOK
	}
	outputs := &x.g.cfg.Telemetry
	if x.trace.own != nil && x.trace.own.Sampled() {
		r.SpanID = hex.EncodeToString(x.trace.own.SpanID[:])
		outputs.Traces.Add(&r)
	}
	if outputs.AccessLog != nil {
		outputs.AccessLog.Add(&r)
	}
}

// describeExport keeps a check from reading as the chat request in whose form it was decided.
func (s *hookStage) describeExport(r *telemetry.Request) {
	r.API = ""
	r.Operation = ""
	r.Provider = ""
	calls := s.check.Calls
	for _, call := range calls[:min(len(calls), order.MaxCalledTools)] {
		r.CheckedTools = append(r.CheckedTools, refusal.Printable(call.Name))
	}
}

// errorTypes has the error.type of calls that did not succeed.
var errorTypes = [...]string{record.Refused: "refused", record.Limited: "limited", record.Cut: "cut", record.Broken: "client_gone", record.Failed: "provider_failed"}

// genAILabels describes a request that has ended, for its span and its metrics. Only requests for output or
// embeddings have an operation and a provider.
func (x *exchange) genAILabels() genai.Labels {
	l := genai.Labels{Error: errorTypes[x.outcome.class]}
	if l.Error == "" && x.outcome.isRejectedByProvider() {
		l.Error = "invalid_request"
	}
	switch {
	case x.rt.Upgrade:
	case x.rt.Op == wire.OpGenerate:
		l.Operation, l.Provider = x.wr.Traits().GenAIGenerate, x.wr.Traits().GenAIProvider
	case x.rt.Op == wire.OpEmbed:
		l.Operation, l.Provider = "embeddings", x.wr.Traits().GenAIProvider
	}
	return l
}

// observeGenAI counts a call for output or embeddings that has ended, if it was decided.
func (x *exchange) observeGenAI(c *call) {
	labels := x.genAILabels()
	if c.asked == nil || labels.Operation == "" {
		return
	}
	labels.Model = c.asked.CountsAs
	x.g.metrics.genai.Observe(&genai.Call{Labels: labels, Timing: x.timing, Ended: time.Since(c.began),
		Input: x.tally.usage.Input, Output: x.tally.usage.Output})
}

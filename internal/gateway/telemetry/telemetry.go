// Package telemetry passes finished requests to a trace exporter and to the access log. It does not import the
// OpenTelemetry SDK: package app/tracing implements Tracer with it.
//
// Guarantees:
//   - A request never waits for an output. It copies its facts into a lock-free queue, and each output has its own
//     queue and goroutine. What does not fit, or cannot be written, is dropped and counted.
//   - A Request has no prompt, no response, no credential, no query and no error text of a provider. It names an end
//     user only by pseudonym, and a correction only by its ID, which is not need-to-know.
package telemetry

import (
	"time"

	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/wire"
	"andon/order"
)

// Outputs are the destinations of finished requests. The zero value has none.
type Outputs struct {
	Tracer    Tracer // nil: tracing is off
	Traces    *Sink  // receives the requests whose spans are sampled
	AccessLog *Sink  // nil: there is no access log
}

// On reports whether there is any output.
func (o *Outputs) On() bool { return o.Tracer != nil || o.AccessLog != nil }

// Request is a request that has ended. Its JSON form is a line of the access log.
type Request struct {
	order.RecordedRequest

	Method        string `json:"method"`
	Path          string `json:"path,omitempty"` // of a known route, without the ID of a stored object
	API           string `json:"api,omitempty"`
	Operation     string `json:"operation,omitempty"` // of the GenAI conventions; "": they do not cover the route
	Provider      string `json:"provider,omitempty"`
	Upstream      string `json:"upstream,omitempty"` // that the request was sent to
	Stream        bool   `json:"stream,omitzero"`
	ResponseID    string `json:"response_id,omitempty"`
	ResponseModel string `json:"response_model,omitempty"` // as the provider names it
	ErrorType     string `json:"error_type,omitempty"`
	SpanID        string `json:"span_id,omitempty"`

	CheckedTools []string `json:"checked_tools,omitempty"` // the names of the tool calls that a hook has asked about

	MarkCheck *markcheck.Check `json:"-"` // from which a Sink sets Declined

	Span       Span          `json:"-"`
	Usage      wire.Usage    `json:"-"` // only what the provider has reported, without estimates
	FirstChunk time.Duration `json:"-"` // from the arrival of the request to the first event of its stream
}

// A Tracer starts spans on the goroutine of a request, so it must not block or take a shared lock.
type Tracer interface {
	// Start starts the span of a request. If parent is the zero Context, the span begins a new trace.
	Start(parent Context, at time.Time) (Span, Context)
}

// Span is the span of a request that is running, or that waits in Outputs.Traces.
type Span interface {
	// End describes the request in the span and exports it. It may block, so only a Sink calls it.
	End(*Request)
}

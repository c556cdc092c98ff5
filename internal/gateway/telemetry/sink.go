package telemetry

import (
	"log/slog"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/sink"
)

// A Writer is an output for requests.
type Writer = sink.Writer[Request]

// Sink is the queue and the goroutine between requests and one Writer.
type Sink = sink.Sink[Request]

// NewSink returns a sink that is ready for Start. name is the output's name in the metric and in the log.
func NewSink(name string, log *slog.Logger) *Sink {
	s := sink.New[Request](name, log)
	s.Prepare = func(r *Request) { r.Declined = r.MarkCheck.Verdicts().Of(mark.Declined).Flag() }
	return s
}

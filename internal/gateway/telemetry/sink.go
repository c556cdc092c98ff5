package telemetry

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/internal/lib/queue"
)

const (
	queueSize     = 1 << 13 // requests that can wait for one output
	batchSize     = 256
	drainInterval = 50 * time.Millisecond
	warnInterval  = time.Minute
)

// A Writer is an output. A Sink calls it from one goroutine, and it may block.
type Writer interface {
	// Write writes requests. If it fails, it returns how many of them are lost.
	Write([]Request) (lost int, err error)

	// Close writes what is still buffered.
	Close(context.Context) error
}

// Sink is the queue and the goroutine between requests and one Writer.
type Sink struct {
	Dropped prometheus.Counter

	log     *slog.Logger
	queue   *queue.Queue[Request]
	warned  atomic.Pointer[time.Time]
	closing chan context.Context
	closed  chan struct{}
}

// NewSink returns a sink that is ready for Start. name is the output's name in the metric and in the log.
func NewSink(name string, log *slog.Logger) *Sink {
	dropped := prometheus.NewCounter(prometheus.CounterOpts{
		Name:        "andon_telemetry_dropped_total",
		Help:        "Spans and access log lines that were dropped because their destination was too slow or failed, by output: traces or access_log.",
		ConstLabels: prometheus.Labels{"output": name},
	})
	return &Sink{Dropped: dropped, log: log.With("output", name), queue: queue.New[Request](queueSize),
		closing: make(chan context.Context, 1), closed: make(chan struct{})}
}

// Start passes requests to w until Close.
func (s *Sink) Start(w Writer) {
	go func() {
		defer close(s.closed)
		ticker := time.NewTicker(drainInterval)
		defer ticker.Stop()
		batch := make([]Request, 0, batchSize)
		for {
			select {
			case <-ticker.C:
				s.drain(w, batch)
			case ctx := <-s.closing:
				s.drain(w, batch)
				s.ReportLoss(0, w.Close(ctx))
				return
			}
		}
	}()
}

// drain writes the queue until it is empty. batch is empty memory to work in.
func (s *Sink) drain(w Writer, batch []Request) {
	for more := true; more; {
		var r Request
		if r, more = s.queue.Take(); more {
			r.Declined = r.DeclineCheck.Verdict().Flag()
			batch = append(batch, r)
		}
		if len(batch) == batchSize || !more && len(batch) > 0 {
			s.ReportLoss(w.Write(batch))
			batch = batch[:0]
		}
	}
}

// Add queues a copy of the request. It never blocks.
func (s *Sink) Add(r *Request) {
	if !s.queue.Add(r) {
		s.Dropped.Inc()
	}
}

// ReportLoss counts the requests that were lost through err, and logs err at most once a minute.
// It does nothing if err is nil.
func (s *Sink) ReportLoss(lost int, err error) {
	if err == nil {
		return
	}
	s.Dropped.Add(float64(lost))
	now, last := time.Now(), s.warned.Load()
	if (last == nil || now.Sub(*last) >= warnInterval) && s.warned.CompareAndSwap(last, &now) {
		s.log.Warn("cannot write telemetry; requests are not affected, and andon_telemetry_dropped_total counts the loss",
			"error", err)
	}
}

// Close writes what is queued, and gives up when ctx ends. Call it once.
func (s *Sink) Close(ctx context.Context) {
	s.closing <- ctx
	select {
	case <-s.closed:
	case <-ctx.Done():
	}
}

// Package genai measures calls under the names of the OpenTelemetry semantic conventions for
// generative AI, in their Prometheus spelling. The gateway is the server of its callers
// (gen_ai.server.*) and the client of the provider (gen_ai.client.*).
//
// Observing a call takes no lock and allocates nothing, except for the first call with a new
// combination of labels. There are at most MaxSeries combinations with a model's name.
package genai

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// MaxSeries bounds the combinations of labels. Further ones are counted under the model Other.
const MaxSeries = 1000

// Other is the conventions' value for whatever has no value of its own.
const Other = "_OTHER"

// Labels are the attributes of a call. Only Model may come from an unbounded set.
type Labels struct {
	Operation string // gen_ai.operation.name
	Provider  string // gen_ai.provider.name
	Model     string // gen_ai.request.model
	Error     string // error.type; "": the call succeeded
}

// Timing has the steps of a call, counted from its arrival at the gateway.
type Timing struct {
	Sent  time.Duration // when it was sent to the provider; 0: it was not
	First time.Duration // when the caller got the first event of its stream; 0: there was none
}

// Call is a call that has ended.
type Call struct {
	Labels
	Timing
	Ended time.Duration

	Input, Output int64 // tokens; 0: not reported
}

// Metrics is a prometheus.Collector. It is safe for concurrent use.
type Metrics struct {
	request, firstToken, perToken, operation, tokens *prometheus.HistogramVec

	series atomic.Pointer[map[Labels]*series] // replaced, never changed
	adding sync.Mutex
}

// series has the histograms of one combination of labels. Each is created when it is first used,
// so that refused calls export no empty histograms of tokens.
type series struct {
	request, firstToken, perToken, operation, input, output func() prometheus.Observer
}

// New returns the metrics, with the bucket boundaries that the conventions advise.
func New() *Metrics {
	histogram := func(name, help string, buckets []float64, more ...string) *prometheus.HistogramVec {
		return prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets},
			append([]string{"gen_ai_operation_name", "gen_ai_provider_name", "gen_ai_request_model"}, more...))
	}
	seconds := prometheus.ExponentialBuckets(0.01, 2, 14)
	m := &Metrics{
		request: histogram("gen_ai_server_request_duration_seconds", "Time from the arrival of a call until its end, refused calls included.", seconds, "error_type"),
		firstToken: histogram("gen_ai_server_time_to_first_token_seconds", "Time from the arrival of a successful streamed call until its first event was passed on.",
			[]float64{.001, .005, .01, .02, .04, .06, .08, .1, .25, .5, .75, 1, 2.5, 5, 7.5, 10}),
		perToken: histogram("gen_ai_server_time_per_output_token_seconds", "Mean time for each output token after the first, of successful streamed calls.",
			[]float64{.01, .025, .05, .075, .1, .15, .2, .3, .4, .5, .75, 1, 2.5}),
		operation: histogram("gen_ai_client_operation_duration_seconds", "Time from sending a call to the provider until its end.", seconds, "error_type"),
		tokens:    histogram("gen_ai_client_token_usage", "Input and output tokens of a call, as the provider reported them.", prometheus.ExponentialBuckets(1, 4, 14), "gen_ai_token_type"),
	}
	m.series.Store(&map[Labels]*series{})
	return m
}

// Observe counts a call.
func (m *Metrics) Observe(c *Call) {
	s := m.of(c.Labels)
	s.request().Observe(c.Ended.Seconds())
	if c.Sent > 0 {
		s.operation().Observe((c.Ended - c.Sent).Seconds())
	}
	if c.Input > 0 {
		s.input().Observe(float64(c.Input))
	}
	if c.Output > 0 {
		s.output().Observe(float64(c.Output))
	}
	if c.First > 0 && c.Error == "" {
		s.firstToken().Observe(c.First.Seconds())
		if c.Output > 1 {
			s.perToken().Observe((c.Ended - c.First).Seconds() / float64(c.Output-1))
		}
	}
}

func (m *Metrics) of(l Labels) *series {
	all := *m.series.Load()
	s := all[l]
	if s == nil && len(all) >= MaxSeries {
		l.Model = Other
		s = all[l]
	}
	if s == nil {
		return m.add(l)
	}
	return s
}

func (m *Metrics) add(l Labels) *series {
	m.adding.Lock()
	defer m.adding.Unlock()
	all := *m.series.Load()
	if s := all[l]; s != nil {
		return s
	}
	l.Model = strings.Clone(l.Model) // it may be a part of a request's buffer
	of := func(v *prometheus.HistogramVec, more ...string) func() prometheus.Observer {
		return sync.OnceValue(func() prometheus.Observer {
			return v.WithLabelValues(append([]string{l.Operation, l.Provider, strings.ToValidUTF8(l.Model, "\uFFFD")}, more...)...)
		})
	}
	s := &series{request: of(m.request, l.Error), firstToken: of(m.firstToken), perToken: of(m.perToken),
		operation: of(m.operation, l.Error), input: of(m.tokens, "input"), output: of(m.tokens, "output")}
	all = maps.Clone(all)
	all[l] = s
	m.series.Store(&all)
	return s
}

func (m *Metrics) histograms() []*prometheus.HistogramVec {
	return []*prometheus.HistogramVec{m.request, m.firstToken, m.perToken, m.operation, m.tokens}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, h := range m.histograms() {
		h.Describe(ch)
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	for _, h := range m.histograms() {
		h.Collect(ch)
	}
}

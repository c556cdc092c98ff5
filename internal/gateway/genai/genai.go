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
	request, firstToken, perToken, operation, tokens *family

	series atomic.Pointer[map[Labels]*series] // replaced, never changed
	adding sync.Mutex
}

// series has the histograms of one combination of labels.
type series struct {
	request, operation, input, output, firstToken, perToken histogram
}

// New returns the metrics, with the bucket boundaries that the conventions advise.
func New() *Metrics {
	const micro = 1e6
	seconds := prometheus.ExponentialBuckets(0.01, 2, 14)
	m := &Metrics{
		request: newFamily("gen_ai_server_request_duration_seconds", "Time from the arrival of a request until it ends, including refused requests. error_type is refused, limited, cut, client_gone, provider_failed, invalid_request or empty.", micro, seconds, "error_type"),
		firstToken: newFamily("gen_ai_server_time_to_first_token_seconds", "Time from the arrival of a successful streaming request until the gateway forwards its first event.",
			micro, []float64{.001, .005, .01, .02, .04, .06, .08, .1, .25, .5, .75, 1, 2.5, 5, 7.5, 10}),
		perToken: newFamily("gen_ai_server_time_per_output_token_seconds", "Average time per output token after the first, for successful streaming requests.",
			micro, []float64{.01, .025, .05, .075, .1, .15, .2, .3, .4, .5, .75, 1, 2.5}),
		operation: newFamily("gen_ai_client_operation_duration_seconds", "Time from sending a request to the provider until its response ends.", micro, seconds, "error_type"),
		tokens:    newFamily("gen_ai_client_token_usage", "Tokens per request as reported by the provider, by gen_ai_token_type: input or output.", 1, prometheus.ExponentialBuckets(1, 4, 14), "gen_ai_token_type"),
	}
	m.series.Store(&map[Labels]*series{})
	return m
}

// Observe counts a call.
func (m *Metrics) Observe(c *Call) {
	s := m.of(c.Labels)
	m.request.observe(&s.request, c.Ended.Microseconds())
	if c.Sent > 0 {
		m.operation.observe(&s.operation, (c.Ended - c.Sent).Microseconds())
	}
	if c.Input > 0 {
		m.tokens.observe(&s.input, c.Input)
	}
	if c.Output > 0 {
		m.tokens.observe(&s.output, c.Output)
	}
	if c.First > 0 && c.Error == "" {
		m.firstToken.observe(&s.firstToken, c.First.Microseconds())
		if c.Output > 1 {
			m.perToken.observe(&s.perToken, (c.Ended-c.First).Microseconds()/(c.Output-1))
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
	s := &series{}
	all = maps.Clone(all)
	all[l] = s
	m.series.Store(&all)
	return s
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, f := range []*family{m.request, m.firstToken, m.perToken, m.operation, m.tokens} {
		ch <- f.desc
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	all := export{}
	for l, s := range *m.series.Load() {
		all.add(m.request, &s.request, l, l.Error)
		all.add(m.operation, &s.operation, l, l.Error)
		all.add(m.tokens, &s.input, l, "input")
		all.add(m.tokens, &s.output, l, "output")
		all.add(m.firstToken, &s.firstToken, l)
		all.add(m.perToken, &s.perToken, l)
	}
	all.send(ch)
}

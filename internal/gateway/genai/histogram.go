package genai

import (
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"andon/internal/lib/slicesx"
)

// maxBounds is how many bucket boundaries a histogram has at most.
const maxBounds = 16

// family describes the histograms of one name. Values are whole numbers: microseconds or tokens.
type family struct {
	desc   *prometheus.Desc
	bounds []float64 // as they are exported
	unit   float64   // values in one exported unit
	limits []int64   // bounds, as values
}

func newFamily(name, help string, unit float64, bounds []float64, labels ...string) *family {
	f := &family{bounds: bounds, unit: unit,
		desc: prometheus.NewDesc(name, help, append([]string{"gen_ai_operation_name", "gen_ai_provider_name", "gen_ai_request_model"}, labels...), nil)}
	f.limits = slicesx.Map(bounds, func(b float64) int64 { return int64(b*unit + 0.5) })
	return f
}

// histogram costs a call two atomic additions. That of the Prometheus client takes several
// times as long, and a call has up to six.
type histogram struct {
	sum     atomic.Uint64
	buckets [maxBounds + 1]atomic.Uint64 // not cumulative
}

func (f *family) observe(h *histogram, value int64) {
	i := 0
	for i < len(f.limits) && value > f.limits[i] {
		i++
	}
	h.buckets[i].Add(1)
	h.sum.Add(uint64(max(value, 0)))
}

// export adds up the histograms that are exported under the same name and labels.
type export map[exported]*totals

type exported struct {
	*family
	operation, provider, model string
	more                       string // the value of a fourth label, if it has one
	labels                     int
}

type totals struct {
	sum     uint64
	buckets [maxBounds + 1]uint64
}

func (e export) add(f *family, h *histogram, l Labels, more ...string) {
	key := exported{f, l.Operation, l.Provider, strings.ToValidUTF8(l.Model, "\uFFFD"), strings.Join(more, ""), 3 + len(more)}
	if e[key] == nil {
		e[key] = &totals{}
	}
	t := e[key]
	for i := range h.buckets {
		t.buckets[i] += h.buckets[i].Load()
	}
	t.sum += h.sum.Load()
}

// send leaves out empty histograms, so that refused calls export none of tokens.
func (e export) send(ch chan<- prometheus.Metric) {
	for key, t := range e {
		count, buckets := uint64(0), map[float64]uint64{}
		for i, n := range t.buckets {
			if count += n; i < len(key.bounds) {
				buckets[key.bounds[i]] = count
			}
		}
		if count > 0 {
			labels := []string{key.operation, key.provider, key.model, key.more}
			ch <- prometheus.MustNewConstHistogram(key.desc, count, float64(t.sum)/key.unit, buckets, labels[:key.labels]...)
		}
	}
}

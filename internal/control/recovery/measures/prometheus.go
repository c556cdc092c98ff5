package measures

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/api"
	"andon/internal/control/state"
)

// Collector returns the metrics for Prometheus. Scrapes need no
// token, so cases and incidents with a need-to-know list are left out.
func (c *Service) Collector() prometheus.Collector { return &collector{c: c} }

type collector struct {
	c *Service

	mu   sync.Mutex // held while the metrics are computed, so that scrapes at the same time share that
	kept api.Metrics
	size uint64 // of the ledger then
	at   time.Time

	settled settled
}

// keptFor is how long metrics are used again while the ledger stays the same. Only what is overdue
// changes meanwhile.
const keptFor = 10 * time.Second

func (o *collector) metrics() api.Metrics {
	o.mu.Lock()
	defer o.mu.Unlock()
	var size uint64
	var now time.Time
	o.c.View(func(s *state.State) {
		size = s.Size
		now = o.c.Cfg.Now()
	})
	if size != o.size || now.Sub(o.at).Abs() >= keptFor {
		o.kept, o.size, o.at = o.c.countAll(&o.settled), size, now
	}
	return o.kept
}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, append([]string{"exercise"}, labels...), nil)
}

var (
	descSeconds      = describe("andon_response_seconds", "Duration of each step of incident response: detect, triage, decide, effect, verify and restore.", "step")
	descExposure     = describe("andon_response_exposure_requests", "Requests served after an incident's first signal and before a correction contained it.")
	descSamples      = describe("andon_response_samples", "Number of incident response measurements that are over their threshold, pending, overdue or unknown.", "step", "state")
	descThreshold    = prometheus.NewDesc("andon_response_threshold", "Target for each incident response metric: seconds for a step, requests for exposure, and a fraction for wrong corrections.", []string{"step"}, nil)
	descRestrictions = describe("andon_response_restrictions", "Number of corrections by how they were later judged: right, wrong or not_judged.", "verdict")
)

// Describe lists the metrics.
func (*collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descSeconds, descExposure, descSamples, descThreshold, descRestrictions} {
		ch <- d
	}
}

// Collect computes the current values.
func (o *collector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	m := o.metrics()
	for exercise, set := range map[string]api.MetricSet{"false": m.Real, "true": m.Exercises} {
		for _, d := range set.Distributions {
			buckets := map[float64]uint64{}
			for _, b := range d.Buckets {
				buckets[b.UpTo] = uint64(b.Count)
			}
			if d.Unit == "seconds" {
				ch <- prometheus.MustNewConstHistogram(descSeconds, uint64(d.Count), d.Sum, buckets, exercise, d.Name)
			} else {
				ch <- prometheus.MustNewConstHistogram(descExposure, uint64(d.Count), d.Sum, buckets, exercise)
			}
			for state, n := range map[string]int{"over": d.Over, "pending": d.Pending, "overdue": d.Overdue, "unknown": d.Unknown} {
				gauge(descSamples, float64(n), exercise, d.Name, state)
			}
		}
		w := set.Wrong
		for verdict, n := range map[string]int{"right": w.Judged - w.Wrong, "wrong": w.Wrong, "not_judged": w.All - w.Judged} {
			gauge(descRestrictions, float64(n), exercise, verdict)
		}
	}
	for _, d := range m.Real.Distributions {
		gauge(descThreshold, d.Threshold, d.Name)
	}
	gauge(descThreshold, m.Real.Wrong.Threshold, "wrong_restrictions")
}

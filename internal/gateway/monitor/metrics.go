package monitor

import "github.com/prometheus/client_golang/prometheus"

var (
	textsDesc   = prometheus.NewDesc("andon_monitor_texts_total", "Prompts and responses that a monitor sampled for background scoring, by result: scored, dropped (the queue was full) or failed.", []string{"monitor", "result"}, nil)
	flaggedDesc = prometheus.NewDesc("andon_monitor_flagged_total", "Prompts and responses that a monitor scored at or above its threshold.", []string{"monitor"}, nil)
	waitingDesc = prometheus.NewDesc("andon_monitor_waiting", "Prompts and responses that are waiting in a monitor's queue to be scored.", []string{"monitor"}, nil)
)

// Describe is part of prometheus.Collector.
func (p *Pool) Describe(to chan<- *prometheus.Desc) {
	to <- textsDesc
	to <- flaggedDesc
	to <- waitingDesc
}

// Collect is part of prometheus.Collector.
func (p *Pool) Collect(to chan<- prometheus.Metric) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, q := range p.queues {
		for result, n := range map[string]int64{"scored": q.scored.Load(), "dropped": q.dropped.Load(), "failed": q.failed.Load()} {
			to <- prometheus.MustNewConstMetric(textsDesc, prometheus.CounterValue, float64(n), name, result)
		}
		to <- prometheus.MustNewConstMetric(flaggedDesc, prometheus.CounterValue, float64(q.flagged.Load()), name)
		to <- prometheus.MustNewConstMetric(waitingDesc, prometheus.GaugeValue, float64(q.countWaiting()), name)
	}
}

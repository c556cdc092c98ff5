package monitor

import "github.com/prometheus/client_golang/prometheus"

var (
	textsDesc   = prometheus.NewDesc("andon_monitor_texts_total", "Prompts and answers that a monitor has drawn, by what became of them.", []string{"monitor", "result"}, nil)
	flaggedDesc = prometheus.NewDesc("andon_monitor_flagged_total", "Texts that a monitor has scored at or above its threshold.", []string{"monitor"}, nil)
	waitingDesc = prometheus.NewDesc("andon_monitor_waiting", "Texts in the queue of a monitor.", []string{"monitor"}, nil)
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
		to <- prometheus.MustNewConstMetric(waitingDesc, prometheus.GaugeValue, float64(len(q.jobs)), name)
	}
}

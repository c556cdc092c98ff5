package signallog

import "github.com/prometheus/client_golang/prometheus"

var (
	descStored   = prometheus.NewDesc("andon_control_signals_total", "Signals from gateways that were stored in the signal log.", nil, nil)
	descLost     = prometheus.NewDesc("andon_control_signals_lost_total", "Signals that gateways reported as lost.", nil, nil)
	descBytes    = prometheus.NewDesc("andon_control_signal_log_bytes", "Size of the signal log.", nil, nil)
	descComplete = prometheus.NewDesc("andon_control_signals_behind_seconds", "How many seconds the slowest connected gateway is behind in delivering its signals.", nil, nil)
)

// Describe lists the metrics of the signal log.
func (c *Service) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descStored, descLost, descBytes, descComplete} {
		ch <- d
	}
}

// Collect reads their current values.
func (c *Service) Collect(ch chan<- prometheus.Metric) {
	complete := c.Complete()
	if complete.IsZero() {
		complete = c.Started
	}
	ch <- prometheus.MustNewConstMetric(descStored, prometheus.CounterValue, float64(c.stored.Load()))
	ch <- prometheus.MustNewConstMetric(descLost, prometheus.CounterValue, float64(c.lost.Load()))
	ch <- prometheus.MustNewConstMetric(descBytes, prometheus.GaugeValue, float64(c.bytes()))
	ch <- prometheus.MustNewConstMetric(descComplete, prometheus.GaugeValue, max(c.Cfg.Now().Sub(complete).Seconds(), 0))
}

// bytes returns the size of the log's files.
func (s *Store) bytes() (total int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, g := range s.segments {
		total += g.Size
	}
	return total
}

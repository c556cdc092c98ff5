package observe

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	sent, lost *prometheus.CounterVec
	unnamed    prometheus.Counter
	waiting    prometheus.Gauge
}

func newMetrics() metrics {
	return metrics{
		sent:    prometheus.NewCounterVec(prometheus.CounterOpts{Name: "andon_signals_sent_total", Help: "Observations that the control plane has confirmed, by type of signal."}, []string{"type"}),
		lost:    prometheus.NewCounterVec(prometheus.CounterOpts{Name: "andon_signals_lost_total", Help: "Observations for which the gateway had no room, by type of signal."}, []string{"type"}),
		unnamed: prometheus.NewCounter(prometheus.CounterOpts{Name: "andon_signals_unnamed_total", Help: "Observations that were counted without their caller, for lack of room."}),
		waiting: prometheus.NewGauge(prometheus.GaugeOpts{Name: "andon_signals_waiting_bytes", Help: "Size of the signals that the control plane has not confirmed yet."}),
	}
}

// Register adds the collector's metrics to a registry. A nil collector has none.
func (c *Collector) Register(r prometheus.Registerer) {
	if c != nil {
		r.MustRegister(c.sent, c.lost, c.unnamed, c.waiting)
	}
}

package observe

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	sent, lost *prometheus.CounterVec
	unnamed    prometheus.Counter
	waiting    prometheus.Gauge
	spend      spendMetric
}

func newMetrics() metrics {
	return metrics{
		spend: newSpendMetric(),
		sent: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "andon_signals_sent_total",
			Help: "Traffic observations (signals) that the gateway has delivered to the control plane, by signal type.",
		}, []string{"type"}),
		lost: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "andon_signals_lost_total",
			Help: "Traffic observations (signals) that the gateway dropped because its buffer was full, by signal type.",
		}, []string{"type"}),
		unnamed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "andon_signals_unnamed_total",
			Help: "Traffic observations (signals) that were counted without the caller's identity because buffer space was low.",
		}),
		waiting: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "andon_signals_waiting_bytes",
			Help: "Bytes of traffic observations (signals) that are waiting for delivery to the control plane.",
		}),
	}
}

// Register adds the collector's metrics to a registry. A nil collector has none.
func (c *Collector) Register(r prometheus.Registerer) {
	if c != nil {
		r.MustRegister(c.sent, c.lost, c.unnamed, c.waiting, c.spend.dollars)
	}
}

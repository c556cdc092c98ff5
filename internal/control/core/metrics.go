package core

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	Registry *prometheus.Registry
	Commands *prometheus.CounterVec
	Seconds  *prometheus.HistogramVec
	Effect   prometheus.Histogram
	alarms   prometheus.Counter
	Logins   *prometheus.CounterVec
}

// NewMetrics creates the metrics and registers them, and more, with the control plane's own
// registry and with also, if not nil.
func NewMetrics(also prometheus.Registerer, more ...prometheus.Collector) (*metrics, error) {
	m := &metrics{
		Registry: prometheus.NewRegistry(),
		Commands: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "andon_control_commands_total", Help: "Number of commands, by type and result (done, or the error code).",
		}, []string{"type", "result"}),
		Seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "andon_control_command_seconds", Help: "Latency of commands, including the write to disk.",
			Buckets: []float64{.0005, .001, .002, .005, .01, .02, .05, .1, .5, 1, 5},
		}, []string{"type"}),
		Effect: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "andon_control_time_to_effect_seconds", Help: "Time from storing a command until every connected gateway enforced it.",
			Buckets: []float64{.001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 5, 15, 60},
		}),
		alarms: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "andon_control_alarms_total", Help: "Number of faults that need attention. Search the server log for ALARM to see the details.",
		}),
	}
	m.Logins = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "andon_control_logins_total", Help: "Number of logins by password or single sign-on, by result (done or failed).",
	}, []string{"result"})
	err := m.register(m.Registry, more)
	if also != nil {
		err = errors.Join(err, m.register(also, more))
	}
	return m, err
}

func (m *metrics) register(r prometheus.Registerer, more []prometheus.Collector) error {
	var errs []error
	for _, x := range append([]prometheus.Collector{m.Commands, m.Seconds, m.Effect, m.alarms, m.Logins}, more...) {
		errs = append(errs, r.Register(x))
	}
	return errors.Join(errs...)
}

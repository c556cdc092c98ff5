package observe

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// maxSpendSeries limits the series of andon_spend_dollars_total, because a proxy can name any organization.
	maxSpendSeries = 2000

	// otherLabel stands for the organizations and models beyond that limit, so that the sum stays right.
	otherLabel = "(other)"
)

// spendMetric counts dollars by organization and model. Only the worker adds to it.
type spendMetric struct {
	dollars *prometheus.CounterVec
	series  map[[2]string]prometheus.Counter
}

func newSpendMetric() spendMetric {
	return spendMetric{
		series: map[[2]string]prometheus.Counter{},
		dollars: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "andon_spend_dollars_total",
			Help: "Cost of requests in US dollars, by organization and model. It includes estimates for responses without usage. Beyond 2,000 pairs, both labels are (other).",
		}, []string{"org", "model"}),
	}
}

// countRequest adds the cost of a request that has ended.
func (m *spendMetric) countRequest(call *Call) {
	if call.Charge.Dollars <= 0 {
		return
	}
	labels := [2]string{call.Org, cmp.Or(call.Model, call.Models.AskedModel)}
	counter := m.series[labels]
	if counter == nil && len(m.series) >= maxSpendSeries {
		labels = [2]string{otherLabel, otherLabel}
		counter = m.series[labels]
	}
	if counter == nil {
		counter = m.dollars.WithLabelValues(truncateName(labels[0]), truncateName(labels[1]))
		m.series[labels] = counter
	}
	counter.Add(call.Charge.Dollars)
}

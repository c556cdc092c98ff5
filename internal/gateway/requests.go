package gateway

import (
	"cmp"

	"github.com/go-json-experiment/json"

	"andon/internal/gateway/follow"
	"andon/internal/lib/bus"
	"andon/order"
)

// listenRecorded answers the control plane's questions about recorded requests.
func (g *Gateway) listenRecorded(b Bus) error {
	if err := answers(b, order.SubjectRequests, func(q *order.RequestsAsk) any {
		a := &order.Requests{} // for an export that is done with this gateway
		if q.Report != nil {
			a = g.report(q.Report)
		} else if at, asked := q.Export[g.cfg.Name]; asked {
			a = g.recorder.Export(q, at)
		} else if q.Export == nil {
			a = g.recorder.Requests(q)
		}
		a.Gateway = g.cfg.Name
		for i := range a.Requests {
			a.Requests[i].Gateway = a.Gateway
		}
		return a
	}); err != nil {
		return err
	}
	return answers(b, order.SubjectTraffic, func(q *order.TrafficAsk) any {
		a := g.recorder.Traffic(q)
		a.Gateway, a.Baseline = g.cfg.Name, g.recorder.Baseline(q.Baseline)
		return a
	})
}

// report summarizes the recorded requests, unless another gateway is asked.
func (g *Gateway) report(q *order.ReportAsk) *order.Requests {
	if q.Gateway != g.cfg.Name {
		return &order.Requests{}
	}
	a := g.recorder.Report(q.Since)
	if a.Report != nil {
		a.Report.Mode = cmp.Or(g.cfg.Mode, order.ModeEnforce)
	}
	return a
}

// answers answers questions of type Q on a subject. It does not answer those that it cannot read.
func answers[Q any](b Bus, subject string, with func(*Q) any) error {
	_, err := b.Subscribe(subject, func(m bus.Msg) {
		q := new(Q)
		if json.Unmarshal(m.Data, q) != nil {
			return
		}
		if data, err := follow.Encode(with(q)); err == nil {
			m.Respond(data)
		}
	})
	return err
}

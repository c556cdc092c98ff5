package gateway

import (
	"net/http"

	signed "andon/internal/domain/execution/probe/call"
	"andon/internal/gateway/probing"
	"andon/internal/gateway/upstream"
	"andon/order"
)

// evaluate serves a signed call of an evaluation. Unlike a probe it is a real call of order.EvalOrg: the
// gateway itself decides, forwards and records it.
func (p *probes) evaluate(w http.ResponseWriter, r *http.Request, e *order.Evaluation) {
	k, price := p.g.catalog(), signed.Price{}
	if m := k.findEvaluated(e); m != nil && m.price != nil && !m.price.OnlyPerRequest {
		price = signed.Price{Known: true, Input: m.price.InputPerM, Output: m.price.OutputPerM}
	}
	if !probing.Assist(w, r, price, k.look) {
		p.g.handle(w, r, upstream.HTTP{}, &order.Probe{Caller: order.ProbeCaller{Org: order.EvalOrg}, Evaluation: e})
	}
}

func (x *exchange) evaluatedModel() *model { return x.catalog.findEvaluated(x.probe.Evaluation) }

// findEvaluated returns the model at the version that an evaluation names; nil if it is not served here.
func (k *catalog) findEvaluated(e *order.Evaluation) *model {
	m := k.models[e.Model]
	if m == nil || e.Version == "" || e.Version == m.madeOf {
		return m
	}
	return m.pinned(e.Version)
}

package gateway

import (
	"net/http"

	signed "andon/internal/domain/execution/probe/call"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/probing"
	"andon/internal/gateway/upstream"
	"andon/order"
)

// evaluate serves a signed call of an evaluation. Unlike a probe it is a real call of order.EvalOrg: the
// gateway itself decides, forwards and records it.
func (p *probes) evaluate(w http.ResponseWriter, r *http.Request, e *order.Evaluation) {
	k, price := p.g.catalog(), signed.Price{}
	if m := k.FindEvaluated(e); m != nil && m.EffectivePrice != nil && !m.EffectivePrice.OnlyPerRequest {
		price = signed.Price{Known: true, Input: m.EffectivePrice.InputPerM, Output: m.EffectivePrice.OutputPerM}
	}
	if !probing.Assist(w, r, price, k.CompileFilter) {
		p.g.handle(w, r, upstream.HTTP{}, &order.Probe{Caller: order.ProbeCaller{Org: order.EvalOrg}, Evaluation: e})
	}
}

func (x *exchange) evaluatedModel() *catalog.Model {
	return x.catalog.FindEvaluated(x.probe.Evaluation)
}

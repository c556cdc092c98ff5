package gateway

import (
	"net/http"
	"slices"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/wire"
	"andon/order"
)

// recordDecision stores what was done to a call that goes on. If a fallback answers, the decision also names the
// model that the caller asked for and the corrections that refused it.
func (x *exchange) recordDecision(c *call, action string, ids []string) {
	x.recordProblem(c, action, x.outcome.status, ids, nil)
}

// recordProblem is recordDecision with the status and the error that the caller was given, if any.
func (x *exchange) recordProblem(c *call, action string, status int, ids []string, why *wire.Problem) {
	if why != nil && len(why.Unnamed) > 0 {
		ids = slices.Concat(ids, why.Unnamed)
	}
	d := &order.Decision{RequestID: x.id, Gateway: x.g.cfg.Name, At: time.Now().UTC(), API: x.rt.API,
		Model: c.req.Model, Org: c.req.Org, Key: c.req.Key, User: x.g.userOf(c),
		Action: action, Status: status, Corrections: ids}
	if x.hook != nil {
		d.API = ""
		d.Status = min(status, http.StatusOK) // A refusal is in the body.
		d.Hook = string(x.hook.check.name)
	}
	if rl := x.g.current.Load(); rl != nil {
		d.Revision = rl.Revision
	}
	if c.req.ModelUnknown {
		d.Model = unknownModelName
	}
	if x.hook == nil && c.model != nil {
		d.ServedBy = c.model.Name
	}
	if p := &x.place; p.refused != nil && len(p.of) > 0 && c.model != p.of[0] {
		d.Model, d.Corrections = p.of[0].Name, nil
		for _, r := range p.refused.refused {
			if action != order.ActionShadow { // these are enforced
				d.Corrections = append(d.Corrections, r.Correction.ID)
			}
		}
		for _, id := range ids {
			if !slices.Contains(d.Corrections, id) {
				d.Corrections = append(d.Corrections, id)
			}
		}
	}
	switch {
	case why == nil && x.failoverCode() != "":
		d.Detail = x.place.refused.detail
	case why == nil && x.place.refused == &holderUnavailable:
		d.Detail = "The request went to the model whose provider has stored this conversation."
	case why == nil:
	case len(ids) > 0:
		d.Detail = why.Detail
	case why.Code != "": // its detail may quote the caller
		d.Detail = explain.DescribeCode(why.Code)
		if action == order.ActionCut {
			x.outcome.code = why.Code
		}
	}
	if action == order.ActionClamped {
		d.Corrections = merged(slices.Clone(x.outcome.corrections), d.Corrections) // an answer can be redacted after its request was changed
	}
	if action == order.ActionShadow {
		d.Corrections = merged(slices.Clone(x.outcome.shadows), d.Corrections) // A filter's match is found after the others.
	}
	x.countHits(d)
	if action == "fallback" { // else the corrections that refused the first model were observed before
		ids = d.Corrections
	}
	for _, id := range ids {
		x.reportRedaction(d, id)
	}
	if x.probe != nil {
		x.tellProbe(d.Corrections...)
	}
	if x.g.decisions != nil {
		x.outcome.lastDecision = x.g.decisions.Add(d)
	}
	x.outcome.addDecision(d, x.rt.Upgrade)
}

// countHits counts the call once for each correction, however many of its decisions name it.
func (x *exchange) countHits(d *order.Decision) {
	for _, id := range d.Corrections {
		x.countHit(id, d.User, d.At)
	}
}

// countHit counts the call for a correction, unless it has been counted for that correction before.
func (x *exchange) countHit(id, user string, at time.Time) {
	if slices.Contains(x.outcome.hits, id) {
		return
	}
	x.outcome.hits = append(x.outcome.hits, id)
	if x.g.hits.Add(id, user, x.endpointType(), at) {
		x.g.hits.ReportSoon(x.g.agent.Announce)
	}
}

package gateway

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"andon/internal/gateway/record"
	"andon/internal/wire"
	"andon/order"
)

// decisions stores the last 16,384 decisions in which a correction affected a call, for `andon
// explain`. It holds no prompts and no names of end users. It is a ring without locks; new
// decisions replace the oldest.
type decisions struct {
	next atomic.Uint64
	ring [1 << 14]atomic.Pointer[order.Decision]
}

func (d *decisions) add(x *order.Decision) storedDecision {
	slot := &d.ring[(d.next.Add(1)-1)%uint64(len(d.ring))]
	slot.Store(x)
	return storedDecision{slot, x}
}

// storedDecision is a decision and its place in the ring, where a newer one may have replaced it.
type storedDecision struct {
	slot *atomic.Pointer[order.Decision]
	d    *order.Decision
}

// fillStatus adds the response's status to a decision that was made before the status was known.
func (s storedDecision) fillStatus(status int) {
	if s.d != nil && s.d.Status == 0 {
		known := *s.d
		known.Status = status
		s.slot.CompareAndSwap(s.d, &known)
	}
}

// find returns the newest decision on a request. There may be several: a call can first be
// clamped and then ended.
func (d *decisions) find(id string) *order.Decision {
	n := d.next.Load()
	for i := uint64(1); i <= uint64(len(d.ring)) && i <= n; i++ {
		if x := d.ring[(n-i)%uint64(len(d.ring))].Load(); x != nil && x.RequestID == id {
			return x
		}
	}
	return nil
}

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
	if rl := x.g.current.Load(); rl != nil {
		d.Revision = rl.revision
	}
	if c.model != nil {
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
		d.Detail = ownCause(why.Code)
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
		x.outcome.lastDecision = x.g.decisions.add(d)
	}
	x.outcome.addDecision(d, x.rt.Upgrade)
}

// countHits counts the call once for each correction, however many of its decisions name it.
func (x *exchange) countHits(d *order.Decision) {
	for _, id := range d.Corrections {
		if slices.Contains(x.outcome.hits, id) {
			continue
		}
		x.outcome.hits = append(x.outcome.hits, id)
		if x.g.hits.Add(id, d.User, x.endpointType(), d.At) {
			x.g.hits.ReportSoon(x.g.agent.Announce)
		}
	}
}

// ownCause describes an error of the gateway that no correction has caused.
func ownCause(code string) string {
	if why := failoverReasons[strings.TrimPrefix(code, "upstream_")]; why != nil {
		return why.detail
	}
	switch code {
	case keyGone.code:
		return keyGone.detail + " The error code was " + code + "."
	case "upstream_unreachable":
		return "The gateway could not connect to the provider, or got no valid response. Search the gateway's log for this request's ID to see the cause."
	case "upstream_broke_off":
		return "The provider closed the connection before its response was complete."
	case repairedOnRetry.code:
		return "The provider rejected the signed reasoning of earlier turns. This endpoint cannot resend a request, so the client was told to retry."
	case holderUnavailable.code:
		return "The conversation is stored with another model, which could not serve the request."
	case answerLate.code:
		return "The provider did not respond in time. See the upstream's answer_within setting."
	case "upstream_" + failureErrorEvent:
		return "The provider's response contained an error."
	case "upstream_" + failureIncomplete:
		return "The provider's response was empty, was not JSON, or ended early."
	case record.UnknownModel:
		return "The model is not in the gateway's configuration."
	case record.UnknownRoute:
		return "The gateway does not know the route of this request."
	case record.Unreadable:
		return "The gateway could not read the body of this request."
	case "provider_refused":
		return "The provider refused the request for safety reasons."
	case shuttingDown.code:
		return "The gateway shut down before the request was complete. See gateway.drain_timeout."
	case "andon_stale":
		return "The request failed with error " + code + ", because the gateway had lost contact with its control plane. See the model's on_stale setting."
	}
	return "The request failed with error " + code + "."
}

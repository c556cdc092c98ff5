package gateway

import (
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/served"
	"andon/internal/wire"
	"andon/order"
	"andon/signaltype"
)

// Some servers ignore the model that a request names, so a pin can change the request and roll nothing back. The
// only evidence is the name in the response. The gateway compares it with the pinned version, and reports a
// difference in a signal and in its heartbeat. The response still reaches the caller.

// maxPinEvents is how many events at the start of a stream are searched for the model's name.
const maxPinEvents = 8

// readsResponseModel reports whether a sample, a pin or telemetry needs the name of the model that has responded.
func (x *exchange) readsResponseModel(c *call) bool {
	return x.samplesVersion(c.model) || len(x.verdict.Pins) > 0 || x.g.cfg.Telemetry.On()
}

// checkPinnedEvent checks the first events of a stream, until one of them names its model.
func (r *relay) checkPinnedEvent(event []byte) {
	if !r.x.readsResponseModel(r.c) || r.pinEvents == maxPinEvents {
		return
	}
	if data, ok := r.framer.Data(event, r.x.scratch[:0]); ok {
		if r.pinEvents++; r.x.checkPinnedResponse(r.c, data) {
			r.pinEvents = maxPinEvents
		}
	}
}

// checkPinnedResponse notes the model that a response or an event names, and compares it with the version that a pin
// requires. It reports whether there was a name.
func (x *exchange) checkPinnedResponse(c *call, data []byte) bool {
	if !x.readsResponseModel(c) || x.rt.Answers || c.model.IsAccount {
		return false
	}
	var response wire.Outcome
	if x.wr.Outcome(x.rt, data, &response); response.Model == "" {
		return false
	}
	x.outcome.responseID, x.outcome.responseModel = response.ID, response.Model
	if x.outcome.versionSampled {
		x.g.versions.Note(x.findServedSource(c.model), refusal.Printable(response.Model))
	}
	if len(x.verdict.Pins) == 0 || x.probe != nil {
		return true
	}
	g := x.g
	answered, isFirst := g.pinCheck.Compare(c.model, response.Model)
	if answered == "" {
		return true
	}
	if isFirst {
		g.log.Warn("the provider responded with a different model than the pinned version", "request", x.id, "pinned", c.model.Version, "answered", answered)
		g.agent.Announce()
	}
	x.outcome.headers.version = "" // The caller must not be told that it got the version.
	if g.observed != nil {
		x.signals.signal(order.GatewaySignal{Type: signaltype.PinMismatch, Source: "provider:" + c.model.Upstream,
			Data: map[string]string{"pinned": c.model.Version, "answered": answered}})
	}
	return true
}

// samplesVersion reports whether the response is read to detect a new model version. Each attempt has one draw.
func (x *exchange) samplesVersion(m *catalog.Model) bool {
	o := &x.outcome
	if !o.versionDrawn {
		// A rollback's test request that gets the wrong version says nothing about what callers get.
		isTest := x.probe != nil && x.probe.Evaluation != nil && x.probe.Evaluation.Observed
		o.versionDrawn = true
		o.versionSampled = !isTest && x.runsModel() && !x.rt.Answers && !m.IsAccount && x.g.versions.Draw(x.findServedSource(m))
	}
	return o.versionSampled
}

// findServedSource returns the source under which the response's version is sampled.
func (x *exchange) findServedSource(m *catalog.Model) served.Source {
	source := m.ServedSource()
	if len(x.verdict.Returned) > 0 && x.probe == nil {
		source.Stage = x.verdict.Returned[0].Clause.Stage
	}
	return source
}

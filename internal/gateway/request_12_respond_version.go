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

// readsResponseModel reports whether a sample, a pin or telemetry needs the name of the model that has responded.
func (x *exchange) readsResponseModel(c *call) bool {
	return x.samplesVersion(c.model) || len(x.verdict.Pins) > 0 || x.g.cfg.Telemetry.On()
}

// checkPinnedEvent checks a stream once an event has named its model.
func (r *relay) checkPinnedEvent() {
	if r.hasCheckedPin || !r.x.names.hasModel {
		return
	}
	r.hasCheckedPin = true
	r.x.checkPinnedResponse(r.c)
}

// checkPinnedResponse notes the model that a response has named, and compares it with the version that a pin
// requires.
func (x *exchange) checkPinnedResponse(c *call) {
	if !x.readsResponseModel(c) || !x.names.hasModel {
		return
	}
	id, _ := wire.SplitResponseID(x.providerID)
	model := x.findServedName()
	x.outcome.responseID, x.outcome.responseModel = string(id), model
	if x.outcome.versionSampled {
		x.g.versions.Note(x.findServedSource(c.model), refusal.Printable(model))
	}
	if len(x.verdict.Pins) == 0 || x.probe != nil {
		return
	}
	g := x.g
	answered, isFirst := g.pinCheck.Compare(c.model, model)
	if answered == "" {
		return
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
}

// samplesVersion reports whether the response is read to detect a new model version. Each attempt has one draw.
func (x *exchange) samplesVersion(m *catalog.Model) bool {
	o := &x.outcome
	if !o.versionDrawn {
		// A rollback's test request that gets the wrong version says nothing about what callers get.
		isTest := x.probe != nil && x.probe.Evaluation != nil && x.probe.Evaluation.Observed
		o.versionDrawn = true
		offersOthers := len(x.call.others) > 0 || x.call.providerChooses // Its response says nothing about this model's name.
		o.versionSampled = !isTest && !offersOthers && x.runsModel() && !x.rt.Answers && !m.IsAccount && x.g.versions.Draw(x.findServedSource(m))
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

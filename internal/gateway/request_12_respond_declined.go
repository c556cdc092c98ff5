package gateway

import (
	"net/http"

	"andon/internal/domain/monitoring/declined"
	"andon/internal/domain/record"
	"andon/internal/wire"
)

// A request's record says whether the model has declined. The request copies the beginning of its response, before
// any filter can change it, and a worker checks that copy after the request has ended.

// drawDeclineCheck decides whether the response that begins now is checked.
func (x *exchange) drawDeclineCheck(c *call) {
	canDecline := x.generates() || x.rt.Upgrade || x.rt.Op == wire.OpImage
	if x.g.declineSampler == nil || !canDecline {
		return
	}
	source := declined.Source{Wire: x.wr, Route: &x.rt, HasChoices: answerCount(&x.env, x.verdict.Choices) > 1}
	x.declined = x.g.declineSampler.Draw(c.req.Key, source)
}

// copyOpening copies a response that is not a stream. An error or an image can decline only by its provider's mark.
func (a *plainAnswer) copyOpening() {
	x := a.x
	x.drawDeclineCheck(a.c)
	if x.declined == nil || !answered(a.resp) || !x.generates() {
		return
	}
	if !a.whole || x.job.isRunning() || !x.declined.AddBody(a.body) {
		x.declined = nil
	}
}

// copyOpening copies the text of an event, until the answer's opening is complete. text is the result of searchable.
func (r *relay) copyOpening(event, text []byte) {
	x := r.x
	if r.c.isWaiting() { // noteProgress has found that the event only announces the response.
		return
	}
	if !x.generates() || x.declined.AddSimilarEvent(text) {
		return
	}
	if data, ok := r.framer.Data(event, x.scratch[:0]); ok {
		x.declined.AddEvent(text, data)
	}
}

// copyOpening copies the opening of a response in a realtime session, if the event completes one.
func (s *socket) copyOpening(eventType string, data []byte) {
	if s.x.declined != nil && eventType == "response.done" {
		s.x.declined.AddTurn(data)
	}
}

// finishDeclineCheck adds the provider's mark to the check of a request that has ended. It drops the check if the
// caller got no answer from the model. From then on, workers may ask for the verdict.
func (x *exchange) finishDeclineCheck() {
	if x.declined == nil {
		return
	}
	isPartial := x.outcome.class == record.Broken || x.rt.Upgrade
	switch {
	case !wasDelivered(x.outcome.class):
		x.declined = nil
	case x.signals.refused != "":
		x.declined = declined.NewKnown(declined.Declined)
	case x.outcome.status >= http.StatusMultipleChoices, x.outcome.isRejectedByProvider(), isPartial && !x.declined.HasText():
		x.declined = nil
	}
}

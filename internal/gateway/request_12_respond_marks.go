package gateway

import (
	"net/http"

	"andon/correction"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/domain/record"
	"andon/internal/wire"
)

// A request's record has the marks of its response. The request copies what they depend on, before any filter can
// change it, and a worker checks that copy after the request has ended.

// classifierTokens is the largest limit at which a response is expected to end, as those of classifiers do.
const classifierTokens = 16

// drawMarkCheck decides whether the response that begins now is checked.
func (x *exchange) drawMarkCheck(c *call) {
	canDecline := x.generates() || x.rt.Upgrade || x.rt.Op == wire.OpImage
	if x.g.markSampler == nil || !canDecline {
		return
	}
	source := markcheck.Source{Wire: x.wr, Route: &x.rt, HasChoices: answerCount(&x.env, x.verdict.Choices) > 1}
	source.WantsJSON = x.env.WantsJSON && c.req.Features&correction.StructuredOutput != 0
	source.HasOwnLimit = x.hasOwnTokenLimit()
	x.marks = x.g.markSampler.Draw(c.req.Key, source)
}

// hasOwnTokenLimit reports whether the caller wants a whole answer, and no correction has lowered its limit.
func (x *exchange) hasOwnTokenLimit() bool {
	asked, allowed := x.env.MaxTokens, x.rewrite.change.OutputTokens
	isLowered := allowed > 0 && (asked == 0 || allowed < asked)
	return x.generates() && !isLowered && (asked == 0 || asked > classifierTokens)
}

// copyForm passes on an event that has JSON or a finish reason.
func (r *relay) copyForm(event []byte) {
	x := r.x
	if data, ok := r.framer.Data(event, x.scratch[:0]); ok && x.generates() {
		x.marks.AddForm(data, x.tools != nil)
	}
}

// copyOpening copies a response that is not a stream. An error or an image can decline only by its provider's mark.
func (a *plainAnswer) copyOpening() {
	x := a.x
	x.drawMarkCheck(a.c)
	if x.marks == nil || !answered(a.resp) || !x.generates() {
		return
	}
	if !a.whole || x.job.isRunning() || !x.marks.AddBody(a.body) {
		x.marks = nil
	}
}

// copyOpening copies the text of an event, until the answer's opening is complete. text is the result of searchable.
func (r *relay) copyOpening(event, text []byte) {
	x := r.x
	if r.c.isWaiting() { // noteProgress has found that the event only announces the response.
		return
	}
	if !x.generates() || x.marks.AddSimilarEvent(text) {
		return
	}
	if data, ok := r.framer.Data(event, x.scratch[:0]); ok {
		x.marks.AddEvent(text, data)
	}
}

// copyOpening copies the opening of a response in a realtime session, if the event completes one.
func (s *socket) copyOpening(eventType string, data []byte) {
	if s.x.marks != nil && eventType == "response.done" {
		s.x.marks.AddTurn(data)
	}
}

// finishMarkCheck adds the provider's mark to the check of a request that has ended. It drops the check if the
// caller got no answer from the model. From then on, workers may ask for the verdict.
func (x *exchange) finishMarkCheck() {
	if x.marks == nil {
		return
	}
	isPartial := x.outcome.class == record.Broken || x.rt.Upgrade
	switch {
	case !wasDelivered(x.outcome.class):
		x.marks = nil
	case x.signals.refused != "":
		x.marks = markcheck.NewKnown(mark.Present)
	case x.outcome.status >= http.StatusMultipleChoices, x.outcome.isRejectedByProvider(), isPartial && !x.marks.HasText():
		x.marks = nil
	case isPartial:
		x.marks.MarkPartial()
	}
}

package gateway

import (
	"andon/correction"
	"andon/internal/gateway/monitor"
	"andon/internal/wire"
	"andon/order"
)

// readsAnswer reports whether the answer has to be passed to tapAnswer or tapEvent. For most calls it does not.
func (ss *signalStage) readsAnswer() bool {
	return ss.x.sessions.awaitsID || ss.sample != nil || ss.x.restoration.checked
}

func (g *Gateway) pseudonymize(user string) string { return g.pseudo.Of(correction.FoldUser(user)) }

// tapPrompt passes on a call that is about to be sent to its provider, and lets monitors draw it. They get
// the requests that filters on prompts check, which include embeddings and reranking.
func (ss *signalStage) tapPrompt(c *call) {
	x := ss.x
	if len(x.verdict.Returned) > 0 || x.restoration.staged.Load() != nil {
		x.restoration.send(c)
	}
	if ss.drawn || len(x.catalog.Monitors) == 0 || !c.req.Brings || x.rt.Upgrade || x.env.Form || x.rt.Body == wire.BodyAny {
		return
	}
	ss.drawn = true
	q := &c.req
	r := monitor.Request{ID: x.id, Model: q.Model, Org: q.Org, Key: q.Key, User: first(q.Users), Session: first(q.Sessions), Wire: x.wr, Route: x.rt}
	for _, m := range x.catalog.Monitors {
		m.OfferPrompt(&r, x.body)
	}
	drawn := monitor.Draw(x.catalog.Monitors, q.Model)
	if drawn == nil {
		return
	}
	about := order.GatewaySignal{Model: q.Model, Org: q.Org, Key: q.Key, User: x.g.pseudonymize(r.User), Session: first(q.Sessions), Request: x.id}
	s := monitor.NewSample(drawn, about, x.wr, x.rt)
	s.Prompt(x.body)
	if q.Generates && s.Answers() {
		ss.sample = s
	}
}

// tapAnswer passes on a whole answer.
func (ss *signalStage) tapAnswer(c *call, body []byte) {
	x := ss.x
	if x.sessions.awaitsID {
		x.sessions.noteResponse(c, body)
	}
	if ss.sample != nil {
		ss.sample.Answer(body)
	}
	if x.restoration.checked {
		x.restoration.staged.Load().Answer(body)
	}
}

// tapEvent passes on an event of a stream.
func (ss *signalStage) tapEvent(c *call, framer *wire.Framer, event []byte) {
	x := ss.x
	data, ok := framer.Data(event, x.scratch[:0])
	if ok && x.sessions.awaitsID {
		x.sessions.noteResponse(c, data)
	}
	if ok && ss.sample != nil {
		ss.sample.Event(data)
	}
	if x.restoration.checked {
		x.restoration.staged.Load().Event(event, data, ok)
	}
}

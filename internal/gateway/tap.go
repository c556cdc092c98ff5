package gateway

import (
	"cmp"
	"sync/atomic"

	"andon/correction"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/stage"
	"andon/internal/wire"
	"andon/order"
)

// tap says who reads a call beside its caller. For most calls it is empty.
type tap struct {
	id      bool            // the id of its response has yet to be linked to its session
	drawn   bool            // monitors have had their draw
	answers *monitor.Sample // nil: no monitor scores its answer

	staged  atomic.Pointer[stage.Call] // nil: no restoration has given the call back
	checked bool                       // a detector of its stage checks its answer
	batch   []correction.Return        // what was given back of the requests of its batch
}

// reads reports whether the answer has to be passed to tapAnswer or tapEvent.
func (t *tap) reads() bool { return t.id || t.answers != nil || t.checked }

// newMonitors creates the monitors of the detectors that have one.
func (g observer) newMonitors(k *catalog, list []settings.Detector) (all []*monitor.Monitor) {
	for _, d := range list {
		if m := d.Monitor; m.Share.Value() > 0 {
			all = append(all, g.monitors.Monitor(monitor.Config{Name: d.Name, Share: m.Share.Value(), Direction: cmp.Or(m.Direction, "both"),
				Threshold: cmp.Or(m.Threshold.Value(), 0.5), Models: m.Models, Scorer: k.detectors[d.Name]}))
		}
	}
	return all
}

// tapPrompt passes on a call that is about to be sent to its provider, and lets monitors draw it.
func (x signalStage) tapPrompt(c *call) {
	if len(x.verdict.Returned) > 0 || x.tap.staged.Load() != nil {
		x.returned().send(c)
	}
	if x.tap.drawn || len(x.catalog.monitors) == 0 || !c.req.Generates || x.rt.Upgrade || x.env.Form || x.rt.Body == wire.BodyAny {
		return
	}
	x.tap.drawn = true
	q := &c.req
	drawn := monitor.Draw(x.catalog.monitors, q.Model)
	if drawn == nil {
		return
	}
	about := order.GatewaySignal{Model: q.Model, Org: q.Org, Key: q.Key, User: x.g.pseudo.Of(correction.FoldUser(first(q.Users))), Session: first(q.Sessions), Request: x.id}
	s := monitor.NewSample(drawn, about, x.wr, x.rt)
	if s.Prompt(x.body); s.Answers() {
		x.tap.answers = s
	}
}

// tapAnswer passes on a whole answer.
func (x signalStage) tapAnswer(c *call, body []byte) {
	if x.tap.id {
		x.agents().noteResponse(c, body)
	}
	if x.tap.answers != nil {
		x.tap.answers.Answer(body)
	}
	if x.tap.checked {
		x.tap.staged.Load().Answer(body)
	}
}

// tapEvent passes on an event of a stream.
func (x signalStage) tapEvent(c *call, framer *wire.Framer, event []byte) {
	data, ok := framer.Data(event, x.scratch[:0])
	if ok && x.tap.id {
		x.agents().noteResponse(c, data)
	}
	if ok && x.tap.answers != nil {
		x.tap.answers.Event(data)
	}
	if x.tap.checked {
		x.tap.staged.Load().Event(event, data, ok)
	}
}

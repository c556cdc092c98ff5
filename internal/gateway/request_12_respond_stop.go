package gateway

import (
	"cmp"
	"slices"
	"sync"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/ruleset"
)

// A provider can answer one name with another model, for example after it has moved an alias. So stops also apply to
// the model that a response names. The call remembers that model before it looks at the policy, so a new stop is either
// seen here or finds the model in its sweep.

// mayNameModel reports whether the response comes from a model now, as opposed to a stored one or an account's data.
func (x *exchange) mayNameModel(c *call) bool {
	return x.runsModel() && !x.rt.Answers && !c.model.IsAccount
}

// mustReadModel reports whether a stop needs the model of a response that is no stream, even if that comes at its end.
func (a *plainAnswer) mustReadModel() bool {
	x := a.x
	if !x.g.current.Load().StopsResponses || !answered(a.resp) {
		return false
	}
	return x.rt.NamesModel(a.resp.Header.Get("Content-Type"))
}

// readNames notes the names in a response that is no stream. Only a stop needs those that follow the first model.
func (a *plainAnswer) readNames() {
	if needsAll := a.mustReadModel(); needsAll || answered(a.resp) && a.x.generates() {
		a.x.readNames(a.c, a.body, needsAll)
	}
}

// checkModel returns why a stop withholds a response that is no stream, and the model that may serve instead.
func (a *plainAnswer) checkModel() (why *reason, fallback string) {
	x := a.x
	why, fallback = x.decideResponse(a.c)
	if why != nil && a.whole {
		a.count() // The provider charges for it.
	}
	return why, fallback
}

// checkModel returns why a stop withholds a stream. It decides that after each event that has named another model.
func (r *relay) checkModel() *reason {
	if r.x.names.isUndecided && r.withheld == nil {
		r.x.names.isUndecided = false
		r.withheld, r.fallback = r.x.decideResponse(r.c)
	}
	return r.withheld
}

// decideResponse returns why a stop withholds the response of the model that has answered, and the model that may
// serve instead.
func (x *exchange) decideResponse(c *call) (why *reason, fallback string) {
	rl := x.g.current.Load()
	if !rl.StopsResponses || c.responder.Load() == nil {
		return nil, ""
	}
	now, _ := x.g.clock.Span()
	trial := responseTrials.Get().(*effect.Trial)
	defer freeResponseTrial(trial)
	// A stop that came after the request was admitted treats it as running, so that a drain lets it finish.
	isRunning := rl != x.under && len(c.decideResponder(x.under, now, false, trial).refused) == 0
	stops := c.decideResponder(rl, now, isRunning, trial)
	isNew := func(id string) bool { return !slices.Contains(x.outcome.shadows, id) }
	if slices.ContainsFunc(stops.shadows, isNew) {
		x.limits.recordShadows(c, stops.shadows)
	}
	if len(stops.refused) == 0 {
		return nil, ""
	}
	x.restoration.checked = false // The response is not of what a stage has given back, so no judge may count it.
	return &reason{ruleset: rl, refused: stops.refused, varies: true}, c.findResponseFallback(stops.refused)
}

// responseTrials are reused, because every response to an alias needs one while any stop is active.
var responseTrials = sync.Pool{New: func() any { return new(effect.Trial) }}

func freeResponseTrial(t *effect.Trial) {
	t.Request = correction.Request{} // Its strings can refer to the request's body.
	responseTrials.Put(t)
}

// responseStops are the stops that apply to the model that has answered a call.
type responseStops struct {
	refused []*correction.Rule
	shadows []string // the IDs of those that would refuse it, but are in shadow mode
}

// decideResponder returns the stops that would refuse the caller's request for the model that has answered. It
// overwrites the trial.
func (c *call) decideResponder(rl *ruleset.Ruleset, now correction.Span, isRunning bool, t *effect.Trial) (stops responseStops) {
	responder := c.responder.Load()
	if responder == nil || rl == nil || !rl.StopsResponses {
		return stops
	}
	var room [catalog.MaxResponseModels]effect.Model
	models := responder.AppendModels(room[:0], c.model)
	for _, later := range c.listLaterResponders() {
		models = later.AppendModels(models, c.model)
	}
	for _, m := range models {
		t.Request = *c.asSent()
		t.Request.Live = isRunning
		m.Describe(&t.Request)
		rl.Policy.Decide(&t.Request, now, &t.Verdict)
		for _, rule := range t.Verdict.Refused {
			isLeftOut := effect.ExceptsEntry(rule.Correction, c.model.Name)
			if effect.ActsOnResponses(rule.Correction) && !isLeftOut && !slices.Contains(stops.refused, rule) {
				stops.refused = append(stops.refused, rule)
			}
		}
		for _, rule := range t.Verdict.Shadow {
			if effect.ActsOnResponses(rule.Correction) && !slices.Contains(stops.shadows, rule.Correction.ID) {
				stops.shadows = append(stops.shadows, rule.Correction.ID)
			}
		}
	}
	return stops
}

// findResponseFallback returns the model that may serve a call whose response these stops withhold, or "". The
// requested model's own fallback comes first, because it was chosen for these callers.
func (c *call) findResponseFallback(stops []*correction.Rule) string {
	return cmp.Or(c.model.FallbackFor(stops...), c.responder.Load().FallbackFor(stops...))
}

// responseEnd identifies the running calls that end for the same reason because of their response's model.
type responseEnd struct {
	stop        *correction.Rule
	hasFallback bool
}

// forbidsResponder returns why a running call has to end because of the model that its response has named, or nil.
func (s *sweeper) forbidsResponder(c *call) *reason {
	refused := c.decideResponder(s.rl, s.now, true, &s.trial).refused
	if len(refused) == 0 {
		return nil
	}
	end := responseEnd{stop: refused[0], hasFallback: c.findResponseFallback(refused) != ""}
	if len(refused) == 1 && s.responseEnds[end] != nil {
		return s.responseEnds[end]
	}
	// Only a swept reason invites a retry. Without a fallback, the retry would be billed and withheld too.
	why := &reason{ruleset: s.rl, refused: refused, swept: end.hasFallback, varies: true}
	if len(refused) == 1 {
		if s.responseEnds == nil {
			s.responseEnds = map[responseEnd]*reason{}
		}
		s.responseEnds[end] = why
	}
	return why
}

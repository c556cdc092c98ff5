//go:build slow

package outside

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// Each history has a large model with two versions, and a small one as its fallback.
const (
	currentVersion  = "-2026-11-01"
	previousVersion = "-2026-10-01"
)

// A history has a warm-up, whose requests previews can count, and then a phase before and after each fleet event.
const phaseCount = 4

// A history is a plan of commands, requests and events. It has no names yet, so it can be played again with other
// models and callers, and it stays playable if steps or requests are left out.
type history struct {
	largeAPI, smallAPI *api
	failsOver          bool // The large model has on_failing and on_withdrawn.
	priced             bool
	pricedByFile       bool // Its prices are only in the prices file.
	probesAgain        bool // It probes its corrections again after a fleet event. Probes cost more than requests.
	converses          bool // Its callers continue conversations.
	isPlain            bool // It tests one action without any event.
	steps              []step
}

type step struct {
	phase    int
	requests []request
	play     func(p *player, requests []request) error
}

// A historyEvent happens to the provider or to a correction of one history.
type historyEvent struct {
	name   string
	weight int
	fits   func(c *correctionPlan) bool // nil if it fits every correction
	// play reports whether the event has happened. requests is plain traffic in the correction's scope.
	play func(p *player, c *correction, requests []request) (bool, error)
}

func isHold(c *correctionPlan) bool { return c.action.holds }

// isRestorable needs a model in the scope, because only one restoration of all models can run at a time.
func isRestorable(c *correctionPlan) bool { return c.shape.model && !c.action.emergency }

// Histories with a failover end with one of these, because few random events meet the conditions of property 4.
var (
	hiddenOutageEvent = &historyEvent{name: "the provider fails inside a 200, before any content", weight: 1, play: playDrill(errorBeforeContent)}
	oneCallerEvent    = &historyEvent{name: "one organization's requests fail", weight: 1, play: (*player).failForOneCaller}
)

var historyEvents = []*historyEvent{
	{name: "the provider fails for one model", weight: 3, play: (*player).failLargeModel},
	hiddenOutageEvent,
	{name: "the provider fails inside a 200, after some content", weight: 1, play: playDrill(errorAfterContent)},
	{name: "the provider fails with 408 or 424", weight: 1, play: playDrill(modelTimeout)},
	{name: "the provider withdraws a model with 400", weight: 1, play: playDrill(withdrawalAs400)},
	{name: "the provider withdraws a model with 404", weight: 1, play: playDrill(withdrawalAs404)},
	oneCallerEvent,
	{name: "the provider fails for all models", weight: 1, play: (*player).failAllModels},
	{name: "the provider withdraws a model", weight: 3, play: (*player).withdrawModel},
	{name: "the provider recovers", weight: 2, play: (*player).recoverProvider},
	{name: "a correction is lifted", weight: 2, play: (*player).lift},
	{name: "a correction expires", weight: 10, fits: func(c *correctionPlan) bool { return c.expires }, play: (*player).awaitExpiry},
	{name: "a correction is restored in one stage", weight: 1, fits: isRestorable, play: (*player).restoreInOneStage},
	{name: "a correction is restored in two stages", weight: 1, fits: isRestorable, play: (*player).restoreInTwoStages},
	{name: "a correction is restored while the provider fails", weight: 2, fits: isRestorable, play: (*player).restoreDuringOutage},
	{name: "a correction is restored while the provider fails inside a 200", weight: 1, fits: isRestorable, play: (*player).restoreDuringHiddenOutage},
	{name: "held calls are allowed", weight: 15, fits: isHold, play: (*player).allowHeld},
	{name: "held calls are rejected", weight: 15, fits: isHold, play: (*player).rejectHeld},
	{name: "a filter is lifted while calls are held", weight: 15, fits: isHold, play: (*player).liftWhileHeld},
	{name: "a lift releases held calls", weight: 15, fits: isHold, play: (*player).liftAndRelease},
}

// generator draws one history.
type generator struct {
	*rand.Rand
	setup
	history
	phase   int
	applied []*correctionPlan
}

func pick[T any](r *rand.Rand, values []T) T { return values[r.IntN(len(values))] }

func (g *generator) happens(percent int) bool { return g.IntN(100) < percent }

func (g *generator) add(requests []request, play func(p *player, requests []request) error) {
	g.steps = append(g.steps, step{phase: g.phase, requests: requests, play: play})
}

func generateHistory(r *rand.Rand, s setup) history {
	g := &generator{Rand: r, setup: s}
	g.largeAPI = g.pickAPI()
	g.smallAPI = g.largeAPI
	if s.deployment.hasProxy() && g.happens(10) {
		g.smallAPI = g.pickAPI()
	}
	g.failsOver = s.deployment.hasProxy() && g.happens(75) && g.smallAPI.wire == g.largeAPI.wire
	g.priced = g.happens(90)
	g.pricedByFile = g.priced && g.happens(60) && !*plainPrices
	g.probesAgain = g.happens(35)

	plans := []*correctionPlan{g.planCorrection()}
	phases := []int{pick(r, []int{1, 1, 1, 1, 2, 2, 3})}
	if g.happens(50) {
		plans = append(plans, g.planCorrection())
		phases = append(phases, phases[0]+g.IntN(phaseCount-phases[0]))
	}
	if plans[0].action.changesPrompt {
		g.preferClaude()
	}
	if plans[0].action.disablesTools {
		g.preferScripts()
	}
	warmUp := g.planWarmUp(plans[0])
	g.add(warmUp, (*player).warmUp)
	for g.phase = 1; g.phase < phaseCount; g.phase++ {
		for i, plan := range plans {
			if phases[i] == g.phase {
				g.addCorrection(plan)
			}
		}
		if len(g.applied) > 0 {
			g.addEventsAndTraffic()
		}
	}
	if g.failsOver {
		g.phase = phaseCount - 1
		g.addChosenEvent(plans[0], pick(r, []*historyEvent{hiddenOutageEvent, oneCallerEvent, oneCallerEvent}))
	}
	g.converses = g.happens(75)
	return g.history
}

func (g *generator) pickAPI() *api {
	speaks := pick(g.Rand, g.deployment.endpoints).speaks
	return pick(g.Rand, slices.DeleteFunc(slices.Clone(apis), func(a *api) bool { return !speaks(a) }))
}

// preferClaude often changes both models to an API whose signatures cover the prompt, because few random histories
// would have stale reasoning.
func (g *generator) preferClaude() {
	candidates := slices.DeleteFunc(slices.Clone(apis), func(a *api) bool {
		isSpoken := slices.ContainsFunc(g.deployment.endpoints, func(e *endpoint) bool { return e.speaks(a) })
		return !isSpoken || a.dialect == nil || a.dialect.signedMembers == nil
	})
	if len(candidates) > 0 && g.happens(50) {
		g.largeAPI = pick(g.Rand, candidates)
		g.smallAPI = g.largeAPI
	}
}

// listActions returns those that the program under test supports and the flag -actions selects.
func listActions() []*action {
	return slices.DeleteFunc(slices.Clone(actions), func(a *action) bool {
		return a.isRecent && *plainPrices || !strings.Contains(a.name, *onlyActions)
	})
}

func (a *action) actsOnCalls() bool { return a.disablesTools || a.holds || a.reviews }

func (g *generator) planCorrection() *correctionPlan {
	candidates := listActions()
	aboutCalls := slices.DeleteFunc(listActions(), func(a *action) bool { return !a.actsOnCalls() })
	if g.deployment.hasHooks() && len(aboutCalls) > 0 && g.happens(30) { // Hooks are mainly for tools.
		candidates = aboutCalls
	}
	a := pick(g.Rand, candidates)
	shapes := slices.DeleteFunc(slices.Clone(scopeShapes), func(s *scopeShape) bool { return !a.accepts(s) })
	expires := g.happens(10) || a.holds && g.happens(20)
	plan := &correctionPlan{action: a, shape: pick(g.Rand, shapes), expires: expires && !a.emergency}
	// A scope that is not confined to this history's callers would match the unknown models of all others.
	isConfined := plan.shape.model && plan.shape.dimension != "" && !a.invertScope && !a.emergency
	plan.includesUnknown = isConfined && slices.ContainsFunc(g.deployment.endpoints, (*endpoint).hasOnlyHooks) && g.happens(50)
	return plan
}

// planRequest returns a request that is usually in a correction's scope and puts its promise to the test.
func (g *generator) planRequest(c *correctionPlan, gatewayIndex int) request {
	r := request{gatewayIndex: gatewayIndex, small: c.shape.small, stream: g.happens(40)}
	if g.happens(25) {
		r.callerIndex = g.IntN(3)
	} else if c.action.invertScope {
		r.callerIndex = 2
	}
	if g.happens(15) {
		r.small = !r.small
	}
	if g.happens(80) {
		r.content = c.action.tempts
	}
	if g.happens(15) {
		r.content = pick(g.Rand, actions).tempts
	}
	r.dangerousCall = false // Such a request may wait, so it is a step of its own.
	r.emailCall = r.emailCall || r.offersTools && g.happens(30)
	g.pickEndpoint(&r)
	g.planScript(&r)
	if r.offersTools && r.endpoint.hook != nil && g.happens(60) {
		r.emailCall = true
	}
	if c.action.billsOptions && !r.endpoint.noHeaders && !*plainPrices && g.happens(80) {
		r.option = g.pickOption(g.findAPI(&r))
	}
	return r
}

func (g *generator) findAPI(r *request) *api {
	if r.small {
		return g.smallAPI
	}
	return g.largeAPI
}

func (g *generator) pickEndpoint(r *request) {
	format := g.findAPI(r)
	r.endpoint = pick(g.Rand, slices.DeleteFunc(slices.Clone(g.deployment.endpoints), func(e *endpoint) bool { return !e.speaks(format) }))
}

// planWarmUp sends each gateway the first correction's kind of traffic.
func (g *generator) planWarmUp(c *correctionPlan) (requests []request) {
	for i := range 4 {
		r := g.planRequest(c, i)
		r.slow = false
		r.emailCall = false // A preview cannot know what the model will answer.
		requests = append(requests, r)
	}
	return requests
}

// planBurst returns requests to one gateway.
func (g *generator) planBurst() (requests []request) {
	c := pick(g.Rand, g.applied)
	gatewayIndex := g.IntN(6)
	count := 3
	if c.action.counts {
		count = 5
	}
	for range count {
		requests = append(requests, g.planRequest(c, gatewayIndex))
	}
	return requests
}

func (g *generator) addCorrection(c *correctionPlan) {
	pauses := c.action.isBrokenMidway != nil && g.happens(50)
	if pauses {
		r := g.planRequest(c, g.IntN(6))
		r.stream = true
		r.slow = false
		r.offersTools = r.offersTools || r.endpoint.hasOnlyHooks() // Only its tool call can still be refused.
		r.emailCall = r.offersTools
		g.add([]request{r}, (*player).startPaused)
	}
	g.add(nil, func(p *player, _ []request) error { return p.previewAndApply(c) })
	g.applied = append(g.applied, c)
	if pauses {
		g.add(nil, (*player).finishPaused)
	}
}

func (g *generator) addEventsAndTraffic() {
	for _, c := range g.applied {
		if c.action.holds {
			r := g.planRequest(c, g.IntN(6))
			r.content = content{offersTools: true, dangerousCall: true, inSession: c.action.tempts.inSession}
			r.runsScript = false
			r.computesName = false
			if c.action.usesRules {
				harmless := r
				harmless.content = content{offersTools: true, lookAlikeCall: true}
				g.add([]request{harmless}, (*player).sendBurst)
			}
			g.add([]request{r}, (*player).sendDangerous)
			if r.inSession { // The session goes on at once, before an event can end its pause.
				r.content = content{inSession: true}
				g.add([]request{r}, (*player).sendBurst)
			}
			if g.happens(60) {
				g.addEvent(c)
			}
		}
	}
	if g.happens(50) {
		g.add(g.planBurst(), (*player).sendBurst)
	}
	for range pick(g.Rand, []int{0, 1, 1, 2}) {
		g.addEvent(pick(g.Rand, g.applied))
	}
	g.add(g.planBurst(), (*player).sendBurst)
}

func (g *generator) addEvent(c *correctionPlan) {
	var candidates []*historyEvent
	for _, e := range historyEvents {
		if e.fits == nil || e.fits(c) {
			candidates = append(candidates, slices.Repeat([]*historyEvent{e}, e.weight)...)
		}
	}
	g.addChosenEvent(c, pick(g.Rand, candidates))
}

func (g *generator) addChosenEvent(c *correctionPlan, e *historyEvent) {
	plain := request{gatewayIndex: g.IntN(6)}
	if c.action.invertScope {
		plain.callerIndex = 2
	}
	g.pickEndpoint(&plain)
	g.add(nil, func(p *player, _ []request) error {
		applied := p.findCorrection(c)
		if applied == nil {
			return nil
		}
		happened, err := e.play(p, applied, slices.Repeat([]request{plain}, 4))
		if happened {
			p.counts.add("events of a history/"+e.name, 1)
		}
		return err
	})
}

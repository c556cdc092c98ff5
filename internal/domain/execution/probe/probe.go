// Package probe plans the test requests that show whether a correction works at a gateway, and judges their
// responses. It does no I/O and reads no clock.
//
// Each correction is tested with a caller in its scope, and with neighbors. A neighbor is a similar caller or request
// that the correction must not affect.
//
// Probes go to each API of a gateway, and to each of its hook routes at which the correction must act (hooks.go).
//
// Guarantees:
//   - The expected result follows from the correction's kind and parameters (kinds.go), and from a separate reading
//     of its scope (scope.go). Neither comes from Policy.Decide, which gateways use, because a wrong decision would
//     then confirm itself. Decide is used only to find callers that no other correction masks, and to evaluate
//     expressions, shares and names of versions.
//   - A response counts against a correction only if it shows that a caller in scope was served, or that this
//     correction acted on a neighbor. Any other failure gives the verdict unknown.
//   - Texts for operators never name a caller, only the dimension in which a neighbor differs.
package probe

import (
	"cmp"
	"crypto/rand"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/execution/ready"
	"andon/order"
)

// Gateway holds the facts from a gateway's heartbeat that its probes depend on. Gateways with equal values get the
// same probes.
type Gateway struct {
	Knows     order.Knows
	Endpoints []order.Endpoint // Endpoints is empty if the gateway has only a full proxy.
	Models    []order.ModelNames
	Unpriced  []string
	Detectors []string // Detectors has its classifiers, which replace built-in detectors of the same name.
}

// World holds what probes depend on besides the correction and the gateway.
type World struct {
	Origins  correction.Origins // of the gateways' models
	Now      time.Time
	InForce  *correction.Policy // InForce has the active corrections, compiled with Lists. It may be nil or incomplete.
	Lists    map[string]string  // Lists has the dimension of each named list.
	Models   effect.Catalog     // Models may be nil.
	Examples map[string]string  // Examples has a matching text for each classifier.
}

// Lists returns empty named lists with these dimensions. They need no entries, because a probe itself states which
// lists its caller is on.
func Lists(dimensions map[string]string) correction.Lists {
	lists := correction.Lists{}
	for name, dimension := range dimensions {
		lists[name] = emptyList(dimension)
	}
	return lists
}

// Plan holds the probes of one correction at one gateway.
type Plan struct {
	Checks    []Check
	Why       string // Why explains why there are no checks, or none except those of hooks.
	Elsewhere bool   // Elsewhere means that the gateway serves nothing in the correction's scope.
}

// Check is one or two requests, and the expected result of the last one. An earlier request must be served.
type Check struct {
	Wire  string
	Says  string // Says describes what is special about the request, such as "another org". It may be "".
	Calls []call.Call
	Want  Want
}

// Fresh returns the check's requests with a new run ID, so that they share no bucket with earlier requests.
func (k *Check) Fresh() []call.Call {
	calls := slices.Clone(k.Calls)
	run := rand.Text()
	for i := range calls {
		if calls[i].Run != "" {
			calls[i].Run = run
		}
	}
	return calls
}

// For plans the probes of an active correction at a gateway.
func For(c *correction.Correction, g *Gateway, w *World) Plan {
	c = w.Models.WidenStop(c)
	if c.Params.Ready != nil {
		expanded := *c
		expanded.Params.Filter = ready.Expand(&c.Params)
		c = &expanded
	}
	hooks := planHooks(c, g, w)
	setup := effect.Gateway{Endpoints: g.Endpoints}
	if !setup.HasProxy() {
		return hooks
	}
	plan := planAPIs(c, g, w)
	if plan.Elsewhere {
		return hooks
	}
	plan.Checks = append(plan.Checks, hooks.Checks...)
	return plan
}

const notApplicable = "the gateway serves no requests that the correction applies to"

// planAPIs plans the requests to the APIs on which the gateway serves a model in the scope.
func planAPIs(c *correction.Correction, g *Gateway, w *World) Plan {
	p, err := newPlanner(c, g, w)
	if err != nil {
		return Plan{Why: "the correction cannot be compiled: " + err.Error()}
	}
	if len(g.Models) > 0 && g.Models[0].Wire == "" {
		return Plan{Why: "the gateway does not report which APIs it serves"}
	}
	if len(p.targets) == 0 || !p.reachesSurface() {
		return Plan{Why: notApplicable, Elsewhere: true}
	}
	trials, why := p.planTrials()
	var plan Plan
	for _, wire := range p.listWires() {
		plan.Checks = append(plan.Checks, p.buildWireChecks(wire, trials)...)
	}
	if len(plan.Checks) == 0 {
		plan.Why = cmp.Or(why, "Andon cannot build a matching test request, because "+p.explainObstacle())
	}
	return plan
}

// buildWireChecks returns the checks of all trials on one API or hook route.
func (p *planner) buildWireChecks(wire string, trials []trial) (all []Check) {
	var restored []Check
	for i := range trials {
		t := &trials[i]
		// Another correction can mask the neighbors in one event of a hook, if only the other event names the model.
		lacksNeighbors := p.hook != "" && !slices.ContainsFunc(all, func(k Check) bool { return k.Want.Neighbour })
		all = append(all, p.markHook(t, p.buildChecks(wire, t, len(all) == 0 || lacksNeighbors))...)
		if restored == nil {
			restored = p.markHook(t, p.buildRestoredChecks(wire, t))
		}
	}
	return append(all, restored...)
}

// markHook notes in the checks of a trial who would read their answers, if the planner is for a hook.
func (p *planner) markHook(t *trial, checks []Check) []Check {
	for i := range checks {
		checks[i].Want.Hook = p.hook
		checks[i].Want.IsToolCall = t.want.IsToolCall
	}
	return checks
}

// Rows combines the outcomes of the plan's checks. If only hooks could be probed, a row without a wire says why,
// because their results prove nothing about the gateway's other endpoints.
func (p *Plan) Rows(outcomes []Outcome) []Row {
	rows := Rows(p.Checks, outcomes)
	if p.Why != "" {
		rows = append(rows, Row{State: verdict.Unknown, Why: p.Why, IsInconclusive: true})
	}
	return rows
}

// Package probe says which calls show whether a correction works at a gateway, and what their answers
// prove. It does no I/O and reads no clock.
//
// Guarantees:
//   - What must come back follows from the correction's kind and parameters (kinds.go), and who is in its
//     scope from a reading of its own (scope.go). Neither comes from Policy.Decide, which gateways use: a wrong
//     decision would prove itself right. Decide only finds callers whom no other correction hides, and
//     evaluates expressions, shares and names of versions.
//   - An answer counts against a correction only if it shows that a caller in scope was served, or that this
//     correction acted on a neighbour. Any other failure is unknown.
//   - Texts for people name no caller, only the dimension in which a neighbour differs.
package probe

import (
	"crypto/rand"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/probe/call"
	"andon/order"
)

// Gateway is what a gateway's probes depend on, from its heartbeat. Gateways for which it is equal get the
// same probes.
type Gateway struct {
	Knows    order.Knows
	Models   []order.ModelNames
	Unpriced []string
	NoStages bool // it gets corrections without their clauses
}

// World is what probes depend on besides the correction and the gateway.
type World struct {
	Now      time.Time
	InForce  *correction.Policy // may be nil or incomplete; compile it with Lists
	Lists    map[string]string  // the dimension of each named list
	Models   effect.Catalog     // may be nil
	Examples map[string]string  // by classifier: a text that it finds
}

// Lists returns named lists of these dimensions without entries. The caller of a probe is listed by its
// statement.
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
	Why       string // why there are none
	Elsewhere bool   // there are none because the gateway serves nothing in the correction's scope
}

// Check is one or two calls, and what must come back for the last of them. A call before it must be served.
type Check struct {
	Wire  string
	Says  string // what is special about the call, such as "another org"; may be ""
	Calls []call.Call
	Want  Want
}

// Fresh returns the check's calls as a new run, so that they share no bucket with calls that were sent before.
func (k *Check) Fresh() []call.Call {
	calls, run := slices.Clone(k.Calls), rand.Text()
	for i := range calls {
		if calls[i].Run != "" {
			calls[i].Run = run
		}
	}
	return calls
}

// For plans the probes of a correction in force at a gateway.
func For(c *correction.Correction, g *Gateway, w *World) Plan {
	if c = w.Models.WidenStop(c); g.NoStages {
		c = c.Keeping(func(*correction.Clause) bool { return false })
	}
	p, err := newPlanner(c, g, w)
	if err != nil {
		return Plan{Why: "the correction cannot be compiled: " + err.Error()}
	}
	if len(g.Models) > 0 && g.Models[0].Wire == "" {
		return Plan{Why: "the gateway does not report which APIs it serves"}
	}
	if len(p.targets) == 0 || !p.reachesSurface() {
		return Plan{Why: "the gateway serves no requests that the correction applies to", Elsewhere: true}
	}
	trials, why := p.trials()
	var plan Plan
	for _, wire := range p.wires() {
		first, returned := true, []Check(nil)
		for i := range trials {
			checks := p.checks(wire, &trials[i], first)
			plan.Checks, first = append(plan.Checks, checks...), first && len(checks) == 0
			if returned == nil {
				returned = p.returnedChecks(wire, &trials[i])
			}
		}
		plan.Checks = append(plan.Checks, returned...)
	}
	if len(plan.Checks) == 0 {
		if plan.Why = why; why == "" {
			plan.Why = "Andon cannot build a matching test request, because " + p.obstacle()
		}
	}
	return plan
}

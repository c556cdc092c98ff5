package probe

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/wire/hook"
	"andon/order"
)

// ListHooks returns the routes that an endpoint serves, or nil if it is no endpoint for hooks.
func ListHooks(e order.Endpoint) []hook.Name {
	switch e.Type {
	case order.EndpointAgentHooks:
		return hook.Agents
	case order.EndpointAnthropicHooks:
		return []hook.Name{hook.Anthropic}
	}
	return nil
}

// planHooks plans the checks for each hook route at which the correction must act.
func planHooks(c *correction.Correction, g *Gateway, w *World) Plan {
	plan := Plan{Why: notApplicable, Elsewhere: true}
	for _, e := range g.Endpoints {
		if !e.IsHook() || effect.ChannelAt(e).Skips(c) {
			continue
		}
		for _, name := range ListHooks(e) {
			one := planHook(name, e, c, g, w)
			plan.Checks = append(plan.Checks, one.Checks...)
			if !one.Elsewhere && one.Why != "" {
				plan.Why = one.Why
				plan.Elsewhere = false
			}
		}
	}
	if len(plan.Checks) > 0 { // A route without checks cannot see what the scope asks for, such as a model.
		return Plan{Checks: plan.Checks}
	}
	return plan
}

func planHook(name hook.Name, e order.Endpoint, c *correction.Correction, g *Gateway, w *World) Plan {
	p, err := newPlanner(c, addUnconfiguredModels(g, c), w)
	if err != nil {
		return Plan{Why: "the correction cannot be compiled: " + err.Error()}
	}
	p.hook = name
	p.endpoint = e
	if e.Precheck {
		p.removeRerouted()
	}
	if len(p.targets) == 0 || !p.reachesHook() {
		return Plan{Why: notApplicable, Elsewhere: true}
	}
	if asksAboutRequests(c) {
		return Plan{Why: "Andon cannot build a matching check for a hook, because the correction's expression asks about a request to a model"}
	}
	p.standIn = &p.targets[0]
	trials, why := p.planHookTrials()
	checks := p.buildWireChecks(HookWire(name), trials)
	if len(checks) == 0 {
		return Plan{Why: cmp.Or(why, "Andon cannot build a matching check for a hook, because "+p.explainHookObstacle())}
	}
	return Plan{Checks: checks}
}

// removeRerouted removes the models whose requests the correction may send to a fallback. A precheck lets those pass,
// because the proxy reroutes them.
func (p *planner) removeRerouted() {
	c := p.correction
	if c.Action() == correction.ActionDisable {
		return
	}
	before := len(p.targets)
	p.targets = slices.DeleteFunc(p.targets, func(t target) bool {
		model := p.world.Models.Model(t.entry.Name)
		model.Fallback = cmp.Or(t.entry.Fallback, model.Fallback) // Gateways can differ.
		return model.FallbackFor(&correction.Rule{Correction: c}) != ""
	})
	p.needsModel = len(p.targets) < before
}

// addUnconfiguredModels returns the gateway with some of the models that agents can name although it does not list
// them: those of the scope, and one that no scope names.
func addUnconfiguredModels(g *Gateway, c *correction.Correction) *Gateway {
	if slices.ContainsFunc(g.Models, func(m order.ModelNames) bool { return m.Others }) {
		return g // Every unknown name means that model.
	}
	extended := *g
	extended.Models = slices.Clone(g.Models)
	for _, name := range c.Scope.Models[:min(len(c.Scope.Models), maxValues)] {
		_, isKnown := correction.FindModel(name, func(listed string) (bool, bool) {
			return slices.ContainsFunc(g.Models, func(m order.ModelNames) bool { return hasName(&m, listed) }), false
		})
		if !isKnown {
			extended.Models = append(extended.Models, order.ModelNames{Name: name})
		}
	}
	extended.Models = append(extended.Models, order.ModelNames{Name: placeholder})
	return &extended
}

func hasName(m *order.ModelNames, name string) bool {
	return m.Name == name || m.SameAs == name || m.Versions[name] != "" || slices.Contains(m.Aliases, name)
}

// reachesHook reports whether any caller at the planner's route can be in the scope.
func (p *planner) reachesHook() bool {
	s := &p.correction.Scope
	if p.hook != hook.Anthropic {
		return p.reachesSurface()
	}
	if len(s.Surfaces) > 0 && !slices.Contains(s.Surfaces, p.gateway.Knows.Surface) {
		return false
	}
	return len(s.Orgs) == 0 || slices.Contains(s.Orgs, p.endpoint.Org) || p.correction.Action() == correction.ActionAllowOnly
}

// asksAboutRequests reports whether one of a correction's expressions depends on more than the caller and the model.
// A check has no parameters, so its result there says nothing about the correction.
func asksAboutRequests(c *correction.Correction) bool {
	expressions := []string{c.Scope.When}
	for _, except := range c.Except.Alternatives() {
		expressions = append(expressions, except.When)
	}
	for _, stage := range c.Returned {
		expressions = append(expressions, stage.Scope.When)
	}
	code := textLiteral.ReplaceAllString(strings.Join(expressions, " "), `""`)
	return slices.ContainsFunc(identifier.FindAllString(code, -1), func(name string) bool {
		return numberSetters[name] != nil || boolSetters[name] != nil || name == "features"
	})
}

func (p *planner) explainHookObstacle() string {
	if !p.namesModel(true) && p.correction.Scope.MissesUnknownModel() {
		return "the agent does not say which model it uses"
	}
	return p.explainObstacle()
}

// namesModel reports whether the real sender of the planner's route names the model in a check.
func (p *planner) namesModel(isToolCall bool) bool {
	return p.hook != hook.CopilotCLI && p.hook != hook.GeminiCLI && (isToolCall || p.hook != hook.ClaudeCode)
}

// describeHookCaller returns the caller as far as the planner's route can know it, and the use cases that the check
// declares in its header.
func (p *planner) describeHookCaller(s *subject) (caller order.ProbeCaller, declared []string) {
	keepLists := func(dimensions ...string) []string {
		return slices.DeleteFunc(slices.Clone(s.Lists), func(l string) bool { return !slices.Contains(dimensions, p.world.Lists[l]) })
	}
	if p.hook == hook.Anthropic {
		return order.ProbeCaller{Org: p.endpoint.Org, User: s.User, Lists: keepLists("users", "orgs"), Continues: s.Continues}, nil
	}
	caller = s.ProbeCaller
	if p.gateway.Knows.Identity != "keys" { // Only an API key has its own surface and use cases.
		declared = slices.Clone(caller.UseCases)
		caller.Surface = ""
		caller.UseCases = nil
	}
	if p.gateway.Knows.Identity == "open" {
		caller = order.ProbeCaller{IP: caller.IP, Country: caller.Country, Lists: keepLists("ips"), Continues: caller.Continues}
	}
	if !p.gateway.Knows.Countries {
		caller.Country = ""
	}
	if s.declaredUse != "" {
		declared = append(declared, s.declaredUse)
	}
	return caller, declared
}

// buildHookRequest is buildRequest for a hook. The subject's tool is the one that the agent is about to call.
func (p *planner) buildHookRequest(s subject) (req testRequest, ok bool) {
	if p.budget <= 0 || s.declaredUse != "" && p.hook == hook.Anthropic {
		return req, false
	}
	p.budget--
	caller, declared := p.describeHookCaller(&s)
	check := HookCheck{
		Hook:      p.hook,
		Caller:    caller,
		Session:   cmp.Or(s.session, placeholder),
		Prompt:    s.spec.Text,
		Tool:      s.spec.Tool,
		Arguments: s.arguments,

		IsModelCall: s.isModelCall,
	}
	req.subject = s
	q := &req.parsed
	if s.isModelCall || p.namesModel(check.Tool != "") {
		check.Model = s.name
		s.describeModel(q)
	} else if p.needsModel {
		return req, false
	}
	q.ModelUnknown = check.Model == ""
	if max(len(check.Session), len(check.Model), len(check.Tool)) > hook.MaxName {
		return req, false
	}
	var err error
	req.call, err = check.BuildCall()
	if err != nil {
		return req, false
	}
	if len(declared) > 0 {
		req.call.Header["Andon-Use-Case"] = strings.Join(declared, ", ")
	}
	p.describeCaller(q, &caller, declared)
	q.Generates = true
	q.Brings = true
	q.Sessions = []string{check.Session}
	q.ClaimedTools = true
	if check.Tool != "" {
		q.Tools = []string{check.Tool}
		q.Features |= correction.Tools | correction.FunctionTools
	}
	return req, true
}

// describeCaller sets the fields of q that say who sends it.
func (p *planner) describeCaller(q *correction.Request, caller *order.ProbeCaller, declaredUses []string) {
	q.Org = caller.Org
	q.Key = caller.Key
	q.Tier = caller.Tier
	q.Country = caller.Country
	q.Attributes = caller.Attributes
	q.Listed = caller.Lists
	q.Continues = caller.Continues
	q.Surface = cmp.Or(caller.Surface, p.gateway.Knows.Surface)
	q.IP, _ = netip.ParseAddr(caller.IP)
	q.AddVerified(caller.User)
	q.UseCases = slices.Concat(caller.UseCases, declaredUses)
	q.ClaimedUses = len(declaredUses)
}

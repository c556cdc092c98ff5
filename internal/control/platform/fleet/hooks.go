package fleet

import (
	"reflect"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/commandline"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// ListHookChannels returns the channels of the hooks at which gateways enforce corrections on their own, which leaves
// out prechecks. The caller holds mu.
func (c *Service) ListHookChannels() []effect.Channel {
	return registry.ListHookChannels(c.registry.Ordered())
}

// NamesUnlistedModels reports whether a correction names only models that no gateway lists, while hooks accept any name.
// Only recorded checks can then show that a name is not mistyped. The caller holds mu.
func (c *Service) NamesUnlistedModels(cor *correction.Correction) bool {
	if len(cor.Scope.Models) == 0 || len(c.ListHookChannels()) == 0 {
		return false
	}
	isIncluded := func(m order.ModelNames) bool { return effect.IncludesModel(cor, &m) }
	return !slices.ContainsFunc(c.registry.Ordered(), func(p *registry.Point) bool {
		return slicesx.Overlap(p.Models, cor.Scope.Models) || slices.ContainsFunc(p.Names(), isIncluded)
	})
}

// ListHookWarnings says where checks get something else from a correction than requests to a proxy do, although that
// is no gap. The caller holds mu.
func (c *Service) ListHookWarnings(s *state.State, cor *correction.Correction) (warnings []api.Warning) {
	if text := c.describeUnknownModel(s, cor); text != "" {
		warnings = append(warnings, api.Warning{Code: "unknown_model", Field: "scope.unknown", Detail: text})
	}
	if cor.IsFailover() {
		return nil // Hooks ignore failovers.
	}
	if cor.Kind == correction.Stop { // Its preview names the channels that cannot use the fallback.
		return warnings
	}
	for _, p := range c.registry.Ordered() {
		if text := new(c.Abilities(s, p)).DescribeRefusedChecks(cor); text != "" {
			warnings = append(warnings, api.Warning{Code: "refuses_instead", Detail: text})
		}
	}
	return warnings
}

// addHookDoubts adds the reasons why agents that send checks may escape a correction, other than gaps.
func (c *Service) addHookDoubts(s *state.State, found *Findings, r *state.Record) {
	if text := c.describeUnknownModel(s, &r.Correction); text != "" {
		found.Add(api.DoubtUnknownModel, text, c.findActionForUnknownModel(r.Correction))
	}
	if c.leavesToMissingProxy(&r.Correction) {
		found.Add(api.DoubtGatewaySetup, "Because gateway.hooks.precheck is set, the agent hooks leave this correction to the proxy, "+
			"but no gateway has one. Add upstreams to a gateway, or remove that setting.", words.ListGateways.With())
	}
}

// describeUnaskedHooks says that agents escape a correction if they send no checks, or returns "" if no agent
// hook enforces it. That is no doubt, because Andon cannot see such an agent, and so nothing could resolve the doubt.
func (c *Service) describeUnaskedHooks(cor *correction.Correction) string {
	enforces := func(e order.Endpoint) bool {
		channel := effect.ChannelAt(e)
		return channel.Name == order.EndpointAgentHooks && channel.FindCheckEffect(cor).Acts()
	}
	hasHook := func(p *registry.Point) bool { return !p.Observes && slices.ContainsFunc(p.Endpoints, enforces) }
	if cor.Mode == correction.Shadow || !slices.ContainsFunc(c.registry.Ordered(), hasHook) {
		return ""
	}
	return "Hooks restrict only the agents that ask Andon. Some agents can skip their hooks, for example in an untrusted folder."
}

// mayGetChecksWithoutModel reports whether the gateway has hooks, and has not said that it knew the model of every check
// that matters to a correction. Only a filter needs the model of a prompt that a check of the model follows.
func (c *Service) mayGetChecksWithoutModel(p *registry.Point, cor *correction.Correction) bool {
	if !slices.ContainsFunc(p.Endpoints, order.Endpoint.IsHook) {
		return false
	}
	filtersPrompt := effect.Channel{Hook: true}.FindCheckEffect(cor).FiltersPrompt
	knewModels := p.Knows != nil && (p.Knows.CheckModels || p.Knows.CallModels && !filtersPrompt)
	for i := range c.hits.Processes { // The agents of the gateways that it has replaced now come here.
		former := &c.hits.Processes[i]
		if (former.CallsLackModel || former.ChecksLackModel && filtersPrompt) && c.hasReplaced(p, former) {
			return true
		}
	}
	return !knewModels
}

// leavesToMissingProxy reports whether a precheck skips a correction, although no gateway has a proxy to enforce it.
func (c *Service) leavesToMissingProxy(cor *correction.Correction) bool {
	skips := func(e order.Endpoint) bool { return e.Precheck && effect.ChannelAt(e).Skips(cor) }
	isSkipped := false
	for _, p := range c.registry.Ordered() {
		if gateway := (effect.Gateway{Endpoints: p.Endpoints}); gateway.HasProxy() {
			return false
		}
		isSkipped = isSkipped || slices.ContainsFunc(p.Endpoints, skips)
	}
	return isSkipped
}

// describeUnknownModel says that a correction on a model misses the checks that name no model, and what to do. It
// returns "" if no gateway has had such checks recently, or if another correction covers them.
func (c *Service) describeUnknownModel(s *state.State, cor *correction.Correction) string {
	misses := func(p *registry.Point) bool {
		gateway := effect.Gateway{Observes: p.Observes, Endpoints: p.Endpoints}
		return c.mayGetChecksWithoutModel(p, cor) && gateway.MissesUnknownModel(cor)
	}
	if cor.Mode == correction.Shadow || !slices.ContainsFunc(c.registry.Ordered(), misses) {
		return ""
	}
	const problem = "Some checks at hooks name no model, so this correction misses them. Copilot CLI never names its model, " +
		"Claude Code and Gemini CLI do not name it with a prompt, and Claude Enterprise may leave it out. "
	if !canIncludeUnknownModel(cor) {
		return problem + "To restrict them too, apply it without a condition on the model."
	}
	if c.hasTwinForUnknownModel(s, cor) {
		return ""
	}
	return problem + "To restrict them too, apply it with --unknown include. That also affects these agents when they use other models."
}

func canIncludeUnknownModel(cor *correction.Correction) bool {
	return cor.Action() != correction.ActionAllowOnly && !effect.AsksAboutModel(cor.Scope.When)
}

// hasTwinForUnknownModel reports whether the same correction is also active with unknown "include".
func (c *Service) hasTwinForUnknownModel(s *state.State, cor *correction.Correction) bool {
	scope := cor.Scope
	scope.Unknown = "include"
	now := c.EarliestNow()
	for _, r := range c.Unended(s) {
		if r.Scope.Unknown == scope.Unknown && r.Kind == cor.Kind && r.Status(now).Active() && effect.AppliesToWholeScope(&r.Correction) &&
			reflect.DeepEqual(r.Scope, scope) && reflect.DeepEqual(r.Params, cor.Params) {
			return true
		}
	}
	return false
}

// findActionForUnknownModel returns the command that applies a correction again with --unknown include. It is nil if
// the command would lose a part of the correction.
func (c *Service) findActionForUnknownModel(cor correction.Correction) *api.Action {
	now := c.Cfg.Now()
	isPlain := effect.AppliesToWholeScope(&cor) && !cor.StartsAt.After(now) && !cor.Quiet && cor.LegalOrder == "" && cor.Params.Drain == 0
	if !isPlain || !canIncludeUnknownModel(&cor) {
		return nil
	}
	cor.Scope.Unknown = "include"
	action := commandline.NewAction(&cor)
	if action == nil {
		return nil
	}
	action = action.OptionalFlag("fallback", cor.Fallback)
	action = action.OptionalFlag("public-reason", cor.PublicReason)
	if !cor.ExpiresAt.IsZero() {
		left := max(cor.ExpiresAt.Sub(now), 0).Truncate(time.Minute) + time.Minute
		action = action.Flag("for", correction.Duration(left).String())
	}
	return action
}

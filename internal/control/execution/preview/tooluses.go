package preview

import (
	"reflect"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/commandline"
	"andon/internal/lib/agenttool"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// A hook refuses a feature by the names of its tools. An agent can still use the feature if it sends no check, or if
// the tool has a name that Andon does not know. Gateways report both with their answer about scripts, and this file
// turns them into doubts.

// maxNamedUses is how many tools or models one doubt names.
const maxNamedUses = 5

// needsFinding reports whether gateways must be asked what agents in a correction's scope do. The caller holds the
// core's lock.
func (c *Service) needsFinding(cor *correction.Correction) bool {
	if cor.IsOpenToScripts() {
		return true
	}
	disablesFeature := slices.ContainsFunc(cor.Params.Disable, agenttool.CanGuess) || disablesHostedSearch(cor)
	return disablesFeature && cor.Mode != correction.Shadow && len(c.fleet.ListHookChannels()) > 0
}

// disablesHostedSearch reports whether a correction disables OpenAI's own search tool, whose type is the feature's name.
func disablesHostedSearch(cor *correction.Correction) bool {
	return disablesTool(cor, agenttool.WebSearch) && !exemptsTool(cor, agenttool.WebSearch)
}

// disablesTool reports whether a correction disables a tool in any way, unless it is exempt.
func disablesTool(cor *correction.Correction, tool string) bool {
	names := cor.Tools()
	prefixes := slices.Clone(cor.Params.DisablePrefixes)
	for _, feature := range cor.Params.Disable {
		names = append(names, agenttool.Find(feature).Names...)
		prefixes = append(prefixes, agenttool.Find(feature).Prefixes...)
	}
	matcher := correction.NewToolMatcher(names, prefixes)
	disablesServers := slices.Contains(cor.Params.Disable, "mcp") && strings.HasPrefix(tool, "mcp_")
	return slices.Contains(cor.Params.Disable, "tools") || disablesServers || matcher.Matches(tool)
}

func exemptsTool(cor *correction.Correction, tool string) bool {
	for _, except := range cor.Except.Alternatives() {
		if except.HasOnly(correction.DimTools) && slices.Contains(except.Tools, tool) {
			return true
		}
	}
	return false
}

// mergeToolUses returns what gateways have said about the correction at one position of the question.
func mergeToolUses(answers []*order.Scripts, position int) (uses []order.ToolUse) {
	for _, a := range answers {
		for _, use := range a.Uses {
			if use.Correction == position {
				uses = slicesx.AppendUnique(uses, order.ToolUse{Tool: use.Tool, Model: use.Model})
			}
		}
	}
	return uses
}

// listUseDoubts returns the doubts that follow from what agents in a correction's scope have done. The caller holds the
// core's lock.
func (c *Service) listUseDoubts(s *state.State, cor *correction.Correction, uses []order.ToolUse) (doubts []api.Doubt) {
	var models, tools []string
	for _, use := range uses {
		if use.Model != "" {
			models = append(models, use.Model)
		} else if c.missesTool(s, cor, use.Tool) {
			tools = append(tools, use.Tool)
		}
	}
	if len(models) > 0 && disablesHostedSearch(cor) {
		doubts = append(doubts, api.Doubt{Code: api.DoubtEndpointGap, Text: "In the last 24 hours, Codex used " + nameUses(models) +
			" in this correction's scope. It can then offer OpenAI's own search tool, for which it asks no hook, so its searches may continue. " +
			`Set allowed_web_search_modes = ["disabled"] in Codex's requirements.toml, which Andon cannot check. ` +
			"Or send Codex through the proxy, and set gateway.hooks.precheck."})
	}
	if len(tools) > 0 {
		doubts = append(doubts, api.Doubt{Code: api.DoubtUnlistedTool, Action: suggestDisabling(*cor, tools),
			Text: "In the last 24 hours, agents in this correction's scope called " + nameUses(tools) + ", which Andon does not refuse. " +
				"By its name, such a tool may give them a disabled feature. Disable the tool too, or exempt it if it is harmless."})
	}
	return doubts
}

// missesTool reports whether a tool seems to give a feature that a correction disables, and still runs in its scope.
func (c *Service) missesTool(s *state.State, cor *correction.Correction, tool string) bool {
	return slices.Contains(cor.Params.Disable, agenttool.GuessFeature(tool)) && c.allowsTool(s, cor, tool)
}

// allowsTool reports whether a tool still runs in a correction's scope, although the correction does not exempt it.
func (c *Service) allowsTool(s *state.State, cor *correction.Correction, tool string) bool {
	if disablesTool(cor, tool) || exemptsTool(cor, tool) {
		return false
	}
	now := c.EarliestNow()
	for _, r := range s.Unended {
		if !r.Params.Disables() || !r.Status(now).Active() || !effect.AppliesToWholeScope(&r.Correction) {
			continue
		}
		coversScope := reflect.DeepEqual(r.Scope, correction.Scope{All: true}) || reflect.DeepEqual(r.Scope, cor.Scope)
		if coversScope && disablesTool(&r.Correction, tool) {
			return false
		}
	}
	return true
}

func nameUses(names []string) string {
	names = slicesx.SortUnique(slices.Clone(names))
	text := strings.Join(slicesx.Map(names[:min(len(names), maxNamedUses)], words.QuoteInput), ", ")
	if len(names) > maxNamedUses {
		text += " and " + words.Number(int64(len(names)-maxNamedUses)) + " more"
	}
	return text
}

// suggestDisabling returns the command that disables tools in a correction's scope, or nil if it would restrict more
// callers than the correction does.
func suggestDisabling(cor correction.Correction, tools []string) *api.Action {
	cor.Params = correction.Params{}
	for _, tool := range slicesx.SortUnique(slices.Clone(tools)) {
		cor.Params.Disable = append(cor.Params.Disable, "tool:"+tool)
	}
	action := commandline.NewAction(&cor)
	if action == nil || !effect.AppliesToWholeScope(&cor) || len(cor.Params.ListStarredTools()) > 0 {
		return nil
	}
	return action
}

package preview

import (
	"context"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/agenttool"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/hook"
)

// A single tool of an MCP server is disabled only as the operator has spelled it. This file finds out whether agents
// call the same tool by another name.

// spellingsAtOnce is how many names one question to the gateways has.
const spellingsAtOnce = 16

// listOtherSpellings returns the names that Gemini CLI and Copilot CLI have for the single MCP tools that a correction
// disables.
func listOtherSpellings(cor *correction.Correction) (names []string) {
	for _, name := range cor.Tools() {
		parts, ok := agenttool.ParseServerPrefix(name)
		if !ok || parts.Tool == "" {
			continue
		}
		for _, agent := range []hook.Name{hook.GeminiCLI, hook.CopilotCLI} {
			names = slicesx.AppendUnique(names, agenttool.NameMCPTool(string(agent), parts.Server, parts.Tool))
		}
	}
	return names
}

// FindOtherSpellings returns the other names under which recorded requests have used the MCP tools that a correction
// disables, and which still run. The caller must not hold the core's lock.
func (c *Service) FindOtherSpellings(ctx context.Context, cor *correction.Correction) (used []string) {
	names := listOtherSpellings(cor)
	if len(names) == 0 {
		return nil
	}
	names = core.Read(c.Core, func(s *state.State) []string { return c.listAllowedTools(s, cor, names) })
	for some := range slices.Chunk(names, spellingsAtOnce) {
		v, err := c.Preview(ctx, newToolQuestion(some))
		if err != nil {
			break // The next round of probes asks again.
		}
		for _, tool := range v.Tools {
			if tool.Requests > 0 {
				used = append(used, tool.Name)
			}
		}
	}
	return used
}

// AddSpellingDoubt adds a doubt while one of the names that FindOtherSpellings has found still runs. The caller holds
// the core's lock.
func (c *Service) AddSpellingDoubt(s *state.State, found *fleet.Findings, cor *correction.Correction, used []string) {
	names := c.listAllowedTools(s, cor, used)
	if len(names) == 0 {
		return
	}
	text := "Agents have used " + nameUses(names) + ", which Andon does not refuse. Gemini CLI and Copilot CLI have their own names " +
		"for an MCP tool, and this correction matches only the name that you gave. Disable the other names too."
	found.Add(api.DoubtUnlistedTool, text, suggestDisabling(*cor, names))
}

func (c *Service) listAllowedTools(s *state.State, cor *correction.Correction, tools []string) (allowed []string) {
	for _, tool := range tools {
		if c.allowsTool(s, cor, tool) {
			allowed = append(allowed, tool)
		}
	}
	return allowed
}

package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// ListToolNames returns the names of the tools that a correction disables, holds or has in its scope. A prefix ends
// with a star.
func ListToolNames(cor *correction.Correction) []string {
	return slicesx.SortUnique(slices.Concat(cor.ToolPatterns(), cor.Params.Filter.HeldTools(), cor.Scope.Tools))
}

// CompareToolNames compares each of a correction's tools with the recorded requests. It returns the names that a
// request has offered, and a sentence for each other name that looks like a mistake. The caller must not hold the
// core's lock.
func (c *Service) CompareToolNames(ctx context.Context, cor *correction.Correction) (offered []string, mistyped map[string]string) {
	names := slicesx.SortUnique(slices.Concat(cor.Tools(), cor.Params.Filter.HeldTools(), cor.Scope.Tools))
	question := newToolQuestion(names)
	question.Params.DisablePrefixes = cor.Params.DisablePrefixes
	v, err := c.PreviewAtGateways(ctx, question)
	if err != nil {
		return nil, nil
	}
	for _, tool := range v.Tools {
		if tool.Requests > 0 {
			offered = append(offered, tool.Name)
		}
	}
	matcher := correction.NewToolMatcher(names, cor.Params.DisablePrefixes)
	mistyped = map[string]string{}
	for _, tool := range v.Tools {
		meant := listMeantTools(tool, &matcher)
		if tool.Requests == 0 && len(meant) > 0 {
			text := fmt.Sprintf("No recent request has offered a tool named %q, so that name may be mistyped.", api.Short(tool.Name))
			mistyped[tool.Name] = text + suggestTools(tool.Name, meant, "")
		}
	}
	return offered, mistyped
}

// listMeantTools returns the tools in use of which a name may be a mistyped form. Operators list the spellings of
// several agents, and tools that nobody uses yet. So a tool that the correction matches anyway does not count, and
// neither does a name that is only related, such as MultiEdit to Edit.
func listMeantTools(named order.ToolOffered, matcher *correction.ToolMatcher) []string {
	const maxSlips = 2
	isPrefix := strings.HasSuffix(named.Name, "*")
	return slicesx.Filter(named.Similar, func(tool string) bool {
		slips, isAlike := correction.Slips(strings.ToLower(named.Name), strings.ToLower(tool))
		return !matcher.IsOffered([]string{tool}) && (isPrefix || isAlike && slips <= maxSlips)
	})
}

package record

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/order"
)

// mostAsked is for how many tools in a correction a preview looks.
const mostAsked = 64

// tools counts for each tool and prefix that the correction names how many recorded calls have offered
// it. If there are none, it lists tools with similar names. If some profiles lack tools, it
// reports nothing about a tool that was not found.
func (w *worker) tools(out *order.Preview) {
	asked := w.p.c.ToolPatterns()
	if len(asked) == 0 || w.total == 0 {
		return
	}
	names := len(w.p.c.Tools()) // The patterns after them are prefixes.
	for i, pattern := range asked[:min(len(asked), mostAsked)] {
		matcher := correction.NewToolMatcher(correction.ListOfferedAs(pattern), nil)
		isSimilar := func(tool string) bool {
			mayBeInScript := tool == correction.ScriptTool && strings.Contains(pattern, "__")
			return !mayBeInScript && correction.SimilarTools(pattern, tool)
		}
		if i >= names {
			prefix := w.p.c.Params.DisablePrefixes[i-names]
			matcher = correction.NewToolMatcher(nil, []string{prefix})
			isSimilar = func(tool string) bool { return correction.SimilarToolPrefix(prefix, tool) }
		}
		requests, isCut := w.countOffers(&matcher)
		switch {
		case requests > 0:
			out.Tools = append(out.Tools, order.ToolOffered{Name: pattern, Requests: requests})
		case !isCut:
			out.Tools = append(out.Tools, order.ToolOffered{Name: pattern, Similar: w.listOffered(isSimilar)})
		}
	}
}

// countOffers returns how many recorded calls have offered a matching tool, and whether some profiles lack tools.
func (w *worker) countOffers(matcher *correction.ToolMatcher) (requests int64, isCut bool) {
	for p, t := range w.byProfile {
		isCut = isCut || p.cut
		if matcher.IsOffered(p.req.Tools) {
			requests += t.total
		}
	}
	return requests, isCut
}

// listOffered returns the first few recorded tools that pass a test, in order.
func (w *worker) listOffered(passes func(tool string) bool) (tools []string) {
	tested := map[string]bool{}
	for p := range w.byProfile {
		for _, tool := range p.req.Tools {
			if !tested[tool] && !strings.HasPrefix(tool, "tool:") && passes(tool) {
				tools = append(tools, tool)
			}
			tested[tool] = true
		}
	}
	slices.Sort(tools)
	return tools[:min(len(tools), order.MaxSimilar)]
}

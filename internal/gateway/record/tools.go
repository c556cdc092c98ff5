package record

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/order"
)

// mostAsked is for how many tools in a correction a preview looks.
const mostAsked = 64

// tools counts for each tool that the correction names how many recorded calls have offered
// it. If there are none, it lists tools with similar names. If some profiles lack tools, it
// reports nothing about a tool that was not found.
func (w *worker) tools(out *order.Preview) {
	asked := w.p.c.Tools()
	if len(asked) == 0 || w.total == 0 {
		return
	}
	if len(asked) > mostAsked {
		asked = asked[:mostAsked]
	}
	counts, cut := map[string]int64{}, false
	for p, t := range w.byProfile {
		cut = cut || p.cut
		for i, name := range p.req.Tools {
			if !slices.Contains(p.req.Tools[:i], name) {
				counts[name] += t.total
			}
		}
	}
	for _, name := range asked {
		seen := order.ToolOffered{Name: name, Requests: counts[name]}
		if seen.Requests == 0 && cut {
			continue
		}
		if seen.Requests == 0 {
			for other := range counts {
				if !strings.HasPrefix(other, "tool:") && correction.SimilarTools(name, other) {
					seen.Similar = append(seen.Similar, other)
				}
			}
			slices.Sort(seen.Similar)
			seen.Similar = seen.Similar[:min(len(seen.Similar), order.MaxSimilar)]
		}
		out.Tools = append(out.Tools, seen)
	}
}

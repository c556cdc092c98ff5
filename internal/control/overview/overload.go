package overview

import (
	"fmt"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// listOverloads returns an item for each gateway that has recently run out of memory for requests. A stale gateway's
// report is outdated, and that gateway has an item of its own.
func listOverloads(gateways []api.Point) (items []api.WaitingItem) {
	for i := range gateways {
		p := &gateways[i]
		if p.Overload == nil || p.State == "stale" {
			continue
		}
		items = append(items, api.WaitingItem{
			Kind: problem.Overload.Name,
			ID:   p.Name,
			Late: true,
			Says: fmt.Sprintf("Gateway %s was overloaded and refused %s. Add gateways, or give it more memory and raise gateway.max_buffered (now %d MiB)",
				p.Name, words.Plural(p.Overload.Requests, "request"), p.Overload.MaxBuffered>>20),
			Action: words.ListRequests.New().Flag("outcome", "not_served").Flag("since", "15m").Switch("callers"),
			Route:  ops.ListRequests.Spec.RequestLine(),
		})
	}
	return items
}

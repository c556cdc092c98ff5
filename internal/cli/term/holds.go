package term

import (
	"cmp"
	"context"
	"strings"

	"andon/api"
	"andon/internal/ops"
)

// maxStepFilters is how many filters fit into the address of a request.
const maxStepFilters = 500

// FetchHolds returns the open holds. Reading a paused session's steps is audited, so it asks only for those of the
// sessions that these filters have paused.
func (c *Command) FetchHolds(ctx context.Context, filters ...string) (api.HoldList, error) {
	withAllSteps := ops.Call(ops.ListHolds)
	if len(filters) > maxStepFilters {
		return Fetch(ctx, c, withAllSteps)
	}
	return Fetch(ctx, c, withAllSteps.With("steps", cmp.Or(strings.Join(filters, ","), ops.NoSteps)))
}

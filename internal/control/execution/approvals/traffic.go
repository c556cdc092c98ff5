package approvals

import (
	"context"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
)

// addTraffic adds to an open request how much traffic the corrections that it would end apply to, and the
// warnings about what callers get back. The caller holds no lock, and has set the request's changes.
func (c *Service) addTraffic(ctx context.Context, op *state.Operator, v *api.PendingAct) {
	if v.State != state.ActOpen {
		return
	}
	if v.Do == core.DoesRestoration {
		request := core.Read(c.Core, func(s *state.State) state.PendingAct {
			return *s.Approval(v.ID)
		})
		v.Traffic = c.correct.AffectedTraffic(ctx, v.Subjects)
		c.AddStageTraffic(ctx, op, &request, v)
		return
	}
	var ending []string
	for _, change := range v.Changes {
		if change.What == api.ChangeEnds {
			ending = slicesx.AppendUnique(ending, change.Subject)
		}
	}
	v.Traffic = c.correct.AffectedTraffic(ctx, ending)
	v.Warnings = append(v.Warnings, c.correct.WarnOfLiftedVersions(op, ending)...)
}

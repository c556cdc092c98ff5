package fleet

import (
	"fmt"
	"maps"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/sharedjob"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// addJobDoubts adds the background jobs that a correction refuses, and that may still run at their providers.
func (c *Service) addJobDoubts(found *Findings, r *state.Record) {
	if r.Mode == correction.Shadow || r.Kind == correction.Rate {
		return
	}
	now := c.Cfg.Now()
	summary := c.above.SharedJobs.Summarize(now)
	uncanceled := summary.Uncanceled[r.ID]
	listRunning := words.ListJobs.With().Flag("state", order.WorkRunning)
	for _, obstacle := range sharedjob.Obstacles {
		count := int64(uncanceled[obstacle.Stop])
		switch {
		case count == 0:
		case obstacle.Stop == order.StopPending:
			found.MarkPending()
		default:
			text := fmt.Sprintf("%s may still be running, because %s. Check at the provider.", words.Plural(count, "background job"), obstacle.Why)
			found.Add(api.DoubtJobRunning, text, listRunning)
		}
	}
	if summary.HasLost && r.Kind == correction.Stop {
		found.Add(api.DoubtJobRunning, "Andon has lost track of some background jobs, because its list was full or damaged. "+
			"Check at the provider whether any are still running.", nil)
	}
	for _, keeper := range slices.Sorted(maps.Keys(summary.Keepers)) {
		p := c.registry.Points[keeper]
		switch {
		case c.above.SharedJobs.FindDecided(keeper) >= r.Revision:
		case endsAllRequests(&r.Correction, summary.BareModels[keeper]): // The stop's alert does not wait for a gateway to say so.
			found.Add(api.DoubtJobRunning, "A background job may still be running, because Andon lacks the details to cancel it. Check at the provider.", listRunning)
		case p == nil && len(c.registry.Ordered()) > 0 && c.hasOnlySharingGateways(): // One of them is about to take the jobs.
			found.MarkPending()
		case now.Sub(timex.Later(c.FindLastChange(p, r), summary.Keepers[keeper])) < sharedjob.MaxSilence+confirmWithin:
			found.MarkPending()
		default:
			found.Add(api.DoubtJobRunning, "No gateway has checked the background jobs of gateway "+keeper+" against this correction. "+
				"Connect a gateway, or check them at the provider.", listRunning)
		}
	}
}

// endsAllRequests reports whether a correction ends every caller's running requests to one of the models.
func endsAllRequests(c *correction.Correction, models []string) bool {
	if len(models) == 0 || c.Kind != correction.Stop || c.Params.Level == "L0" || c.Params.Level == "L1" {
		return false
	}
	isForEveryone := c.Scope.HasOnly(correction.DimModels) && c.Except == nil
	return isForEveryone && (c.Scope.All || slicesx.Overlap(c.Scope.Models, models))
}

// hasOnlySharingGateways reports whether every gateway reports its background jobs, and can take over others.
func (c *Service) hasOnlySharingGateways() bool {
	return !slices.ContainsFunc(c.registry.Ordered(), func(p *registry.Point) bool { return c.above.SharedJobs.IsOverdue(p.Gateway, c.Cfg.Now()) })
}

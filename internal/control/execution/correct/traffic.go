package correct

import (
	"context"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// trafficTimeout is how long an approval request or a preview waits for the gateways to count recorded requests.
const trafficTimeout = 2 * time.Second

// maxMeasured is the largest number of corrections whose traffic is counted for one approval request or preview.
const maxMeasured = 50

// WithoutStages returns the corrections with these IDs as they apply while no stage of a restoration is open.
// It skips other IDs. The caller holds no lock.
func (c *Service) WithoutStages(ids []string) (all []correction.Correction) {
	return core.Read(c.Core, func(s *state.State) (all []correction.Correction) {
		for _, id := range ids {
			if r := s.Correction(id); r != nil && !r.EndRecorded() {
				whole := r.Correction
				whole.Returned = nil
				all = append(all, whole)
			}
		}
		return all
	})
}

// AffectedTraffic asks the gateways how many recorded requests each of some corrections applies to. The caller
// holds no lock.
func (c *Service) AffectedTraffic(ctx context.Context, ids []string) (traffic []api.AffectedTraffic) {
	all := c.WithoutStages(core.Read(c.Core, func(s *state.State) []string { return omitCoveredCopies(s, ids) }))
	if all = all[:min(len(all), maxMeasured)]; len(all) == 0 {
		return nil
	}
	previews := c.CountRecorded(ctx, all)
	for i := range all {
		traffic = append(traffic, describeTraffic(all[i].ID, &previews[i]))
	}
	return traffic
}

// omitCoveredCopies leaves out the stops of dependent systems whose requests are counted with their main stop.
func omitCoveredCopies(s *state.State, ids []string) []string {
	return slicesx.Filter(ids, func(id string) bool {
		own := s.Correction(id)
		if own == nil || !slices.Contains(ids, own.With) {
			return true
		}
		main := s.Correction(own.With)
		return main.EndRecorded() || !preview.OverlapsDependent(&main.Correction, &own.Correction)
	})
}

// CountRecorded previews each correction alone. A preview has no counts if the gateways did not answer in time.
func (c *Service) CountRecorded(ctx context.Context, all []correction.Correction) []api.Preview {
	ctx, cancel := context.WithTimeout(ctx, trafficTimeout)
	defer cancel()
	previews, err := c.preview.Several(ctx, all, true)
	if err != nil {
		c.Log.Warn("cannot count the requests that corrections affect", "error", err)
		return make([]api.Preview, len(all))
	}
	return previews
}

// LacksRecords reports whether requests may be missing from the counts of a preview.
func LacksRecords(p *api.Preview) bool {
	return p.Reached == nil || p.Incomplete || p.Unrecorded || preview.LacksGateways(p)
}

func describeTraffic(id string, p *api.Preview) api.AffectedTraffic {
	v := api.AffectedTraffic{Correction: id, Recorded: p.Coverage.Recorded}
	if p.Reached == nil || *p.Reached == 0 && LacksRecords(p) {
		v.Says = "The impact of correction " + id + " is unknown, because the gateways have no request records that show it."
		return v
	}
	count := fmt.Sprint(*p.Reached)
	if LacksRecords(p) {
		count = "at least " + count
	}
	v.Requests = p.Reached
	v.Says = fmt.Sprintf("%s applies to %s of %s (%.1f%%)", id, count, words.Plural(v.Recorded, "recent request"),
		100*preview.Part(*p.Reached, v.Recorded))
	if *p.Keys > 0 && *p.Requests == *p.Reached { // callers are counted only for requests that it refuses or changes
		v.Says += ", from " + words.Plural(*p.Keys, "API key")
	}
	v.Says += "."
	return v
}

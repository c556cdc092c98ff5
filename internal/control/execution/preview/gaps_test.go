package preview

import (
	"testing"
	"time"

	"andon/api"
)

func TestGaps_ClickHouseAloneKeepsSharesAndAudiences(t *testing.T) {
	ended := time.Unix(1, 0)
	for gap, isHarmless := range map[api.MissingRecord]bool{
		{Kind: api.GapStoreDown}:              true,
		{Kind: api.GapNotKept, Until: ended}:  true,
		{Kind: api.GapOther, Until: ended}:    true,
		{Kind: api.GapOther}:                  false,
		{Kind: api.GapSilent}:                 false,
		{Kind: api.GapDeparted, Until: ended}: false,
	} {
		gaps := []api.MissingRecord{gap}
		v := &api.Preview{Requests: new(int64(1)), Undecided: new(int64), ShareOfTraffic: new(0.5), Coverage: api.Coverage{Recorded: 2}}
		noteGaps(v, gaps)
		var audience Orgs
		audience.addCounts(&Merged{gaps: gaps})
		hasShare := PreviewShareAtMost(v) != nil
		if hasShare != isHarmless || (len(audience.Gaps) == 0) != isHarmless || isHarmless && len(v.Unknown) != 1 {
			t.Errorf("%+v: share: %t; gaps of the audience: %v; unknown: %q", gap, hasShare, audience.Gaps, v.Unknown)
		}
	}
}

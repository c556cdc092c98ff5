package registry

import (
	"testing"
	"time"

	"andon/api"
)

func TestMergeGaps_CoversBothPeriodsOfAGateway(t *testing.T) {
	t.Parallel()
	lost := api.MissingRecord{Gateway: "gw-1", Since: time.Unix(10, 0), Until: time.Unix(20, 0)}
	silent := api.MissingRecord{Gateway: "gw-1", Since: time.Unix(30, 0)}
	for _, gaps := range [][]api.MissingRecord{{lost, silent}, {silent, lost}} {
		merged := MergeGaps(gaps)
		if len(merged) != 1 || !merged[0].Since.Equal(lost.Since) || !merged[0].Until.IsZero() {
			t.Errorf("%+v", merged)
		}
	}
}

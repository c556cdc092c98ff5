package console

import (
	"testing"

	"andon/api"
)

func TestReviewsNameWhatARestoreLost(t *testing.T) {
	a := answers{"/overview": &api.Overview{}, "/reviews": api.ReviewList{Lost: "the ledger was restored", Recovered: []api.RecoveredStop{{Correction: "c-7", Says: "stop L3 of sim-large"}}}}
	says(t, a.page(t, "/reviews"), "c-7", "stop L3 of sim-large", "without a review", "the ledger was restored")
}

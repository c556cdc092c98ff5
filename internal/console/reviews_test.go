package console

import (
	"strings"
	"testing"

	"andon/api"
)

func TestReviewsNameWhatARestoreLost(t *testing.T) {
	a := answers{"/overview": &api.Overview{}, "/reviews": api.ReviewList{Lost: "the ledger was restored", Recovered: []api.RecoveredStop{{Correction: "c-7", Says: "stop L3 of sim-large"}}}}
	says(t, a.page(t, "/reviews"), "c-7", "stop L3 of sim-large", "without a review", "the ledger was restored")
}

func TestAReviewSaysWhyItCannotBeCompleted(t *testing.T) {
	v := api.AfterAction{ID: "i-1", State: "draft", Missing: []string{"origins", "surprised"}}
	page := answers{"/overview": silentFleet(), "/after-actions/i-1": v, "/incidents/i-1": api.Incident{}}.markup(t, "/after-actions/i-1")
	_, missing, _ := strings.Cut(page, "Still missing")
	if missing, _, _ = strings.Cut(missing, "</dd>"); strings.Count(missing, "<p>") != 2 || strings.Contains(page, "Complete postmortem") {
		t.Error(page)
	}
}

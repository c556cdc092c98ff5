package console

import (
	"testing"
	"time"

	"andon/api"
	"andon/order"
)

func TestChange_CountsWithoutRecordsAreUnknown(t *testing.T) {
	t.Parallel()
	a := stopPage()
	a["/changes/ch-1"] = api.ChangeDetail{
		ID: "ch-1", Kind: api.ChangePrompt,
		Affected:        &api.ChangeReach{Missing: []api.MissingRecord{{Gateway: "gw-1", Kind: api.GapLostDisk, Why: "it has lost its disk"}}},
		Before:          &api.ChangeOutcomes{},
		After:           &api.ChangeOutcomes{},
		OutcomesPartial: true,
	}
	page := a.markup(t, "/changes/ch-1")
	says(t, page, "<h2>An unknown number of requests", "Before</dt><dd>Unknown", "After</dt><dd>Unknown")
}

func TestCase_ImpactNamesItsModels(t *testing.T) {
	t.Parallel()
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	traffic := api.Traffic{Since: now.Add(-time.Minute), Until: now, Slot: 10, Models: []order.ModelTraffic{{Model: "big"}, {Model: "small"}}}
	a := caseRecommending(nil)
	a["/cases/t-1"] = api.TriageCase{ID: "t-1", Title: "The provider is failing", Evidence: &api.CaseEvidence{Impact: true}}
	a["/cases/t-1/impact"] = api.OutageImpact{Traffic: traffic}
	says(t, a.markup(t, "/triage/t-1"), "These figures cover big and small.")
}

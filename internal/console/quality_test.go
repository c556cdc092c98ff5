package console

import (
	"testing"
	"time"

	"andon/api"
)

func TestQuality_ShowsEachVersionsRates(t *testing.T) {
	marks := api.Marks{"truncated": {Count: 1, Of: 50}, "rated_bad:judge": {Count: 4, Of: 100}}
	report := api.Quality{Since: night.Add(-time.Hour), Slot: 1800, Timeline: []api.Marks{{}, marks},
		Rows: []api.QualityRow{{Model: "big", Version: "<b>big-2</b>", Responses: 100, Marks: marks}}}
	a := answers{"/overview": silentFleet(), "/models": "{}", "/quality": report}
	says(t, a.page(t, "/quality"), "Share of bad ratings (judge)", "<b>big-2</b>", "2.0% (1 of 50)", "4.0% (4 of 100)", "andon models quality --since 24h")

	a["/quality"] = api.Quality{Since: night, Slot: 60, Timeline: []api.Marks{{}}}
	says(t, a.page(t, "/quality"), "No responses in this period")
}

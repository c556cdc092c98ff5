package console

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/order"
)

// newLateTraffic returns an hour of traffic that begins in the given minute.
func newLateTraffic(first int) *api.Traffic {
	served, failed := make([]int64, 60), make([]int64, 60)
	for minute := first; minute < 60; minute++ {
		served[minute] = 1200
	}
	failed[59] = 3
	return &api.Traffic{Since: night, Until: night.Add(time.Hour), Slot: 60, Models: []order.ModelTraffic{{Served: served, Failed: failed}}}
}

func TestChart_MergesOverlappingMarkers(t *testing.T) {
	c := newTrafficChart(newLateTraffic(0), nil)
	markers := []chartMarker{{ID: "early", At: night.Add(10 * time.Minute)}, {ID: "outside", At: night.Add(-time.Minute)}}
	for range 30 {
		markers = append(markers, chartMarker{ID: "late", Title: "Deployed", At: night.Add(59 * time.Minute)})
	}
	c.setMarkers(markers)
	if len(c.Groups) != 2 || c.Groups[0].Count != 1 || c.Groups[1].Count != 30 {
		t.Fatalf("%+v", c.Groups)
	}
	for id, want := range map[string]string{"early": "A", "late": "B", "outside": ""} {
		if got := c.MarkerLetter(id); got != want {
			t.Errorf("%s has the number %q, want %q", id, got, want)
		}
	}
	for i, marker := range c.Markers {
		if marker.Number != i+1 {
			t.Errorf("marker %d has the number %d", i+1, marker.Number)
		}
	}
	says(t, c.Description(), "Marker A at", "Marker B–AE at", "Deployed, and 29 more.")
}

func TestChart_StartsWhereTheDataDoes(t *testing.T) {
	for first, want := range map[int]int{0: 0, 30: 30, 58: 60 - minShownSlots} {
		traffic := newLateTraffic(first)
		for _, c := range []*timeChart{newTrafficChart(traffic, nil), newOutcomeChart("Errors", traffic, []outcomeGroup{failedGroup}, nil)} {
			if got := c.start().Sub(night); got != time.Duration(want)*time.Minute {
				t.Errorf("%s with data from minute %d starts after %s, want %d minutes", c.Title, first, got, want)
			}
		}
	}
	c := newTrafficChart(newLateTraffic(30), nil)
	c.setMarkers([]chartMarker{{At: night.Add(5 * time.Minute)}})
	if got := c.start().Sub(night); got != 5*time.Minute {
		t.Errorf("the chart starts after %s, and hides its marker", got)
	}
}

func TestChart_SlotsHaveValuesLinksAndOneTabStop(t *testing.T) {
	c := newTrafficChart(newLateTraffic(58), nil)
	c.linkToRequests(url.Values{"model": {"a&b"}, "org": {""}})
	slots := c.Slots()
	for _, slot := range slots[:len(slots)-1] {
		if slot.IsTabStop {
			t.Errorf("%+v is a second tab stop", slot)
		}
	}
	last := slots[len(slots)-1]
	if !last.IsTabStop || slots[0].ID != "" || last.Label != "04:13:07 to 04:14:07 UTC: Served 1,200, Modified 0, Refused 0, Failed 3" {
		t.Errorf("the first slot is %+v, and the last %+v", slots[0], last)
	}
	want := url.Values{"model": {"a&b"}, "since": {night.Add(59 * time.Minute).Format(time.RFC3339)}, "until": {night.Add(time.Hour).Format(time.RFC3339)}}
	if last.Link != "/requests?"+want.Encode() {
		t.Error(last.Link)
	}
}

func TestErrorRate_HasAColorAndAWord(t *testing.T) {
	for failed, want := range map[int64]figureRating{0: {}, 9: {}, 10: {"warn", "Elevated"}, 50: {"bad", "High"}} {
		if got := rateErrors(failed, 1000); got != want {
			t.Errorf("%d of 1,000 is %+v, want %+v", failed, got, want)
		}
	}
	failing := api.Traffic{Since: night, Until: night.Add(time.Minute), Slot: 60, Models: []order.ModelTraffic{{Served: []int64{41}, Failed: []int64{59}}}}
	page := answers{"/overview": silentFleet(), "/traffic": failing}.markup(t, "/?chart=errors")
	says(t, page, `<b class="text-bad">59% <span class="badge bad">High</span>`, "/requests?outcome=failed&amp;since=")
}

func TestNavigation_FoldsWhatNeedsAPlan(t *testing.T) {
	a := answers{"/overview": silentFleet(), "/plan/versions": api.PlanVersionList{}}
	readFold := func() string {
		_, fold, _ := strings.Cut(a.wholePage(t, "/"), `id="more-pages"`)
		fold, _, _ = strings.Cut(fold, "</details>")
		return fold
	}
	says(t, readFold(), "/triggers", "/drills", "/peers", "/oversight")
	a["/drills"] = api.DrillList{Drills: []api.Drill{{ID: "dr-1"}}}
	if strings.Contains(readFold(), "/drills") {
		t.Error("Drills is folded although it has content")
	}
	a["/plan/versions"] = api.PlanVersionList{Versions: []api.PlanVersionRef{{}}}
	if fold := readFold(); fold != "" {
		t.Errorf("with a plan, this is folded: %s", fold)
	}
}

func TestChart_LinesBeginWithTheTimeAxis(t *testing.T) {
	expectStart := func(c *timeChart, minute int) {
		t.Helper()
		if !c.start().Equal(night.Add(time.Duration(minute)*time.Minute)) || len(c.Paths) != 3 {
			t.Fatalf("the chart begins at %s and has %d paths, want minute %d", c.start(), len(c.Paths), minute)
		}
		for _, path := range c.Paths {
			if !strings.HasPrefix(path.D, fmt.Sprintf("M%d ", minute*slotWidth+slotWidth/2)) {
				t.Errorf("the plot is %s, but the %s is %s", c.ViewBox(), path.Class, path.D)
			}
		}
	}
	for age, start := range map[int]int{1: 40, 3: 40, 40: 20, 60: 0} {
		line := chartSeries{Values: append(make([]float64, 60-age), slices.Repeat([]float64{5}, age)...)}
		c := newLineChart("Tokens", night, time.Minute, abbreviateCount, nil, line, line)
		expectStart(c, start)
		if sparkline := c.WholeLines()[1].D; !strings.HasPrefix(sparkline, "M5 ") {
			t.Errorf("the sparkline lacks its start: %s", sparkline)
		}
		c.setMarkers([]chartMarker{{At: night.Add(10 * time.Minute)}})
		expectStart(c, min(start, 10))
	}
}

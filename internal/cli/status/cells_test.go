package status

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

func TestHits_SaysWhatTheTimeMeans(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	earlier := now.Add(-17 * time.Second)
	for want, counts := range map[string]api.Hits{
		"0":                          {},
		"3 (last: now)":              {Calls: 3, Last: now},
		"at least 3 (last: 17s ago)": {Calls: 3, Last: earlier, Partial: true},
		"none in the last 17 s":      {Since: earlier, Partial: true},
	} {
		if got := hits(&api.Correction{Hits: &counts}, now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestActionRow_StatesALimitInWords(t *testing.T) {
	var v api.Correction
	v.Kind = correction.Rate
	v.Scope.All = true
	v.Params = correction.Params{Metric: "spend", Amount: "6.5", Window: correction.Window(24 * time.Hour), Per: "org"}
	if got := describeActionRow(&v); !strings.HasPrefix(got, "limit each organization to $6.50 a day") {
		t.Error(got)
	}
}

func TestAddOutcomes_LeadsOnlyWithKnownResults(t *testing.T) {
	for want, v := range map[string]*api.Correction{
		"a failed over to b":                              {},
		"a failed over to b. No results are known":        {OutcomesSay: "No results are known"},
		"No request has used it yet (a failed over to b)": {OutcomesSay: "No request has used it yet", Outcomes: &api.Outcomes{}},
	} {
		if got := addOutcomes("a failed over to b", v); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

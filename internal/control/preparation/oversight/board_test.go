package oversight

import (
	"strings"
	"testing"

	"andon/api"
)

func TestDrill_SaysWhatItDidNotMeasure(t *testing.T) {
	t.Parallel()
	v := api.Drill{Surfaces: []api.DrillSurface{{Name: "api", HaltMS: new(4.0)}}, Gateways: []api.DrillGateway{{Name: "gw-1", HaltMS: new(4.0)}}}
	if got := describeUnmeasured(&v); got != "" {
		t.Errorf("a complete drill has a gap: %s", got)
	}
	v.Surfaces = append(v.Surfaces, api.DrillSurface{Name: "help-desk"})
	v.Gateways = append(v.Gateways, api.DrillGateway{Name: "gw-2"})
	if got := describeUnmeasured(&v); !strings.Contains(got, "1 surface of 2: help-desk") || !strings.Contains(got, "1 gateway of 2") {
		t.Error(got)
	}
}

func TestSummary_CountsUnsentFilings(t *testing.T) {
	t.Parallel()
	filings := []api.Filing{{State: api.FilingSent}, {State: api.FilingNotRequired}}
	if got := summarizeUnsent(filings); got != nil {
		t.Error(got)
	}
	if got := summarizeUnsent(append(filings, api.Filing{})); len(got) != 1 || !strings.Contains(got[0], "1 unsent report ") {
		t.Error(got)
	}
}

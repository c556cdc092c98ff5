package demo

import (
	"context"
	"net/http"
	"testing"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// checkFilings records a harm in the demo's incident, and checks that the record fills two thirds of the first
// report of each mandatory regime. The voluntary forms mostly ask for things that Andon cannot know.
func checkFilings(ctx context.Context, t *testing.T, p *play) error {
	at := "/incidents/" + p.incident
	if _, err := client.Call[api.Incident](ctx, p.admin, http.MethodPost, at+"/severity", map[string]any{"harm": []map[string]string{{"harm": "limited_harm"}}}); err != nil {
		return err
	}
	for _, r := range plan.BuiltInRegimes() {
		if r.IsPeriodic(&r.Reports[0]) {
			continue
		}
		list, err := client.Call[api.FilingList](ctx, p.admin, http.MethodPost, at+"/regimes/"+r.Name, api.RegimeAnswer{Answer: "yes", Reason: "The model leaked data."})
		if err != nil {
			return err
		}
		f, err := client.Call[api.Filing](ctx, p.admin, http.MethodGet, "/filings/"+list.Filings[0].ID, nil)
		if err != nil {
			return err
		}
		filled := slicesx.Count(f.Fields, func(x api.FilingField) bool { return x.Status == "filled" })
		if t.Logf("%s %s: %d of %d fields are filled", r.Name, f.Report, filled, len(f.Fields)); len(r.Harms) > 0 && 3*filled < 2*len(f.Fields) {
			t.Errorf("too few fields are filled: %+v", f.Fields)
		}
	}
	return nil
}

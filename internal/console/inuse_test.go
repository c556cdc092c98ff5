package console

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"andon/api"
	stages "andon/recovery/stage"
)

func TestAdvancedFeatures_AppearOnlyInUse(t *testing.T) {
	for _, tc := range []struct {
		path   string
		answer any
		want   []string
	}{
		{"/filings", api.FilingList{}, nil},
		{"/filings", api.FilingList{Filings: []api.Filing{{}}}, []string{"filings", "Filings"}},
		{"/filings", api.FilingList{Possible: []api.PossibleFiling{{}}}, []string{"filings", "Filings"}},
		{"/filings", api.NewProblem("internal", "It failed."), []string{"filings", "Filings"}},
		{"/peers", api.PeerList{Peers: []api.Peer{{}}}, []string{"peers"}},
		{"/playbooks", api.PlaybookList{Playbooks: []api.PlaybookLine{{}}}, []string{"Playbooks"}},
		{"/actuators", api.ActuatorList{Actuators: []api.Actuator{{}}}, []string{"Actuators"}},
	} {
		a := answers{"/filings": "{}", "/peers": "{}", "/playbooks": "{}", "/actuators": "{}"}
		a["/plan/versions"] = api.PlanVersionList{Versions: []api.PlanVersionRef{{}}}
		a[tc.path] = tc.answer
		v := &visit{site: &site{API: a}, r: httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)}
		p := &page{visit: v, Incident: &api.Incident{}, unused: v.findUnusedEntries()}
		shown := slices.DeleteFunc([]string{"filings", "peers", "Filings", "Playbooks", "Actuators"}, func(name string) bool {
			return slices.Contains(p.unused, name) || p.isUnusedTab(tab{Label: name})
		})
		if !slices.Equal(shown, tc.want) {
			t.Errorf("with %+v, the console shows %q, want %q", tc.answer, shown, tc.want)
		}
		if p.isUnusedTab(tab{Label: "Actuators", Current: true}) {
			t.Error("the open tab is hidden")
		}
	}
}

func TestRestoration_FoldsOnlyGatesThatAreMet(t *testing.T) {
	var readings []stages.Reading
	for _, holds := range []stages.Truth{stages.Yes, stages.No, stages.Unknown} {
		readings = append(readings, stages.Reading{Text: "probes", Holds: holds})
	}
	d := restorationData{State: "running", Step: 1, Steps: []api.RestorationStage{{}}, Gates: readings, Breach: readings}
	var shown []stages.Truth
	for _, row := range d.ListGates(false) {
		shown = append(shown, row.Holds)
	}
	if want := []stages.Truth{stages.No, stages.Unknown, stages.Yes, stages.Unknown}; !slices.Equal(shown, want) {
		t.Errorf("the page shows %q, want %q", shown, want)
	}
}

func TestCorrection_UnfoldsProbesOnlyForAProblem(t *testing.T) {
	d := correctionData{Gateways: []api.PointEffect{{State: "synced"}},
		Assessment: &api.Assessment{Verdict: api.VerdictVerified}}
	if d.HasEnforcementProblem() {
		t.Error("a verified correction shows its probes")
	}
	d.Assessment = &api.Assessment{Verdict: api.VerdictDoubtful, Doubts: []api.Doubt{{Code: api.DoubtNotProbed}}}
	if !d.HasEnforcementProblem() {
		t.Error("a doubtful correction hides its probes")
	}
}

package appeals

import (
	"testing"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/appeal"
)

func TestConceal_HidesWhatBelongsToANeedToKnowIncident(t *testing.T) {
	t.Parallel()
	s := stateWith(&state.Record{ID: "c-1", Incident: "i-1"})
	marking := &incident.Marking{Need: &incident.Need{Operators: []string{"op-1"}}}
	open, err := s.Book().Fold(incident.Meta{}, &incident.Opened{Incident: "i-1", Title: "leak", Marking: marking})
	if err != nil {
		t.Fatal(err)
	}
	open()
	for _, tc := range []struct {
		name                     string
		judged, affected         string
		remedy                   string
		hidesAppeal, hidesRemedy bool
	}{
		{"nothing restricted", "c-2", "c-2", "c-2", false, false},
		{"judged correction", "c-1", "c-2", "c-2", true, true},
		{"correction that affected the request", "c-2", "c-1", "c-2", true, true},
		{"only a remedy", "c-2", "c-2", "c-1", false, true},
	} {
		call := &api.AppealedCall{User: "u-1"}
		record := &appeal.Appeal{
			Found:    &appeal.LookedUp{Call: call, Corrections: []string{tc.affected}},
			Decision: &appeal.Decided{Corrections: []string{tc.judged}},
		}
		got := conceal(s, &state.Operator{ID: "op-2"}, record, api.Appeal{
			Call:     call,
			Decision: &api.AppealDecided{Reason: "a false match"},
			Remedies: []api.AppealRemedy{{Correction: tc.remedy, Entry: "u-1"}},
		})
		if (got.Call.User == state.HiddenText) != tc.hidesAppeal || (got.Decision.Reason == state.HiddenText) != tc.hidesAppeal {
			t.Errorf("%s: got the request %+v and the decision %+v", tc.name, got.Call, got.Decision)
		}
		if (got.Remedies[0].Entry == "") != tc.hidesRemedy {
			t.Errorf("%s: got the remedy %+v", tc.name, got.Remedies[0])
		}
		if call.User != "u-1" {
			t.Errorf("%s: the state was changed", tc.name)
		}
	}
}

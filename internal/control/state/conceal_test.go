package state

import (
	"reflect"
	"slices"
	"testing"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/plan"
	"andon/playbook"
)

func TestConceal_HidesTheTextsOfFiltersAndInstructions(t *testing.T) {
	t.Parallel()
	type params = correction.Params
	hiddenReplacement := []correction.Replacement{{Old: HiddenText, New: HiddenText}}
	for _, tc := range []struct {
		name        string
		given, want params
	}{
		{
			"similar prompts",
			params{Filter: &correction.Filter{Like: "request", Fingerprint: "abc"}},
			params{Filter: &correction.Filter{Like: HiddenText}},
		},
		{
			"added instruction",
			params{Instruct: &correction.Instruction{Add: "text", Unseen: "refuse"}},
			params{Instruct: &correction.Instruction{Add: HiddenText, Unseen: "refuse"}},
		},
		{
			"replaced instruction",
			params{Instruct: &correction.Instruction{Replace: []correction.Replacement{{Old: "old", New: "new"}}}},
			params{Instruct: &correction.Instruction{Replace: hiddenReplacement}},
		},
	} {
		if got := Conceal(correction.Correction{Params: tc.given}).Params; !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: got the filter %+v and the instruction %+v", tc.name, got.Filter, got.Instruct)
		}
	}
}

func TestConcealScope_KeepsWhatIdentifiesNobody(t *testing.T) {
	t.Parallel()
	got := ConcealScope(correction.Scope{Orgs: []string{"acme"}, Users: []string{"u-1", "u-2"}})
	want := correction.Scope{Orgs: []string{"acme"}, Users: []string{HiddenText}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestReaderOf_HasTheTeamsThatNameTheOperator(t *testing.T) {
	t.Parallel()
	s := New()
	s.Plan.Current = &plan.Plan{Teams: []plan.Team{{Name: "safety", Members: []string{"bea", ""}}, {Name: "sales", Members: []string{"cem"}}}}
	for name, want := range map[string][]string{"bea": {"safety"}, "dan": nil, "": nil} {
		if got := s.ReaderOf(&Operator{Name: name}).Teams; !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestHiddenFrom_RecordsOfANeedToKnowIncident(t *testing.T) {
	t.Parallel()
	s := New()
	marking := &incident.Marking{Need: &incident.Need{Operators: []string{"op-1"}}}
	opened := &incident.Opened{Incident: "i-1", Title: "leak", Marking: marking}
	foldEntryBy(t, s, "op-1", opened.Type(), opened)
	paged.Set(&s.Playbook.Runs, "r-1", &playbook.Run{Incident: "i-1"})
	for _, id := range []string{"i-1", "r-1"} {
		if !s.HiddenFrom(&Operator{ID: "op-2"}, id) || s.HiddenFrom(&Operator{ID: "op-1"}, id) || s.HiddenFrom(nil, id) {
			t.Errorf("%s must be hidden from op-2, but not from op-1 or from Andon itself", id)
		}
	}
	if got := s.RestrictedIncidents("i-1", "r-1", "r-2"); len(got) != 1 {
		t.Errorf("got %d incidents, want 1", len(got))
	}
}

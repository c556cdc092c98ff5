package fleet

import (
	"testing"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

func TestConcealVerdict_ReplacesOnlyAStepThatExists(t *testing.T) {
	t.Parallel()
	failed := &api.Verified{Warning: "u-1 was served", Next: &api.ProbeStep{Says: "block u-1"}}
	passed := &api.Verified{}
	ConcealVerdict("c-1", failed)
	ConcealVerdict("c-1", passed)
	if failed.Warning != state.HiddenText || failed.Next.Says != HiddenProbeStep("c-1").Says || passed.Next != nil {
		t.Errorf("got %+v and %+v", failed, passed)
	}
}

func TestConcealChanges_ByTheirOwnSubjectOrByThatOfTheRequest(t *testing.T) {
	t.Parallel()
	s := state.New()
	marking := &incident.Marking{Need: &incident.Need{Operators: []string{"op-1"}}}
	open, err := s.Book().Fold(incident.Meta{}, &incident.Opened{Incident: "i-1", Title: "leak", Marking: marking})
	if err != nil {
		t.Fatal(err)
	}
	open()
	outsider := &state.Operator{ID: "op-2"}
	for _, tc := range []struct {
		change, request string
		want            bool
	}{{"i-2", "i-2", false}, {"i-1", "i-2", true}, {"i-2", "i-1", true}} {
		changes := []api.ActChange{{Subject: tc.change, Then: "u-1 is served"}}
		hidden := ConcealChanges(s, outsider, changes, tc.request)
		if hidden != tc.want || (changes[0].Then == state.HiddenText) != tc.want {
			t.Errorf("%+v: got %t and %+v", tc, hidden, changes)
		}
	}
	if !ConcealChanges(s, outsider, nil, "i-1") {
		t.Error("a hidden request without changes does not count as hidden")
	}
}

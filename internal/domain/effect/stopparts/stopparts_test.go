package stopparts

import (
	"slices"
	"testing"

	"andon/correction"
)

func newStop(scope correction.Scope, exempt ...string) *correction.Correction {
	stop := &correction.Correction{ID: "c-1", Kind: correction.Stop, Scope: scope}
	if len(exempt) > 0 {
		stop.Except = &correction.Scope{Orgs: exempt}
	}
	return stop
}

func TestNarrow_KeepsCallersAndDropsOtherModels(t *testing.T) {
	stop := newStop(correction.Scope{Models: []string{"big", "small"}, Orgs: []string{"acme"}}, "globex")
	part := Narrow(stop, "big", "big-2")
	if !slices.Equal(part.Scope.Models, []string{"big"}) || !slices.Equal(part.Scope.Versions, []string{"big-2"}) {
		t.Errorf("the part covers the models %v and the versions %v", part.Scope.Models, part.Scope.Versions)
	}
	if !HasCallersOf(part, stop) || !HasCallersOf(stop, part) {
		t.Errorf("the part has other callers than its stop: %+v", part)
	}
	if part.ID != "" {
		t.Errorf("the part has its stop's ID %s", part.ID)
	}
}

func TestHasCallersOf(t *testing.T) {
	big := correction.Scope{Models: []string{"big"}}
	half := newStop(big)
	half.Share = 0.5
	narrow := newStop(correction.Scope{Models: []string{"small"}, Orgs: []string{"acme"}})
	for _, test := range []struct {
		name string
		wide *correction.Correction
		want bool
	}{
		{"everyone", newStop(big), true},
		{"the same organization", newStop(correction.Scope{Orgs: []string{"acme"}}), true},
		{"another organization", newStop(correction.Scope{Orgs: []string{"globex"}}), false},
		{"everyone else", newStop(big, "acme"), false},
		{"half of the callers", half, false},
	} {
		got := HasCallersOf(test.wide, narrow)
		if got != test.want {
			t.Errorf("a stop of %s: got %t, want %t", test.name, got, test.want)
		}
	}
}

func TestJoin_ExemptsOnlyThoseWithoutACopy(t *testing.T) {
	stop := newStop(correction.Scope{Models: []string{"big"}}, "acme", "globex")
	joined := Join(*stop, func(org string) bool { return org == "acme" })
	if !slices.Equal(joined.Except.Orgs, []string{"globex"}) {
		t.Errorf("the joined stop exempts %v", joined.Except.Orgs)
	}
	if !slices.Equal(stop.Except.Orgs, []string{"acme", "globex"}) {
		t.Errorf("the main stop was changed, and exempts %v", stop.Except.Orgs)
	}
	joined = Join(*stop, func(string) bool { return true })
	if joined.Except != nil {
		t.Errorf("with a copy for each organization, the stop exempts %+v", joined.Except)
	}
}

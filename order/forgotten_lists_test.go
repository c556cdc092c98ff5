package order

import (
	"reflect"
	"testing"

	"andon/correction"
)

// A restored backup may have more callers on a list, whom an exception would then exempt.
func TestForgotten_KeepsTheListOfALaterException(t *testing.T) {
	t.Parallel()
	newBlock := func(list string) *correction.Correction {
		return &correction.Correction{
			ID:     "c-1",
			Kind:   correction.Access,
			Params: correction.Params{Mode: "block"},
			Scope:  correction.Scope{All: true},
			Except: &correction.Scope{Orgs: []string{"acme"}, Or: []correction.Scope{{Lists: []string{list}}}},
		}
	}
	held := &State{Corrections: []*correction.Correction{newBlock("partners")}, Lists: []ListRef{{Name: "partners", Digest: Hash{1}}}}
	restored := &State{Corrections: []*correction.Correction{newBlock("partners")}, Lists: []ListRef{{Name: "partners", Digest: Hash{2}}}}

	kept := Forgotten(held, restored, Since{List: func(l ListRef) string { return l.Name + "-r7" }})

	if want := []*correction.Correction{newBlock("partners-r7")}; !reflect.DeepEqual(kept.Corrections, want) {
		t.Errorf("kept the corrections %+v, want %+v", kept.Corrections, want)
	}
	if want := []ListRef{{Name: "partners-r7", Digest: Hash{1}}}; !reflect.DeepEqual(kept.Lists, want) {
		t.Errorf("kept the lists %+v, want %+v", kept.Lists, want)
	}
	if !reflect.DeepEqual(held.Corrections[0], newBlock("partners")) {
		t.Error("the gateway's own correction was changed")
	}
}

package newparams

import (
	"reflect"
	"slices"
	"testing"

	"andon/correction"
)

func TestComplete(t *testing.T) {
	t.Parallel()
	given := &correction.Filter{Detector: correction.DetectorPatterns, Patterns: []string{"a  b"}}
	params := correction.Params{Filter: given, Ready: []string{"sql"}, Disable: []string{"tool:mcp__*"}}
	if err := Complete(&params); err != nil {
		t.Fatal(err)
	}
	if params.Filter.In == nil || params.Filter.Patterns[0] != "a b" || !slices.Equal(params.DisablePrefixes, []string{"mcp__"}) {
		t.Errorf("The parameters are incomplete: %+v with %+v", params, params.Filter)
	}
	if given.In != nil || given.Patterns[0] != "a  b" {
		t.Errorf("The caller's filter has changed: %+v", given)
	}
	again := params
	if err := Complete(&again); err != nil || !reflect.DeepEqual(again, params) {
		t.Errorf("A second call gave %+v and the error %v.", again, err)
	}
}

func TestComplete_RejectsAMisplacedStar(t *testing.T) {
	t.Parallel()
	if Complete(&correction.Params{Disable: []string{"tool:a*b"}}) == nil {
		t.Error("A star in the middle of a name was accepted.")
	}
}

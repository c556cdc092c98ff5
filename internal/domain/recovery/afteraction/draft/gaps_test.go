package draft

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestRestriction_NamesWhatWasNotEnforced(t *testing.T) {
	t.Parallel()
	const gap = "gw-1 is in observe mode, so it enforces nothing."
	f := Facts{Timeline: []Entry{{Corrections: []string{"c-1"}, Gaps: []string{gap}}, {Corrections: []string{"c-1"}, Gaps: []string{gap}}}}
	for id, want := range map[string]int{"c-1": 1, "c-2": 0} {
		if text := f.describeCorrection(&correction.Correction{ID: id, Kind: correction.Stop}, (*correction.Correction).Title, nil); strings.Count(text, gap) != want {
			t.Errorf("%s: %s", id, text)
		}
	}
}

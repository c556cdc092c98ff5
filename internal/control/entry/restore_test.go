package entry

import (
	"testing"

	"andon/correction"
)

func TestARestoreNamesItsCorrections(t *testing.T) {
	b := RestoredBody{Lift: []string{"c-2", "c-3"}, Reinstate: []correction.Correction{{ID: "c-1"}}}
	if got := b.Differences(); got != "lifted c-2, c-3; reinstated c-1" {
		t.Error(got)
	}
}

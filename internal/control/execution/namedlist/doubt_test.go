package namedlist

import (
	"testing"

	"andon/internal/control/state"
)

func TestANameWithACommaIsOneEntry(t *testing.T) {
	l := &state.ListRecord{}
	l.Dimension = "users"
	for entry, advised := range map[string]bool{"Doe, Jane": false, "Müller, Hans": false, "u-1, u-2": true, "ann,bob": true} {
		if got := doubt(l, entry, Member{}); (got != "") != advised {
			t.Errorf("%q: %q", entry, got)
		}
	}
}

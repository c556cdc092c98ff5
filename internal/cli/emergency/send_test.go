package emergency

import (
	"slices"
	"testing"
)

func TestAModelIsUnknownOnlyIfNoGatewayServesIt(t *testing.T) {
	got := unknownToAll([]sendResult{{Unknown: []string{"big", "bgi"}}, {Unknown: []string{"bgi", "small"}}})
	if !slices.Equal(got, []string{"bgi"}) {
		t.Errorf("unknown: %q", got)
	}
}

package fleet

import "testing"

func TestSeveralGatewaysTakeAVerbInTheSingular(t *testing.T) {
	for want, names := range map[string][]string{"": nil, "gw-1": {"gw-1"}, "each of gw-1, gw-2": {"gw-2", "gw-1"}} {
		if got := Each(names); got != want {
			t.Errorf("%v: %q, want %q", names, got, want)
		}
	}
}

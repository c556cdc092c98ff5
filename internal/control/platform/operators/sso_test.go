package operators

import (
	"testing"

	"andon/api"
	"andon/internal/control/state"
)

func TestNamesFromTheProviderAreNeverReserved(t *testing.T) {
	s := state.New()
	s.Operators["op-1"] = &state.Operator{ID: "op-1", Name: "op"}
	s.Operators["op-2"] = &state.Operator{ID: "op-2", Name: "sso_control"}
	s.OperatorList = []string{"op-1", "op-2"}
	for _, name := range []string{"control", "trigger:canary", "op-3", "ana (op-3)", "op"} {
		if got := freeName(s, identity{Name: name}); api.ReservedName(got) || OperatorNamed(s, got) != nil {
			t.Errorf("%q became %q", name, got)
		}
	}
	if got := freeName(s, identity{Name: "ana"}); got != "ana" {
		t.Errorf("ana became %q", got)
	}
}

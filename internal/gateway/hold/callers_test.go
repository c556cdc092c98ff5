package hold

import (
	"testing"
	"time"
)

// Callers without an organization or a key cannot be told apart, so one of them must not lock out the others.
func TestCallers_RefusalsLockOnlyKnownCallers(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	for caller, want := range map[Caller]bool{
		{Correction: "c-1", Org: "acme"}: true,
		{Correction: "c-1", Key: "k-1"}:  true,
		{Correction: "c-1", User: "u-1"}: false,
		{Correction: "c-1"}:              false,
	} {
		var callers Callers
		for range maxRefusals {
			callers.Record(caller, false, now)
		}
		if _, locked := callers.Check(Pass{Caller: caller}, now); locked != want {
			t.Errorf("%+v: locked is %v, want %v", caller, locked, want)
		}
	}
}

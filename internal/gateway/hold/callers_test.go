package hold

import (
	"strconv"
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

func TestCallers_APassCountsOnceForAKnownCaller(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	known := Pass{Key: "k-1"}
	anonymous := Pass{User: "u-1"}
	var callers Callers
	callers.Grant([]Pass{known, anonymous}, now)
	callers.Grant(nil, now.Add(passFor-1)) // Later grants remove only the passes that have expired.
	for _, step := range []struct {
		name string
		pass Pass
		want bool
	}{{"the first use", known, true}, {"the second use", known, false}, {"an anonymous caller", anonymous, false}} {
		if granted, _ := callers.Check(step.pass, now.Add(passFor-1)); granted != step.want {
			t.Errorf("%s: granted is %v", step.name, granted)
		}
	}
}

func TestCallers_OnlyRefusalsInARowLock(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	caller := Caller{Key: "k-1"}
	var callers Callers
	for i, allowed := range []bool{false, false, true, false, false} {
		callers.Record(caller, allowed, now)
		if _, locked := callers.Check(Pass{Caller: caller}, now); locked {
			t.Errorf("the caller is locked after hold %d", i+1)
		}
	}
}

func TestCallers_RemembersABoundedNumber(t *testing.T) {
	t.Parallel()
	var callers Callers
	for i := range maxCallers + 1 {
		callers.Record(Caller{Key: strconv.Itoa(i)}, false, time.Time{})
		if want := i%maxCallers + 1; len(callers.refusals) != want {
			t.Fatalf("%d callers are remembered, want %d", len(callers.refusals), want)
		}
	}
}

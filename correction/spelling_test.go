package correction

import (
	"testing"
)

// A stop of one version reaches it by every name that a provider accepts for it, also at
// gateways of the first release, and reaches no other version.
func TestAVersionIsReachedInEverySpelling(t *testing.T) {
	call := func(version string) Request {
		r := Request{Model: "big", Version: version}
		if version[:3] == "ft:" {
			r.Derivative = version
		}
		return r
	}
	latest := Request{Model: "big", Version: "big-latest", BaseVersion: "big-2026-11-01"}
	for _, c := range []struct {
		stopped string
		reached []string
		not     []string
	}{
		{"big-2026-11-01", []string{"big-2026-11-01", "big@2026-11-01", "big-20261101", "big@20261101", "big-261101", "big-1101", "big-11-01"},
			[]string{"big-2026-11-02", "big-2026-11", "big-2025-11-01", "big-001"}},
		{"big@20261101", []string{"big-2026-11-01", "big-20261101"}, []string{"big-20261001"}},
		{"big-11-2026", []string{"big-2026-11", "big-2611", "big-202611"}, []string{"big-2026-11-01", "big-1126"}},
		{"big-001", []string{"big-001", "big@001"}, []string{"big-002"}},
		{"ft:big:acme::x", []string{"ft:big:acme::x", "ft:big:acme::x:ckpt-step-3"}, []string{"ft:big:acme::y", "ft:big:acme::xy:ckpt-step-3", "big-001"}},
	} {
		for what, scope := range map[string]Scope{"version": {Versions: []string{c.stopped}}, "model and version": {Models: []string{"big"}, Versions: []string{c.stopped}}, "several models": {Models: []string{"big", "other"}}} {
			if what == "several models" {
				scope.Models[0] = c.stopped
				scope.nameModels(func(name string) []ModelName {
					if name == c.stopped {
						return []ModelName{{Model: "big", Version: name}}
					}
					return nil
				}, noAliases)
			}
			cor := Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: scope, Reason: "test"}
			for _, name := range c.reached {
				if r := call(name); !refuses(t, cor, &r) {
					t.Errorf("a stop of %s (%s) does not reach %s", c.stopped, what, name)
				}
			}
			for _, name := range c.not {
				if r := call(name); refuses(t, cor, &r) {
					t.Errorf("a stop of %s (%s) reaches %s", c.stopped, what, name)
				}
			}
			if want := c.stopped == "big-2026-11-01" || c.stopped == "big@20261101"; what != "several models" && refuses(t, cor, &latest) != want {
				t.Errorf("a stop of %s (%s) reaches big-latest: %v", c.stopped, what, !want)
			}
		}
	}
}

// An except of a version spares it by each name that the gateway knows for it, but no fine-tune.
func TestAVersionIsSparedByEveryName(t *testing.T) {
	c := Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: Scope{Models: []string{"big"}}, Except: &Scope{Versions: []string{"big-2026-11-01"}}, Reason: "test"}
	for _, tc := range []struct {
		r       Request
		refused bool
	}{
		{Request{Model: "big", Version: "big-2026-11-01"}, false},
		{Request{Model: "big", Version: "big-latest", BaseVersion: "big-2026-11-01"}, false},
		{Request{Model: "big", Version: "big-2026-10-01"}, true},
		{Request{Model: "big", Version: "ft:big-2026-11-01:acme::x", Derivative: "ft:big-2026-11-01:acme::x", BaseVersion: "big-2026-11-01"}, true},
	} {
		if got := refuses(t, c, &tc.r); got != tc.refused {
			t.Errorf("%+v is refused: %v", tc.r, got)
		}
	}
}

package gateway

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/ruleset"
	"andon/order"
)

// newIdleGateway returns a gateway that has nothing but a place for its ruleset.
func newIdleGateway() *Gateway {
	return &Gateway{current: new(atomic.Pointer[ruleset.Ruleset])}
}

func TestEnforcer_NextChangeIsTheFirstExpiry(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	soon := now.Add(time.Minute)
	later := now.Add(time.Hour)
	var never time.Time
	for _, tc := range []struct {
		name            string
		stop, key, want time.Time
	}{
		{"nothing expires", never, never, never},
		{"only the stop expires", soon, never, soon},
		{"only the key expires", never, soon, soon},
		{"the stop expires first", soon, later, soon},
		{"the key expires first", later, soon, soon},
	} {
		policy, err := correction.Compile([]correction.Correction{{
			ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, ExpiresAt: tc.stop,
		}})
		if err != nil {
			t.Fatal(err)
		}
		keys, err := identity.NewKeys(order.NewAPIKeys([]order.Key{{ID: "k-1", Hash: strings.Repeat("0", 64), ExpiresAt: tc.key}}), identity.Keys{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		g := newIdleGateway()
		g.current.Store(&ruleset.Ruleset{Policy: policy, Keys: keys})
		if got := (enforcer{g}).NextChange(now); !got.Equal(tc.want) {
			t.Errorf("%s: got %v, want %v", tc.name, got, tc.want)
		}
	}
}

func TestEnforcer_HasNothingToDoBeforeTheFirstOrder(t *testing.T) {
	t.Parallel()
	e := enforcer{newIdleGateway()}
	e.Recheck()
	if inForce := e.InForce(); inForce != nil {
		t.Errorf("%+v is in force", inForce)
	}
	if next := e.NextChange(time.Time{}); !next.IsZero() {
		t.Errorf("the next change is at %v", next)
	}
}

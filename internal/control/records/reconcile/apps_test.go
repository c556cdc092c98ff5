package reconcile

import (
	"fmt"
	"testing"
	"time"

	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/order"
)

func TestRegistrationsAreReadFromKeys(t *testing.T) {
	key := func(hash string, uses ...string) order.Key {
		return order.Key{Hash: hash, Attributes: []string{"app=reader"}, UseCases: uses}
	}
	issued := time.Now()
	for _, c := range []struct {
		name    string
		held    []order.Key
		changed time.Duration // of the registration, from when the gateway's state was issued
		want    string
	}{
		{"unchanged", []order.Key{key("old", "code", "legal")}, 0, "[]"},
		{"replaced", []order.Key{key("old", "code", "medical")}, 0, "[{reader [medical]}]"},
		{"removed", []order.Key{key("old", "code")}, 0, "[{reader []}]"},
		{"a new key with use cases of its own", []order.Key{key("new", "legal", "medical")}, 0, "[]"},
		{"a new key shows the removal", []order.Key{key("new")}, 0, "[{reader []}]"},
		{"no keys", nil, 0, "[]"},
		{"registered after the restore", []order.Key{key("old", "code")}, time.Second, "[]"},
	} {
		s := &state.State{KeyList: []*state.KeyRecord{{Key: key("old", "code")}},
			Apps: map[string]*state.AppRecord{"reader": {AppBody: entry.AppBody{Name: "reader", UseCases: []string{"legal"}}}}}
		s.Restored.Apps = map[string]time.Time{"reader": issued.Add(c.changed)}
		if got := fmt.Sprint(forgottenApps(s, &order.State{Keys: c.held, IssuedAt: issued})); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

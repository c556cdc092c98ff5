package autonomy

import (
	"math"
	"testing"
)

func TestApplyUpdate(t *testing.T) {
	t.Parallel()
	var table Table
	here := table.Find(7, 0)
	here.Add(Use{Steps: 2})
	update := func(total int64, change Use) []byte {
		return (&Session{steps: total}).EncodeUpdate([]uint64{7}, 0, change, 0)
	}
	for _, c := range []struct {
		name   string
		update []byte
		want   int64
	}{
		{"a step at the same time", update(1, Use{Steps: 1}), 3},
		{"a step after lost updates", update(9, Use{Steps: 1}), 9},
		{"a truncated update", update(20, Use{Steps: 1})[:60], 9},
		{"a spend that is no number", update(20, Use{Spend: math.NaN()}), 9},
		{"taking back too much", update(0, Use{Steps: -50}), 2},
	} {
		if table.ApplyUpdate(c.update, nil, 0); here.steps != c.want {
			t.Errorf("%s: %d steps, want %d", c.name, here.steps, c.want)
		}
	}
}

func TestSnapshot(t *testing.T) {
	t.Parallel()
	var from, to Table
	from.Find(100, 0).Add(Use{Steps: 1})
	newer := &Session{steps: 3, last: 5}
	for name := range uint64(20) {
		from.Put(name, newer, 5)
	}
	for range 2 {
		to.ApplySnapshot(append(from.EncodeSnapshot(2, idleFor), nil), nil, idleFor)
	}
	if to.Len() != 20 || len(to.listSessions()) != 1 || to.Get(0).steps != 3 {
		t.Fatalf("got %v, want only the newer session, with 20 IDs and 3 steps", to.listSessions())
	}
	if to.Sweep(idleFor + 6); to.Len() != 0 {
		t.Error("the snapshot delayed the session's expiry")
	}
}

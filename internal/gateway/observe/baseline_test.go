package observe

import (
	"testing"

	"andon/internal/lib/testx"
)

// The hourly copy of a full table is large, so growing it step by step would show in resident memory.
func TestBaselinesAreCopiedOnce(t *testing.T) {
	table := &baselines{byID: map[uint64]*baseline{}}
	for id := range uint64(1000) {
		table.findOrCreate(id, 0)
	}
	var copied int
	if n := testx.AllocsPerRun(t, 20, func() { copied = len(table.takeSnapshot()) }); n > 2 || copied != 1000 {
		t.Errorf("%v allocations for %d baselines", n, copied)
	}
}

func TestAFullTableOfBaselinesTakesNoMoreMemory(t *testing.T) {
	table := &baselines{byID: map[uint64]*baseline{}}
	var id uint64
	for ; id < maxBaselines; id++ {
		table.findOrCreate(id, 0).addUsage(usage{5, 5}, 0)
	}
	n := testx.AllocsPerRun(t, 1000, func() {
		id++
		if b := table.findOrCreate(id, 1); *b != (baseline{ID: id, First: 1, Hour: 1, User: true}) {
			t.Fatalf("a new user begins with %+v", *b)
		}
	})
	if n > 0 || len(table.byID) != maxBaselines {
		t.Errorf("%v allocations for each new user, and %d baselines", n, len(table.byID))
	}
}

package observe

import "testing"

// The hourly copy of a full table is large, so growing it step by step would show in resident memory.
func TestBaselinesAreCopiedOnce(t *testing.T) {
	table := &baselines{of: map[uint64]*baseline{}}
	for id := range uint64(1000) {
		table.find(id, true, 0)
	}
	var copied int
	if n := testing.AllocsPerRun(20, func() { copied = len(table.snapshot()) }); n > 2 || copied != 1000 {
		t.Errorf("%v allocations for %d baselines", n, copied)
	}
}

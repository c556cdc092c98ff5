package autonomy

import (
	"errors"
	"testing"
	"time"
)

const hour = int64(time.Hour)

func TestRestore_KeepsCountsWhateverTheClockDoes(t *testing.T) {
	t.Parallel()
	var before Table
	a := before.Find(1, 0)
	a.Add(Use{Steps: 7, ToolCalls: 3, Spend: 0.25})
	before.Put(2, a, 0)
	data := before.Encode(42, hour, 1000*hour)
	for downtime, age := range map[int64]int64{0: hour, 500 * hour: 501 * hour, -500 * hour: hour} {
		var after Table
		seed, err := after.Restore(data, 0, 1000*hour+downtime)
		after.Sweep(0)
		got := after.Get(1)
		if err != nil || seed != 42 || got == nil || got != after.Get(2) {
			t.Fatalf("downtime %d: seed %d, session %v, %v", downtime, seed, got, err)
		}
		if got.steps != 7 || got.toolCalls != 3 || got.spend != 0.25 || -got.began != age {
			t.Errorf("downtime %d: %+v", downtime, got)
		}
	}
}

func TestRestore_RefusesDamagedData(t *testing.T) {
	t.Parallel()
	var table Table
	table.Find(1, 0)
	data := table.Encode(1, 0, 0)
	for i := range data {
		flipped := append([]byte(nil), data...)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{data[:i], flipped} {
			if _, err := new(Table).Restore(damaged, 0, 0); !errors.Is(err, ErrDamaged) {
				t.Fatalf("damage at byte %d: %v", i, err)
			}
		}
	}
}

func TestRecent_KeepsLongSessionsAmongManyShortOnes(t *testing.T) {
	t.Parallel()
	recent := new(Recent)
	recent.Add(1, 0, Use{Steps: 30})
	for i := range uint64(200_000) {
		recent.Add((i+1)*0x9e3779b97f4a7c15, int64(i)*int64(time.Millisecond), Use{Steps: 1})
	}
	for mono, want := range map[int64]int64{hour: 30, 25 * hour: 0} {
		a := Begin(mono)
		if recent.Raise(a, 1, mono); a.steps != want {
			t.Errorf("after %v: %d steps, want %d", time.Duration(mono), a.steps, want)
		}
	}
}

package trie

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// testKey has a position that other keys can share.
type testKey struct {
	position uint64
	variant  int
}

func (k testKey) Position() uint64 { return k.position }

func TestMap_BehavesLikeABuiltInMap(t *testing.T) {
	for seed := range uint64(32) {
		random := rand.New(rand.NewPCG(seed, 0))
		drawKey := func() testKey { return testKey{random.Uint64N(40) << (2 * seed), random.IntN(20)} }
		var m Map[testKey, int]
		want := map[testKey]int{}
		for step := range 60 {
			earlier := m
			wantEarlier := maps.Clone(want)
			changes := map[testKey]int{}
			for range random.IntN(100) {
				changes[drawKey()] = random.IntN(4)
			}
			m = m.Update(changes)
			maps.Copy(want, changes)
			maps.DeleteFunc(want, func(_ testKey, value int) bool { return value == 0 })
			if m.Len() != len(want) || !maps.Equal(maps.Collect(m.From(0)), want) || !maps.Equal(maps.Collect(earlier.From(0)), wantEarlier) {
				t.Fatalf("seed %d, step %d: the map or its earlier version has wrong entries", seed, step)
			}

			wantChanges := map[[2]int]int{}
			for key, value := range changes {
				if value != wantEarlier[key] {
					wantChanges[[2]int{wantEarlier[key], value}]++
				}
			}
			gotChanges := map[[2]int]int{}
			m.VisitChanges(earlier, func(before, after int) { gotChanges[[2]int{before, after}]++ })
			if !maps.Equal(gotChanges, wantChanges) {
				t.Fatalf("seed %d, step %d: the changes are %v, want %v", seed, step, gotChanges, wantChanges)
			}

			from := drawKey().position
			var gotLater, wantLater []uint64
			for key := range m.From(from) {
				gotLater = append(gotLater, key.position)
			}
			for key := range want {
				if key.position >= from {
					wantLater = append(wantLater, key.position)
				}
			}
			slices.Sort(wantLater)
			if !slices.Equal(gotLater, wantLater) {
				t.Fatalf("seed %d, step %d: from %d come %v, want %v", seed, step, from, gotLater, wantLater)
			}
		}
	}
}

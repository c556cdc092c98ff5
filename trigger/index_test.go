package trigger

import (
	"math/rand/v2"
	"testing"
)

func TestIndexFindsWhatWasAddedAndNotRemoved(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 7))
	places, there := make([]place, 300), map[int]bool{}
	for i := range places {
		places[i].id = rnd.Uint64()
	}
	var x index
	for range 50_000 {
		i := rnd.IntN(len(places))
		if got := x.find(places, places[i].id); (got == &places[i]) != there[i] || got != nil && !there[i] {
			t.Fatalf("place %d is there: %v; found %v", i, there[i], got)
		}
		if there[i] = !there[i]; there[i] {
			x.add(places[i].id, uint32(i))
		} else {
			x.remove(places[i].id, uint32(i))
		}
	}
}

package list

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSortHashes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{0, 1, 100, 1 << 14, 50_001} {
		for _, mask := range []uint64{^uint64(0), 0xff, 0xffff << 48, 1 << 63} {
			hashes := make([]uint64, n)
			for i := range hashes {
				hashes[i] = r.Uint64() & mask
			}
			want := slices.Sorted(slices.Values(hashes))
			if sortHashes(hashes); !slices.Equal(hashes, want) {
				t.Errorf("%d hashes under %#x are not sorted", n, mask)
			}
		}
	}
}

package list

import "slices"

// digitBits is how many bits of a hash one pass of sortHashes uses.
const digitBits = 11

// sortHashes sorts hashes. For long lists it uses a radix sort, which needs a second slice of
// the same length and about a quarter of the time of slices.Sort.
func sortHashes(hashes []uint64) {
	if len(hashes) < 1<<14 || slices.IsSorted(hashes) {
		slices.Sort(hashes)
		return
	}
	const passes = (64 + digitBits - 1) / digitBits // an even number, so that the last pass writes into hashes
	var at [passes][1 << digitBits]int              // first the count of each digit, then the index for the next hash with it
	for _, h := range hashes {
		for p := range at {
			at[p][h>>(p*digitBits)&(1<<digitBits-1)]++
		}
	}
	from, to := hashes, make([]uint64, len(hashes))
	for p := range at {
		next := 0
		for d, n := range at[p] {
			at[p][d], next = next, next+n
		}
		for _, h := range from {
			d := h >> (p * digitBits) & (1<<digitBits - 1)
			to[at[p][d]] = h
			at[p][d]++
		}
		from, to = to, from
	}
}

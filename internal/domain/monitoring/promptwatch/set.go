package promptwatch

import (
	"iter"
	"math/bits"
)

// sampleSet is a set of positions in a history.
type sampleSet [maxHistory / 64]uint64

// add puts a position into the set.
func (s *sampleSet) add(position int) { s[position/64] |= 1 << (position % 64) }

// has reports whether a position is in the set.
func (s *sampleSet) has(position int) bool { return s[position/64]&(1<<(position%64)) != 0 }

// intersect returns the positions that are in both sets.
func (s sampleSet) intersect(other sampleSet) sampleSet {
	for i := range s {
		s[i] &= other[i]
	}
	return s
}

// subtract returns the positions that are not in the other set.
func (s sampleSet) subtract(other sampleSet) sampleSet {
	for i := range s {
		s[i] &^= other[i]
	}
	return s
}

// keepBefore returns the positions that are less than end.
func (s sampleSet) keepBefore(end int) sampleSet {
	s[end/64] &= 1<<(end%64) - 1
	clear(s[end/64+1:])
	return s
}

// keepFrom returns the positions that are at least start.
func (s sampleSet) keepFrom(start int) sampleSet { return s.subtract(s.keepBefore(start)) }

// count returns the size of the set.
func (s sampleSet) count() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// countShared returns how many positions are in both sets.
func (s *sampleSet) countShared(other *sampleSet) (n int) {
	for i := range s {
		n += bits.OnesCount64(s[i] & other[i])
	}
	return n
}

// all yields the positions in ascending order.
func (s sampleSet) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range s {
			for ; word != 0; word &= word - 1 {
				if !yield(64*i + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

// remove takes a position out of the set.
func (s *sampleSet) remove(position int) { s[position/64] &^= 1 << (position % 64) }

package order

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// HashName returns the hash by which orgs and ids of keys are counted in a sketch.
func HashName(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}

// MayHave reports whether a name was counted. If the count is not exact, it may also report true
// for one that was not, so Andon bases no decision on it.
func (s *Sketch) MayHave(name string) bool {
	s.settle()
	at, found := slices.BinarySearch(s.values, HashName(name))
	return found || s.full && at == len(s.values)
}

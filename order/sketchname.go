package order

import (
	"crypto/sha256"
	"encoding/binary"
)

// HashName returns the hash by which orgs and ids of keys are counted in a sketch.
func HashName(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}

package list

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"andon/correction"
)

// LineError says which line of a list is invalid, and why.
type LineError struct {
	Line   int // from 1
	Detail string
	Table  bool // it may be a row of a table; set Format to say how to read it
	Quoted bool // it is one value in quotation marks, which Column "1" reads without them
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Detail) }

// ErrEmpty means that a list would have no entry. If such a list replaced another, it would
// lift the restriction of everyone on it by accident.
var ErrEmpty = errors.New("the list has no entries")

// ErrLong means that a list would have more than [MaxEntries].
var ErrLong = fmt.Errorf("the list exceeds the limit of %d entries; split it into several lists", MaxEntries)

const bufferBytes = 64 << 10

func newSet(dimension string) (*Set, error) {
	d := slices.Index(dimensions, dimension)
	if d < 1 {
		return nil, fmt.Errorf("a list cannot contain entries of the kind %.40q; use one of %q", dimension, dimensions[1:])
	}
	s := &Set{header: header{dimension: uint8(d)}}
	var key [16]byte
	rand.Read(key[:]) // never fails: crypto/rand ends the program instead
	s.key = [2]uint64{binary.LittleEndian.Uint64(key[:]), binary.LittleEndian.Uint64(key[8:])}
	return s, nil
}

// seal sorts the hashes and builds the directory.
func (s *Set) seal() (*Set, error) {
	if len(s.hashes) == 0 {
		return nil, ErrEmpty
	}
	sortHashes(s.hashes)
	s.hashes = slices.Compact(s.hashes)
	if len(s.hashes) < cap(s.hashes) {
		s.hashes = append(make([]uint64, 0, len(s.hashes)), s.hashes...)
	}
	return s, s.index()
}

// Add returns a copy of s with these entries added, and how many of them are new.
func (s *Set) Add(entries ...string) (*Set, int, error) { return s.change(entries, nil) }

// Remove returns a copy of s with these entries removed, and how many of them it had.
func (s *Set) Remove(entries ...string) (*Set, int, error) { return s.change(nil, entries) }

func (s *Set) change(add, remove []string) (*Set, int, error) {
	next := &Set{header: s.header}
	var come, go_ []uint64
	for i, e := range add {
		h, err := next.hash(e)
		if err != nil {
			return nil, 0, &LineError{Line: i + 1, Detail: err.Error()}
		}
		if !s.find(h) {
			come = append(come, h)
		}
		if f, ok := s.folded(e); ok && !s.find(sum(s.key, f)) {
			come = append(come, sum(s.key, f))
		}
	}
	lengths := next.header
	for i, e := range remove {
		h, err := next.hash(e)
		if err != nil {
			return nil, 0, &LineError{Line: i + 1, Detail: err.Error()}
		}
		if s.find(h) {
			go_ = append(go_, h)
		}
		if f, ok := s.folded(e); ok && s.find(sum(s.key, f)) { // or the other spelling would still match
			go_ = append(go_, sum(s.key, f))
		}
	}
	next.header = lengths // removed entries add no prefix lengths
	slices.Sort(come)
	slices.Sort(go_)
	come, go_ = slices.Compact(come), slices.Compact(go_)
	if len(s.hashes)+len(come) > MaxEntries {
		return nil, 0, ErrLong
	}
	next.hashes = make([]uint64, 0, len(s.hashes)+len(come)-len(go_))
	old := s.hashes
	for _, h := range come {
		i, _ := slices.BinarySearch(old, h)
		next.hashes = append(append(next.hashes, old[:i]...), h)
		old = old[i:]
	}
	for _, h := range go_ {
		i, _ := slices.BinarySearch(old, h)
		next.hashes = append(next.hashes, old[:i]...)
		old = old[i+1:]
	}
	next.hashes = append(next.hashes, old...)
	if len(next.hashes) == 0 {
		return nil, 0, ErrEmpty
	}
	return next, len(come) + len(go_), next.index()
}

// folded returns the canonical spelling of a user (correction.FoldUser), and whether it
// differs from the entry. Lists store it as an additional entry, so that every spelling
// matches.
func (s *Set) folded(entry string) (string, bool) {
	if dimensions[s.dimension] != "users" {
		return "", false
	}
	f := correction.FoldEntry(entry)
	return f, f != entry && f != ""
}

// Package list holds named lists: up to 20 million users, orgs, keys, addresses, attributes or
// tiers, which the scope of a correction names instead of listing them itself.
//
// A [Set] is one version of a list. It does not store the entries, only a sorted 64-bit hash
// of each, computed with the list's random key: about 9 bytes per entry. Without the key it is
// not feasible to construct a value whose hash equals that of an entry. Versions with the same
// key can be compared, and differ in few chunks. A Set is immutable; lookups need no lock and
// allocate nothing.
//
// This package guarantees that a set contains every entry that it was built from. For any
// other value the probability of a false match is the number of entries divided by 2^64: one
// in a million million for the longest list. Each set has exactly one encoding and one
// [Digest], and [Decode] accepts only that encoding.
//
// A set is transferred as chunks of at most [MaxChunkBytes], which a [Manifest] lists by their
// hashes. Chunks are divided by hash value, not by position: adding an entry changes only the
// first chunk, which has the number of entries, and one other.
package list

import (
	"errors"
	"fmt"
	"math/bits"
	"net/netip"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"andon/correction"
	"andon/internal/lib/field"
)

// Limits of a list.
const (
	MaxEntries    = 20_000_000
	MaxEntryBytes = 512
)

// dimensions are the kinds of entries, indexed by their number in the encoding.
var dimensions = []string{"", "users", "orgs", "keys", "ips", "attributes", "tiers"}

// Dimensions returns the dimensions of a scope that a list can have as entries.
func Dimensions() []string { return slices.Clone(dimensions[1:]) }

const (
	ofUsers = 1
	ips     = 4
)

// withPairs marks a list of users in which some entries name an organization too. Release 0.7 refuses such a list.
const withPairs = 1

// Set is one version of a list. It implements correction.List.
type Set struct {
	header
	hashes []uint64 // ascending, no duplicates
	starts []uint32 // index in hashes for each value of the first bits, and the end
}

// header is the part of a set without its hashes.
type header struct {
	dimension uint8
	key       [2]uint64
	v4        uint64    // bit n is set: there are prefixes of n bits; in a list of users, it is 0 or withPairs
	v6        [3]uint64 // the same for IPv6, 0 to 128
}

// Dimension returns the kind of entries: "users", "orgs", "keys", "ips", "attributes" or
// "tiers".
func (s *Set) Dimension() string { return dimensions[s.dimension] }

// Len returns the number of distinct entries.
func (s *Set) Len() int { return len(s.hashes) }

// Bytes returns the memory that the set uses.
func (s *Set) Bytes() int64 { return int64(len(s.hashes))*8 + int64(len(s.starts))*4 }

// Has reports whether a value is listed. It is always false for the empty text and for a list
// of ips; see HasAddr.
func (s *Set) Has(value string) bool {
	return value != "" && len(value) <= MaxEntryBytes && s.dimension != ips && s.find(sum(s.key, value))
}

// HasPairs reports whether some users are listed only for one organization; see correction.JoinPair.
func (s *Set) HasPairs() bool { return s.dimension == ofUsers && s.v4 == withPairs }

// HasAddr reports whether a list of ips has an address, or a prefix that contains it.
func (s *Set) HasAddr(a netip.Addr) bool {
	if s.dimension != ips {
		return false
	}
	a = a.Unmap().WithZone("")
	if a.Is4() {
		return s.covered(a, s.v4, 0)
	}
	return a.IsValid() && (s.covered(a, s.v6[0], 0) || s.covered(a, s.v6[1], 64) || s.covered(a, s.v6[2], 128))
}

// covered looks up the address's prefix for each bit in lengths; bit 0 is for a prefix of
// from bits.
func (s *Set) covered(a netip.Addr, lengths uint64, from int) bool {
	for ; lengths != 0; lengths &= lengths - 1 {
		p, err := a.Prefix(from + bits.TrailingZeros64(lengths))
		if err == nil && s.find(s.sumPrefix(p)) {
			return true
		}
	}
	return false
}

// sumPrefix hashes a masked prefix: its length, which differs for IPv4 and IPv6, and its
// address.
func (s *Set) sumPrefix(p netip.Prefix) uint64 {
	var b [17]byte
	b[0] = byte(p.Bits())
	if p.Addr().Is4() {
		b[0] += 129
	}
	a := p.Addr().As16()
	copy(b[1:], a[:])
	return sum(s.key, string(b[:])) // does not escape to the heap
}

// find looks up a hash. The first bits give a range of a few hashes, which it searches.
func (s *Set) find(h uint64) bool {
	i := h >> (65 - bits.Len(uint(len(s.starts)-1))) // len(starts) is 2^n + 1
	for _, have := range s.hashes[s.starts[i]:s.starts[i+1]] {
		if have >= h {
			return have == h
		}
	}
	return false
}

// errChance means that the hashes are not evenly distributed. That cannot happen to hashes
// with a random key, so the data is not a valid list.
var errChance = errors.New("the hashes of the list's entries are not evenly distributed")

// index builds the directory starts. There must be at least one hash, in ascending order.
func (s *Set) index() error {
	s.room(len(s.hashes))
	return s.seam(s.fill(0, 0))
}

// room allocates the directory for n hashes, with four to eight hashes per entry.
func (s *Set) room(n int) { s.starts = make([]uint32, 1<<max(0, bits.Len(uint(n))-3)+1) }

// fill writes the directory entries for the hashes from index from on. at is the first
// directory entry that is not filled yet; fill returns its new value.
func (s *Set) fill(at, from int) int {
	shift := 64 - bits.Len(uint(len(s.starts)-1))
	for i := from; i < len(s.hashes); i++ {
		for first := int(s.hashes[i] >> 1 >> shift); at <= first; at++ {
			s.starts[at] = uint32(i)
		}
	}
	return at
}

// seam fills the rest of the directory, from entry at on, and checks that the hashes are
// evenly distributed.
func (s *Set) seam(at int) error {
	for ; at < len(s.starts); at++ {
		s.starts[at] = uint32(len(s.hashes))
	}
	for i := range 1 << s.chunkBits() {
		if from, to := s.cut(i); to-from > MaxChunkBytes/8 {
			return errChance
		}
	}
	return nil
}

// hash validates and hashes an entry. For a prefix it also records its length.
func (s *Set) hash(entry string) (uint64, error) {
	if err := checkText(entry); err != nil {
		return 0, err
	}
	switch dimensions[s.dimension] {
	case "ips":
		p, err := field.ParsePrefix(entry)
		if err != nil {
			return 0, err
		}
		if n := p.Bits(); p.Addr().Is4() {
			s.v4 |= 1 << n
		} else {
			s.v6[n/64] |= 1 << (n % 64)
		}
		return s.sumPrefix(p), nil
	case "users":
		if org, _ := correction.SplitPair(entry); org != "" {
			s.v4 = withPairs
		}
	case "attributes":
		if name, value, _ := strings.Cut(entry, "="); name == "" || value == "" {
			return 0, fmt.Errorf("the attribute %.40q must have the form name=value", entry)
		}
	}
	return sum(s.key, entry), nil
}

// CheckEntry returns an error if no list can hold a text.
func CheckEntry(entry string) error { return checkText(entry) }

func checkText(entry string) error {
	switch {
	case entry == "":
		return errors.New("the list entry is empty")
	case len(entry) > MaxEntryBytes:
		return fmt.Errorf("the list entry has %d bytes, but the limit is %d", len(entry), MaxEntryBytes)
	case isPrintable(entry): // the fast path, for nearly all entries
		return nil
	case !utf8.ValidString(entry):
		return errors.New("the list entry is not valid UTF-8; use a plain text file with one entry per line")
	case strings.ContainsFunc(entry, unicode.IsControl):
		return fmt.Errorf("the list entry %.40q contains a control character; use a plain text file with one entry per line", entry)
	}
	return nil
}

// isPrintable reports whether a text is ASCII without control characters.
func isPrintable(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

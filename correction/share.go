package correction

import (
	"cmp"
	"math"
	"strings"
)

// A share selects a part of the subjects. The selection is the same on every gateway and after
// every restart, and independent between corrections:
//
//	h = FNV-1a 64 over: id of the correction, 0x00, tag, subject
//	h = h ^ h>>33; h *= 0xff51afd7ed558ccd; h ^= h>>33; h *= 0xc4ceb9fe1a85ec53; h ^= h>>33
//	inside if h>>11 < share × 2^53
//
// The id is used without a revision at its end: "c-7-r90" is c-7 as restored from a backup, and
// the smaller share of the two must be within the larger one.
//
// The subject is the first of these that is known: the request's first user (tag 'u', folded),
// the key ('k'), the org ('o'), the address ('i', its 4 or 16 bytes). A request without any of
// them is inside, so that unknown callers do not escape.
const (
	fnvOffset = 14695981039346656037
	fnvPrime  = 1099511628211
)

// shareLimit returns the limit below which a subject is inside: share × 2^53, or the largest
// value for a share of 0 (not given) or 1.
func shareLimit(share float64) uint64 {
	if share == 0 || share >= 1 {
		return math.MaxUint64
	}
	return uint64(share * (1 << 53))
}

// inShare reports whether the request's subject is inside.
func inShare(id string, limit uint64, q *query) bool {
	h := hashText(fnvOffset, drawnBy(id)) * fnvPrime // the 0x00
	r := q.r
	if user := cmp.Or(r.Users...); user != "" {
		h = hashText(hashByte(h, 'u'), FoldUser(user)) // another spelling gives the same result
	} else if r.Key != "" {
		h = hashText(hashByte(h, 'k'), r.Key)
	} else if r.Org != "" {
		h = hashText(hashByte(h, 'o'), r.Org)
	} else if q.ip.IsValid() {
		h = hashByte(h, 'i')
		b := q.ip.As16()
		part := b[:]
		if q.ip.Is4() {
			part = b[12:]
		}
		for _, c := range part {
			h = hashByte(h, c)
		}
	} else {
		return true
	}
	return scramble(h)>>11 < limit
}

func scramble(h uint64) uint64 {
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}

func hashByte(h uint64, b byte) uint64 { return (h ^ uint64(b)) * fnvPrime }

func hashText(h uint64, s string) uint64 {
	for i := range len(s) {
		h = hashByte(h, s[i])
	}
	return h
}

// drawnBy returns the id by which a correction selects its share: without revisions at its end.
func drawnBy(id string) string {
	for {
		rest := strings.TrimRight(id, "0123456789")
		first, ok := strings.CutSuffix(rest, "-r")
		if !ok || rest == id {
			return id
		}
		id = first
	}
}

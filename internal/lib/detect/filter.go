package detect

import (
	"encoding/binary"
	"math/bits"
)

// filter finds where in a text a word may begin, by the first bytes of the words, and returns
// the automaton's state for them. At most places no word begins, and testing one bit there is
// several times as fast as running the automaton.
type filter struct {
	k     int             // number of bytes that are compared
	mask  uint64          // mask for those bytes
	set   [1 << 13]uint64 // Bloom filter: for each hash two bits in one element
	heads [1 << 11]uint64 // one bit for the hash of the first minFilter bytes of each word
	table []gram          // hash table with open addressing; at most four fifths full

	// One lookup in inner shows whether a word may begin at any of stride consecutive places,
	// as inner has the bytes at each of a word's first stride offsets.
	stride int             // number of places; 1: each place is tested on its own
	inner  [1 << 13]uint64 // like set, with stride hashes per word
}

// gram is the first bytes of one or more words. If code is 0, the table entry is empty.
type gram struct {
	bytes uint64
	code  uint32
	more  uint64 // one bit for the hash of the next four bytes of each of these words
}

// filterBytes is how many bytes of the text a filter looks at. minFilter is the length of the
// shortest word for which a filter is useful.
const (
	filterBytes = 8
	minFilter   = 4
	minStride   = 4 // testing fewer places at once costs more than it saves
	maxStride   = 8
	maxInner    = 80_000 // hashes in filter.inner; with more, most lookups would be false positives
)

// newFilter returns nil if a word is shorter than minFilter.
func newFilter(a *automaton, words []string) *filter {
	if a.shortest < minFilter {
		return nil
	}
	f := &filter{k: min(a.shortest, filterBytes)}
	f.mask = ^uint64(0) >> (64 - 8*f.k)
	if f.stride = min(maxStride, maxInner/len(words), a.shortest-filterBytes+1); f.stride < minStride {
		f.stride = 1
	}
	f.table = make([]gram, 1<<bits.Len(uint(len(words)+len(words)/4)))
	for _, w := range words {
		var b [filterBytes]byte
		copy(b[:f.k], w)
		code := uint32(0)
		for _, c := range b[:f.k] {
			code = a.step(code&^hit, c)
		}
		x := binary.LittleEndian.Uint64(b[:]) & f.mask
		h := x * filterHash
		f.set[h>>setShift] |= 1<<(h>>32&63) | 1<<(h>>40&63)
		head := headHash(uint32(x))
		f.heads[head>>6] |= 1 << (head & 63)
		at := f.place(h)
		for f.table[at].code != 0 && f.table[at].bytes != x {
			at = (at + 1) & (len(f.table) - 1)
		}
		g := &f.table[at]
		g.bytes, g.code = x, code
		for o := 0; f.stride > 1 && o < f.stride; o++ {
			copy(b[:], w[o:])
			h := binary.LittleEndian.Uint64(b[:]) * filterHash
			f.inner[h>>setShift] |= 1<<(h>>32&63) | 1<<(h>>40&63)
		}
		if rest := w[f.k:]; len(rest) < 4 {
			g.more = ^uint64(0)
		} else {
			g.more |= 1 << goesOn(uint32(rest[0])|uint32(rest[1])<<8|uint32(rest[2])<<16|uint32(rest[3])<<24)
		}
	}
	return f
}

// across reports whether a word may begin in the last seven bytes of x, if y follows x.
func (f *filter) across(x, y uint64) bool {
	set, mask := &f.set, f.mask
	some := uint64(0)
	for j := 8; j < 64; j += 8 {
		h := ((x>>(j&63) | y<<((64-j)&63)) & mask) * filterHash
		w := set[h>>setShift]
		some |= w >> (h >> 32 & 63) & (w >> (h >> 40 & 63))
	}
	return some&1 != 0
}

func headHash(x uint32) uint32 { return x * 0x9E3779B1 >> (32 - 17) }

// tail returns the first place from p on where a word may begin of which b has only a part, or
// the first place with fewer than minFilter bytes after it.
func (f *filter) tail(b []byte, p int) int {
	for ; p <= len(b)-minFilter; p++ {
		h := headHash(binary.LittleEndian.Uint32(b[p:]))
		if f.heads[h>>6]>>(h&63)&1 != 0 {
			break
		}
	}
	return p
}

// goesOn returns the bit number of four bytes in gram.more.
func goesOn(x uint32) uint32 { return x * 0x9E3779B1 >> 26 }

const (
	filterHash = 0x9E3779B97F4A7C15
	setShift   = 64 - 13
)

func (f *filter) place(h uint64) int { return int(h >> 20 & uint64(len(f.table)-1)) }

// far is how many more bytes must match before the scan switches from the filter to the
// automaton. It limits how much text is read twice.
const far = 16

// seek returns the code with which the automaton continues, and the index of the next byte. It
// looks for the first place from p on where a word begins and matches for another far bytes,
// or up to its end. If there is none, code is 0 and fewer than filterBytes are left.
func (a *automaton) seek(b []byte, p int) (code uint32, i int) {
	f := a.filter
	near := false
places:
	for ; ; near = true {
		if p, code = f.next(b, p, near); code == 0 {
			return 0, p
		}
		for i = p + f.k; code < hit && i < len(b) && i < p+f.k+far; i++ {
			c, ok := a.child(&a.nodes[a.state(code)], a.class[b[i]])
			if !ok {
				p++ // no word continues like this
				continue places
			}
			code = c
		}
		return code, i
	}
}

// next returns the first place from p on where a word may begin, as far as twelve bytes show,
// and the code for its first k bytes. If there is none, code is 0 and at is the first place
// with fewer than filterBytes after it. near means that a place was found just before, so that
// another one is likely close.
func (f *filter) next(b []byte, p int, near bool) (at int, code uint32) {
	set, mask := &f.set, f.mask
	for ; ; near = false {
		if f.stride > 1 && !near {
			p = f.pass(b, p)
		}
		end := len(b) - filterBytes + 1
		if f.stride > 1 {
			end = min(end, p+f.stride)
		}
		for ; p < end; p++ {
			x := binary.LittleEndian.Uint64(b[p:]) & mask
			h := x * filterHash
			if w := set[h>>setShift]; w>>(h>>32&63)&1 != 0 && w>>(h>>40&63)&1 != 0 {
				if code := f.lookup(x, b[p+f.k:]); code != 0 {
					return p, code
				}
			}
		}
		if p > len(b)-filterBytes {
			return p, 0
		}
	}
}

// pass returns the first of stride consecutive places where a word may begin, or of which b
// has only a part.
func (f *filter) pass(b []byte, p int) int {
	inner, stride := &f.inner, f.stride
	for p += stride - 1; p <= len(b)-filterBytes; p += stride {
		h := binary.LittleEndian.Uint64(b[p:]) * filterHash
		if w := inner[h>>setShift]; w>>(h>>32&63)&1 != 0 && w>>(h>>40&63)&1 != 0 {
			break
		}
	}
	return p - stride + 1
}

// lookup returns the code for the bytes x; 0 if the bytes after them show that no word
// continues like this.
func (f *filter) lookup(x uint64, rest []byte) uint32 {
	at := f.place(x * filterHash)
	for ; ; at = (at + 1) & (len(f.table) - 1) {
		g := &f.table[at]
		if g.code == 0 {
			return 0
		}
		if g.bytes != x {
			continue
		}
		if len(rest) >= 4 {
			if g.more>>goesOn(binary.LittleEndian.Uint32(rest))&1 == 0 {
				return 0
			}
		}
		return g.code
	}
}

// size returns the memory that the filter uses, in bytes.
func (f *filter) size() int {
	if f == nil {
		return 0
	}
	return 8*len(f.set) + 8*len(f.inner) + 8*len(f.heads) + 24*len(f.table)
}

package correction

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"math/rand/v2"
)

// textTable finds the rules that are indexed under a text. It is a hash table in one array, at
// most half full. Looking up a missing text costs one cache miss, finding one costs two. A
// request's value is hashed once for the tables of both layers.
type textTable struct {
	slots []slot
	texts []byte // for each text: its posting, its length and the text
	n     int    // number of texts

	lengths uint64 // a bit for the length of each text, modulo 64
}

// slot holds the low half of a text's hash and the position of the text in texts, which is
// never 0. Free slots are 0.
type slot uint64

// beforeText is the size in bytes of the posting and the length before each text.
const beforeText = 8

// fewTexts is the number of texts up to which a table is small enough to keep more slots free.
const fewTexts = 4096

// newTextTable returns a table with space for n texts of so many bytes together.
func newTextTable(n, bytes int) textTable {
	t := textTable{texts: make([]byte, 0, n*beforeText+bytes)}
	if n <= fewTexts {
		t.slots = make([]slot, 4*n)
	} else {
		t.slots = make([]slot, 2*n)
	}
	return t
}

// hasLength reports whether the table may have a text of this length. It rules out many texts
// without hashing them.
func (t *textTable) hasLength(n int) bool { return t.lengths&(1<<(n&63)) != 0 }

// may reports whether the table may have a text with this hash. It rules out most missing
// texts.
func (t *textTable) may(h uint64) bool {
	i, _ := bits.Mul64(h, uint64(len(t.slots)))
	return i < uint64(len(t.slots)) && t.slots[i] != 0
}

// find returns the position of the text, which must have this hash; 0 if the table does not
// have it.
func (t *textTable) find(h uint64, text string) uint32 {
	slots := t.slots
	for i, _ := bits.Mul64(h, uint64(len(slots))); i < uint64(len(slots)); {
		s := slots[i]
		if s == 0 {
			break
		}
		if uint32(s>>32) == uint32(h) && t.is(uint32(s), text) {
			return uint32(s)
		}
		if i++; i == uint64(len(slots)) {
			i = 0
		}
	}
	return 0
}

// is reports whether the text at this position is text.
func (t *textTable) is(place uint32, text string) bool {
	have := t.texts[place-4:]
	n := uint64(binary.LittleEndian.Uint32(have))
	return n == uint64(len(text)) && string(have[4:4+n]) == text
}

// at returns the posting of the text at this position.
func (t *textTable) at(place uint32) posting {
	return posting(binary.LittleEndian.Uint32(t.texts[place-beforeText:]))
}

func (t *textTable) set(place uint32, at posting) {
	binary.LittleEndian.PutUint32(t.texts[place-beforeText:], uint32(at))
}

// put adds a text that the table does not have yet. The table must have space for it.
func (t *textTable) put(h uint64, text string, at posting) error {
	place := uint64(len(t.texts) + beforeText)
	if place+uint64(len(text)) > math.MaxUint32 {
		return errors.New("the scopes of all corrections together exceed 4 GiB")
	}
	i, _ := bits.Mul64(h, uint64(len(t.slots)))
	for t.slots[i] != 0 {
		if i++; i == uint64(len(t.slots)) {
			i = 0
		}
	}
	t.slots[i] = slot(h<<32 | place)
	t.texts = binary.LittleEndian.AppendUint32(t.texts, uint32(at))
	t.texts = binary.LittleEndian.AppendUint32(t.texts, uint32(len(text)))
	t.texts = append(t.texts, text...)
	t.lengths |= 1 << (len(text) & 63)
	t.n++
	return nil
}

// seeds are random, so that callers cannot choose texts that collide.
var seeds = [2]uint64{rand.Uint64(), rand.Uint64() | 1}

// hash is the function that the Go runtime uses for strings on processors without AES: it
// multiplies and mixes words. It is short enough to be inlined, which is faster for a dozen
// short texts than a better instruction.
func hash(s string) uint64 {
	n := len(s)
	h := seeds[0] ^ uint64(n)
	switch {
	case n >= 8:
		for i := 0; i < n-8; i += 8 {
			h = mix(h^word(s[i:i+8]), seeds[1])
		}
		h ^= word(s[n-8:])
	case n >= 4:
		h ^= uint64(half(s))<<32 | uint64(half(s[n-4:]))
	case n > 0:
		h ^= uint64(s[0])<<16 | uint64(s[n/2])<<8 | uint64(s[n-1])
	}
	return mix(h, seeds[1])
}

func mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

func word(s string) uint64 {
	_ = s[7]
	return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
		uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
}

func half(s string) uint32 {
	_ = s[3]
	return uint32(s[0]) | uint32(s[1])<<8 | uint32(s[2])<<16 | uint32(s[3])<<24
}

// Package mark makes fingerprints of texts, by which a gateway recognises a prompt again without
// storing it. Texts that share passages have marks that agree in several places. The method is
// one-permutation MinHash over runs of ten letters, with a secret key.
//
// Guarantees:
//   - Letter case, spacing, punctuation, invisible characters, accents and common look-alikes do
//     not change a text's marks. Translation and paraphrase do.
//   - Without the key, marks reveal nothing of the words: only which texts are alike, and roughly
//     how long each is. With the key, a guess can be confirmed.
//   - Marks of different keys agree only by chance.
//   - Any bytes are accepted. A text has at most MaxMarks marks, and making them does not allocate.
//
// The package has no clock and does no I/O.
package mark

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/bits"
	"slices"
	"sync"
)

// Mark is the fingerprint of one passage. A place that is 0 is empty, and agrees with none.
type Mark [Places]byte

// The sizes of marks.
const (
	Places     = 32 // in one mark
	MaxMarks   = 64 // of one text; the passages of a longer text grow
	MinLetters = 20 // a shorter text has no mark

	passage = 256 // letters
	run     = 10  // letters that are hashed together
)

// Key makes marks. It is immutable and safe for concurrent use.
type Key struct {
	id      string
	in, out [256]uint64 // the rolling hash's value of a letter that enters and that leaves the run
	block   cipher.Block
}

// NewKey derives a key from a random secret.
func NewKey(secret []byte) *Key {
	derive := func(what string) []byte {
		m := hmac.New(sha256.New, secret)
		m.Write([]byte("andon marks v1 " + what))
		return m.Sum(nil)
	}
	k := &Key{id: hex.EncodeToString(derive("id")[:8]), block: newBlock(derive("places"))}
	letters := newBlock(derive("letters"))
	for i := range k.in {
		b := [aes.BlockSize]byte{byte(i)}
		letters.Encrypt(b[:], b[:])
		k.in[i] = binary.LittleEndian.Uint64(b[:])
		k.out[i] = bits.RotateLeft64(k.in[i], run)
	}
	return k
}

func newBlock(key []byte) cipher.Block {
	b, err := aes.NewCipher(key[:16])
	if err != nil {
		panic(err) // cannot happen: the key has 16 bytes
	}
	return b
}

// ID identifies the key: marks with equal IDs can be compared.
func (k *Key) ID() string { return k.id }

// scratch is the working memory of Append.
type scratch struct {
	letters []byte
	blocks  [Places][aes.BlockSize]byte
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// Append appends the marks of the texts, which are read as one. The time that it takes grows with
// their length.
func (k *Key) Append(dst []Mark, texts ...[]byte) []Mark {
	s := scratches.Get().(*scratch)
	defer scratches.Put(s)
	s.letters = s.letters[:0]
	for _, t := range texts {
		s.letters = appendLetters(s.letters, t)
	}
	n := len(s.letters)
	if n < MinLetters {
		return dst
	}
	parts := min((n+passage-1)/passage, MaxMarks)
	for i := range parts {
		dst = append(dst, k.mark(s, s.letters[i*n/parts:min((i+1)*n/parts+run-1, n)]))
	}
	return dst
}

// mark keeps the least hash of the runs that fall on each place, and hides it behind AES.
func (k *Key) mark(s *scratch, letters []byte) (m Mark) {
	var least [Places]uint64
	for i := range least {
		least[i] = math.MaxUint64
	}
	var h uint64
	for _, c := range letters[:run-1] {
		h = bits.RotateLeft64(h, 1) ^ k.in[c]
	}
	var leaving uint64
	for i, c := range letters[run-1:] {
		h = bits.RotateLeft64(h, 1) ^ k.in[c] ^ leaving
		leaving = k.out[letters[i]]
		v := h * 0x9e3779b97f4a7c15 // the rolling hash alone is linear
		least[v>>59] = min(least[v>>59], v)
	}
	for i, v := range least {
		s.blocks[i] = [aes.BlockSize]byte{}
		binary.LittleEndian.PutUint64(s.blocks[i][:], v)
	}
	for i := range s.blocks {
		k.block.Encrypt(s.blocks[i][:], s.blocks[i][:])
	}
	for i, v := range least {
		if v != math.MaxUint64 {
			m[i] = 1 + byte(binary.LittleEndian.Uint32(s.blocks[i][:])%255)
		}
	}
	return m
}

// Agree returns in how many places two marks agree, 0 to Places.
func Agree(a, b *Mark) (n int) {
	const low = 0x7f7f7f7f7f7f7f7f
	for i := 0; i < Places; i += 8 {
		x := binary.LittleEndian.Uint64(a[i:])
		d := x ^ binary.LittleEndian.Uint64(b[i:])
		filled, differs := x&low+low|x, d&low+low|d // in the top bit of each byte
		n += bits.OnesCount64(filled &^ differs &^ low)
	}
	return n
}

// Enough returns from how many places on a text counts as alike to a query of n marks. By chance
// alone, fewer than one request in a million reaches it.
func Enough(n int) int {
	if n > 10 {
		return 7
	}
	return 6
}

// Filled returns how many places of the mark are not empty.
func (m *Mark) Filled() int { return Agree(m, m) }

// IsShort reports whether no passage of a prompt fills 30 places, which takes about 100 letters.
// Short prompts that begin alike have similar marks.
func IsShort(marks []Mark) bool {
	return !slices.ContainsFunc(marks, func(m Mark) bool { return m.Filled() >= 30 })
}

// MaxText is how many bytes of a prompt gateways mark for their records.
const MaxText = 32 << 10

// AppendEnds appends the first and the last MaxText/2 bytes of the texts, which are read as one.
func AppendEnds(dst, texts [][]byte) [][]byte {
	const n = MaxText / 2
	total := 0
	for _, t := range texts {
		total += len(t)
	}
	if total <= 2*n {
		return append(dst, texts...)
	}
	at := 0
	for _, t := range texts {
		within := func(i int) int { return min(max(i-at, 0), len(t)) }
		dst = append(dst, t[:within(n)], t[within(total-n):])
		at += len(t)
	}
	return dst
}

package list

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"sort"
)

// MaxChunkBytes is the largest size of a chunk.
const MaxChunkBytes = 512 << 10

// magic is the start of an encoded set: its type, and the version of the encoding.
const magic = "andonls1"

// headerBytes is the size of the first chunk: magic, dimension, key, number of hashes, prefix
// lengths.
const headerBytes = len(magic) + 1 + 16 + 8 + 8 + 24

// Digest identifies one version of a list: it is the SHA-256 of its manifest.
type Digest [sha256.Size]byte

// String returns the digest as 64 lower-case hex digits.
func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// Chunk is one part of an encoded set.
type Chunk struct {
	Hash [sha256.Size]byte // SHA-256
	Size int
}

// Manifest lists the chunks of a set, in order.
type Manifest []Chunk

// Encode returns the encoding that Digest hashes: for each chunk its hash, and its size in
// four bytes, big-endian.
func (m Manifest) Encode() []byte {
	out := make([]byte, 0, len(m)*(sha256.Size+4))
	for _, c := range m {
		out = append(out, c.Hash[:]...)
		out = binary.BigEndian.AppendUint32(out, uint32(c.Size))
	}
	return out
}

// Digest returns the digest that identifies this version of the list.
func (m Manifest) Digest() Digest { return sha256.Sum256(m.Encode()) }

// Size returns the total size of the chunks.
func (m Manifest) Size() (n int64) {
	for _, c := range m {
		n += int64(c.Size)
	}
	return n
}

// ParseManifest parses a manifest, and returns an error if it does not have this digest.
func ParseManifest(data []byte, want Digest) (Manifest, error) {
	if sha256.Sum256(data) != want {
		return nil, errors.New("the caller list's manifest does not match its checksum")
	}
	const each = sha256.Size + 4
	if len(data)%each != 0 {
		return nil, fmt.Errorf("the caller list's manifest is damaged, because its %d bytes do not describe a whole number of chunks", len(data))
	}
	m := make(Manifest, len(data)/each)
	for i := range m {
		c := data[i*each:]
		copy(m[i].Hash[:], c)
		if m[i].Size = int(binary.BigEndian.Uint32(c[sha256.Size:])); m[i].Size > MaxChunkBytes {
			return nil, fmt.Errorf("chunk %d in the caller list's manifest has %d bytes, but the limit is %d", i, m[i].Size, MaxChunkBytes)
		}
	}
	return m, nil
}

// chunkBits returns how many first bits of a hash select its chunk. With it, chunks are a
// quarter to half full.
func (s *Set) chunkBits() int { return max(0, bits.Len(uint(len(s.hashes)-1)/(MaxChunkBytes/16))) }

// cut returns the range of hashes in chunk i+1.
func (s *Set) cut(i int) (from, to int) {
	b := s.chunkBits()
	at := func(i int) int {
		return sort.Search(len(s.hashes), func(n int) bool { return int(s.hashes[n]>>1>>(63-b)) >= i })
	}
	return at(i), at(i + 1)
}

// chunks calls f with each chunk. f must not keep the slice.
func (s *Set) chunks(f func([]byte) error) error {
	if err := f(s.header.encode(len(s.hashes))); err != nil {
		return err
	}
	buf := make([]byte, 0, MaxChunkBytes)
	for i := range 1 << s.chunkBits() {
		from, to := s.cut(i)
		buf = buf[:0]
		for _, h := range s.hashes[from:to] {
			buf = binary.BigEndian.AppendUint64(buf, h)
		}
		if err := f(buf); err != nil {
			return err
		}
	}
	return nil
}

// Manifest returns the manifest of the set. It hashes the whole set on each call.
func (s *Set) Manifest() Manifest {
	var m Manifest
	s.chunks(func(b []byte) error {
		m = append(m, Chunk{sha256.Sum256(b), len(b)})
		return nil
	})
	return m
}

// WriteTo writes the set's chunks one after the other.
func (s *Set) WriteTo(w io.Writer) (n int64, err error) {
	err = s.chunks(func(b []byte) error {
		k, err := w.Write(b)
		n += int64(k)
		return err
	})
	return n, err
}

func (h *header) encode(entries int) []byte {
	b := append(make([]byte, 0, headerBytes), magic...)
	b = append(b, h.dimension)
	for _, n := range [...]uint64{h.key[0], h.key[1], uint64(entries), h.v4, h.v6[0], h.v6[1], h.v6[2]} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

// ErrMalformed means that data is not a valid encoded set, or is incomplete.
var ErrMalformed = errors.New("the stored caller list is malformed")

// Decode reads a set that [Set.WriteTo] has written, up to the end of r. It returns an error
// for anything that WriteTo cannot have written. To check that it is the expected version,
// compare the digest of its manifest.
func Decode(r io.Reader) (*Set, error) {
	head := make([]byte, headerBytes)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, broken(err, "the file's header is incomplete")
	}
	if !bytes.HasPrefix(head, []byte(magic)) {
		return nil, fmt.Errorf("%w: the file does not start with %q", ErrMalformed, magic)
	}
	s := &Set{header: header{dimension: head[len(magic)]}}
	word := func(i int) uint64 { return binary.BigEndian.Uint64(head[len(magic)+1+8*i:]) }
	n := word(2)
	s.key, s.v4, s.v6 = [2]uint64{word(0), word(1)}, word(3), [3]uint64{word(4), word(5), word(6)}
	switch {
	case s.dimension == 0 || int(s.dimension) >= len(dimensions):
		return nil, fmt.Errorf("%w: the header has the unknown entry kind %d", ErrMalformed, s.dimension)
	case n == 0 || n > MaxEntries:
		return nil, fmt.Errorf("%w: the header has an invalid count of %d entries", ErrMalformed, n)
	case s.v4 >= 1<<33 || s.v6[2] > 1, (s.dimension == ips) != (s.v4|s.v6[0]|s.v6[1]|s.v6[2] != 0) && !s.HasPairs():
		return nil, fmt.Errorf("%w: the header has invalid IP prefix lengths", ErrMalformed)
	}
	at, err := s.read(r, int(n))
	if err != nil {
		return nil, err
	}
	if err := s.seam(at); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return s, nil
}

// read reads n hashes and fills the directory up to the entry at that it returns. It allocates
// memory for many hashes only after the first have arrived, since n may be wrong. It fills the
// directory during the read instead of afterwards, so that a slow r also spreads the
// computation.
func (s *Set) read(r io.Reader, n int) (at int, err error) {
	const trusted = 1 << 13
	s.hashes = make([]uint64, 0, min(n, trusted))
	if n <= trusted {
		s.room(n)
	}
	buf := make([]byte, min(n, bufferBytes/8)*8)
	for len(s.hashes) < n {
		part := buf[:min(len(buf), (n-len(s.hashes))*8)]
		if _, err := io.ReadFull(r, part); err != nil {
			return 0, broken(err, "the file is incomplete")
		}
		if len(s.hashes)+len(part)/8 > cap(s.hashes) {
			s.hashes = append(make([]uint64, 0, n), s.hashes...)
			s.room(n)
			at = s.fill(0, 0)
		}
		from := len(s.hashes)
		for ; len(part) > 0; part = part[8:] {
			h := binary.BigEndian.Uint64(part)
			if k := len(s.hashes); k > 0 && s.hashes[k-1] >= h {
				return 0, fmt.Errorf("%w: the hashes of the entries are out of order", ErrMalformed)
			}
			s.hashes = append(s.hashes, h)
		}
		if s.starts != nil {
			at = s.fill(at, from)
		}
	}
	switch k, err := io.ReadFull(r, buf[:1]); {
	case k > 0:
		return 0, fmt.Errorf("%w: the file has data after the last entry", ErrMalformed)
	case err != io.EOF:
		return 0, fmt.Errorf("cannot read the stored caller list: %w", err)
	}
	return at, nil
}

// broken returns ErrMalformed if the data ended too early, and a read error otherwise.
func broken(err error, what string) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return fmt.Errorf("%w: %s", ErrMalformed, what)
	}
	return fmt.Errorf("cannot read the stored caller list: %w", err)
}

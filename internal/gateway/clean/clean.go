// Package clean remembers the messages in which a check has found nothing. An agent sends its whole history with
// every request, and a check then has to read only the new turn. In the same way, it remembers the passages that told
// the parser nothing new; see wire.History.
//
// Guarantees:
//   - A message is left out only if the same check has passed the same bytes, from the same caller, on the same route.
//   - A passage is left out only if the same caller has sent the same body up to its end, on the same route.
//   - No text is stored, and one caller cannot learn what another has sent.
//   - All checks share 4 MiB of memory, and passages take at most 16 MiB. Neither takes a lock.
package clean

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	mathrand "math/rand/v2"
	"sync/atomic"

	"andon/internal/wire"
)

// leastCachedBody is the size in bytes of the smallest request that uses the cache. In smaller ones, little is repeated.
const leastCachedBody = 4 << 10

// A digest is the encrypted GMAC of a message. GMAC is several times as fast as SHA-256, and nobody without the
// key can find a collision. The encryption keeps the order of the cache from revealing anything about that key.
type digest [2]uint64

// Cache holds what one check has passed. A nil *Cache holds nothing. It is safe for concurrent use.
type Cache struct {
	mac   cipher.AEAD
	outer cipher.Block
}

// NewCache returns a cache with random keys, or nil if Go's FIPS mode forbids this use of GCM.
func NewCache() *Cache {
	var secret [32]byte
	rand.Read(secret[:])
	inner, _ := aes.NewCipher(secret[:16]) // The size of the key is valid.
	outer, _ := aes.NewCipher(secret[16:])
	mac, err := cipher.NewGCM(inner)
	if err != nil {
		return nil
	}
	return &Cache{mac, outer}
}

// cleanParts holds the digests of all caches. A new digest can replace any other in its bucket. The two
// words of a slot are not written together, but a mixture of two digests is as unlikely to match as any other value.
var cleanParts [1 << 16][4][2]atomic.Uint64

func (d digest) isClean() bool {
	bucket := &cleanParts[uint16(d[0])]
	for i := range bucket {
		if bucket[i][0].Load() == d[0] && bucket[i][1].Load() == d[1] {
			return true
		}
	}
	return false
}

func (d digest) markClean() {
	bucket := &cleanParts[uint16(d[0])]
	slot := &bucket[mathrand.IntN(len(bucket))]
	for i := range bucket {
		if bucket[i][1].Load() == 0 {
			slot = &bucket[i]
		}
	}
	slot[0].Store(d[0])
	slot[1].Store(d[1])
}

// A hasher computes the digests of one request. Equal bytes have the same digest only under the same nonce.
type hasher struct {
	cache *Cache
	nonce [12]byte
	tag   [aes.BlockSize]byte
}

func (h *hasher) computeDigest(value []byte) digest {
	h.cache.outer.Encrypt(h.tag[:], h.cache.mac.Seal(h.tag[:0], h.nonce[:], nil, value))
	return digest{binary.LittleEndian.Uint64(h.tag[:]), binary.LittleEndian.Uint64(h.tag[8:])}
}

// Request is the use of a cache for one request. It implements wire.Seen.
type Request struct {
	hasher
	scope [sha256.Size]byte // of the caller and the route
	last  digest
	read  []digest
}

// Caller says who has sent a request.
type Caller struct{ Org, Key, User string }

// Begin sets rt.Seen, so that AppendInputs leaves out the clean messages of a body with this size. It returns nil
// and changes nothing if the cache is not used.
func (c *Cache) Begin(from Caller, rt *wire.Route, size int) *Request {
	if c == nil || size < leastCachedBody {
		return nil
	}
	r := &Request{cache: c, scope: sha256.Sum256(fmt.Appendf(nil, "%s %d %d %d %q", rt.API, rt.Op, rt.Servers, rt.Vendor, from))}
	rt.Seen = r
	return r
}

// Pass remembers the messages that were read. Call it only if the check has found nothing in any of them. r may be nil.
func (r *Request) Pass() {
	if r != nil {
		for _, d := range r.read {
			d.markClean()
		}
	}
}

// Has implements wire.Seen.
func (r *Request) Has(place uint32, value []byte) bool {
	le := binary.LittleEndian
	copy(r.nonce[:], r.scope[:])
	le.PutUint32(r.nonce[:], le.Uint32(r.nonce[:])^place)
	r.last = r.computeDigest(value)
	return r.last.isClean()
}

// Add implements wire.Seen.
func (r *Request) Add() { r.read = append(r.read, r.last) }

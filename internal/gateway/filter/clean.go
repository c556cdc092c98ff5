package filter

import (
	"context"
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

// An agent sends its whole history with every request. So that patterns need not be searched in it again, the
// digests of messages without a match are remembered.
//
// The cache cannot hide a match. A digest covers the guard, the caller, the route and every byte of a message, and
// patterns never match across messages. It is stored only after a whole request has passed unchanged. No text is
// stored, and one caller cannot learn what another has sent.

// leastCachedBody is the size in bytes of the smallest request that uses the cache. In smaller ones, little is repeated.
const leastCachedBody = 4 << 10

// A digest is the encrypted GMAC of a message. GMAC is several times as fast as SHA-256, and nobody without the
// key can find a collision. The encryption keeps the order of the cache from revealing anything about that key.
type digest [2]uint64

// digestKeys are the random keys of one guard's digests.
type digestKeys struct {
	mac   cipher.AEAD
	outer cipher.Block
}

// newDigestKeys returns nil if Go's FIPS mode forbids this use of GCM.
func newDigestKeys() *digestKeys {
	var secret [32]byte
	rand.Read(secret[:])
	inner, _ := aes.NewCipher(secret[:16]) // The size of the key is valid.
	outer, _ := aes.NewCipher(secret[16:])
	mac, err := cipher.NewGCM(inner)
	if err != nil {
		return nil
	}
	return &digestKeys{mac, outer}
}

// cleanParts holds the digests for all guards in 4 MiB. A new digest can replace any other in its bucket. The two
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

// InputFrom is Input for the request of a caller, which any string can name. It does not search again in the
// messages that have passed this guard in earlier requests of that caller.
func (g *Guard) InputFrom(ctx context.Context, caller string, w wire.Wire, rt wire.Route, body []byte) (out []byte, hit *Hit, redacted []string) {
	if g == nil || g.keys == nil || len(body) < leastCachedBody {
		return g.Input(ctx, w, rt, body)
	}
	h := g.historyOf(caller, rt)
	rt.Seen = h
	if out, hit, redacted = g.Input(ctx, w, rt, body); hit == nil && len(redacted) == 0 {
		for _, d := range h.searched {
			d.markClean()
		}
	}
	return out, hit, redacted
}

// history implements wire.Seen for one request.
type history struct {
	keys     *digestKeys
	scope    [sha256.Size]byte // of the caller and the route
	last     digest
	searched []digest

	nonce [12]byte
	tag   [aes.BlockSize]byte
}

func (g *Guard) historyOf(caller string, rt wire.Route) *history {
	return &history{keys: g.keys, scope: sha256.Sum256(fmt.Appendf(nil, "%s %d %d %d %s", rt.API, rt.Op, rt.Servers, rt.Vendor, caller))}
}

func (h *history) Has(place uint32, value []byte) bool {
	le := binary.LittleEndian
	copy(h.nonce[:], h.scope[:])
	le.PutUint32(h.nonce[:], le.Uint32(h.nonce[:])^place)
	h.keys.outer.Encrypt(h.tag[:], h.keys.mac.Seal(h.tag[:0], h.nonce[:], nil, value))
	h.last = digest{le.Uint64(h.tag[:]), le.Uint64(h.tag[8:])}
	return h.last.isClean()
}

func (h *history) Add() { h.searched = append(h.searched, h.last) }

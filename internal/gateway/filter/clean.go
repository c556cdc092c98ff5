package filter

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"andon/internal/wire"
)

// An agent sends its whole history with every request. So that patterns need not be searched in it again, the
// digests of texts without a match are remembered.
//
// The cache cannot hide a match. A digest covers the guard, the caller, and all the pieces of one text with
// everything that decides how they are searched. Patterns never match across texts, and a digest is stored only
// after a whole request has passed unchanged. No text is stored, and callers cannot learn what others have sent.

const (
	leastCachedBody = 4 << 10 // bytes; in a smaller request, little is repeated
	leastCachedText = 64      // bytes; a shorter text is searched as fast as it is hashed
)

// A digest is the first half of a SHA-256 sum.
type digest [2]uint64

// cleanTexts holds the digests for all guards in 4 MiB. A new digest can replace any other in its bucket. The two
// words of a slot are not written together, but a mixture of two digests is as unlikely to match as any other value.
var cleanTexts [1 << 16][4][2]atomic.Uint64

func (d digest) isClean() bool {
	bucket := &cleanTexts[uint16(d[0])]
	for i := range bucket {
		if bucket[i][0].Load() == d[0] && bucket[i][1].Load() == d[1] {
			return true
		}
	}
	return false
}

func (d digest) markClean() {
	bucket := &cleanTexts[uint16(d[0])]
	slot := &bucket[rand.IntN(len(bucket))]
	for i := range bucket {
		if bucket[i][1].Load() == 0 {
			slot = &bucket[i]
		}
	}
	slot[0].Store(d[0])
	slot[1].Store(d[1])
}

// InputFrom is Input for the request of a caller, which any string can name. It does not search again in the long
// texts that have passed this guard in earlier requests of that caller.
func (g *Guard) InputFrom(ctx context.Context, caller string, w wire.Wire, rt wire.Route, body []byte) (out []byte, hit *Hit, redacted []string) {
	if g == nil || len(body) < leastCachedBody || len(g.sets) == 0 || len(g.judges)+len(g.prompts) > 0 { // Those read all texts together.
		return g.Input(ctx, w, rt, body)
	}
	u := unseens.Get().(*unseen)
	defer u.free()
	u.Wire, u.scope = w, g.scopeOf(caller)
	if out, hit, redacted = g.Input(ctx, u, rt, body); hit == nil && len(redacted) == 0 {
		for _, d := range u.searched {
			d.markClean()
		}
	}
	return out, hit, redacted
}

func (g *Guard) scopeOf(caller string) [sha256.Size]byte {
	return sha256.Sum256(slices.Concat(g.id[:], []byte(caller)))
}

// unseen is a provider API that leaves clean texts out of one request.
type unseen struct {
	wire.Wire
	scope    [sha256.Size]byte // of the guard and the caller
	searched []digest          // the long texts that were not left out

	// Memory that is reused.
	pieces  []wire.Piece
	scratch []byte
	texts   []text
	running map[wire.Channel]int // the index in texts
	hash    hash.Hash
	buf     []byte
}

// text lists the pieces that are searched together.
type text struct {
	pieces      []int
	size        int
	ends        int  // how many ends of texts came before its first piece
	uncacheable bool // It may have ended between two of its pieces, or it is more than text.
}

var unseens = sync.Pool{New: func() any { return &unseen{running: map[wire.Channel]int{}, hash: sha256.New()} }}

func (u *unseen) free() {
	if cap(u.scratch) > 1<<20 || cap(u.pieces) > 1<<13 {
		return
	}
	clear(u.pieces[:cap(u.pieces)]) // They refer to the body.
	clear(u.running)
	u.Wire, u.searched, u.texts = nil, u.searched[:0], u.texts[:0]
	unseens.Put(u)
}

// AppendInputs leaves out the pieces of clean texts. It uses its own memory instead of scratch.
func (u *unseen) AppendInputs(dst []wire.Piece, rt wire.Route, body []byte, _ *[]byte) []wire.Piece {
	u.pieces = u.Wire.AppendInputs(u.pieces[:0], rt, body, &u.scratch)
	u.groupPieces()
	for _, t := range u.texts {
		if t.uncacheable || t.size < leastCachedText {
			continue
		}
		if d := u.digestOf(t.pieces); !d.isClean() {
			u.searched = append(u.searched, d)
			continue
		}
		for _, i := range t.pieces {
			u.pieces[i].Kind = 0
		}
	}
	u.pieces = slices.DeleteFunc(u.pieces, func(p wire.Piece) bool { return p.Kind == 0 })
	if len(dst) == 0 {
		return u.pieces
	}
	return append(dst, u.pieces...)
}

// groupPieces fills u.texts.
func (u *unseen) groupPieces() {
	ends := 0
	for i := range u.pieces {
		p := &u.pieces[i]
		if p.Kind == wire.PieceEnd {
			ends++
			continue
		}
		if p.Whole() && len(p.Text) < leastCachedText {
			continue
		}
		at, begun := u.running[p.Channel]
		if !begun {
			at = len(u.texts)
			u.texts = slices.Grow(u.texts, 1)[:at+1]
			u.texts[at] = text{pieces: u.texts[at].pieces[:0], ends: ends}
			if !p.Whole() {
				u.running[p.Channel] = at
			}
		}
		t := &u.texts[at]
		t.pieces, t.size, t.uncacheable = append(t.pieces, i), t.size+len(p.Text), t.uncacheable || t.ends != ends || !says(p)
	}
}

func (u *unseen) digestOf(pieces []int) digest {
	u.hash.Reset()
	u.hash.Write(u.scope[:])
	for _, i := range pieces {
		p := &u.pieces[i]
		u.buf = append(binary.LittleEndian.AppendUint64(u.buf[:0], uint64(len(p.Text))), byte(p.Kind), 0, 0)
		if p.Coded {
			u.buf[len(u.buf)-2] = 1
		}
		if p.Whole() {
			u.buf[len(u.buf)-1] = 1
		}
		u.hash.Write(u.buf)
		u.hash.Write(p.Text)
	}
	u.buf = u.hash.Sum(u.buf[:0])
	return digest{binary.LittleEndian.Uint64(u.buf), binary.LittleEndian.Uint64(u.buf[8:])}
}

package gateway

import (
	"slices"
	"sync"
	"time"

	"andon/internal/gateway/budget"
)

// A request can wait for minutes for an operator or for a slow client. If it holds much of the budget meanwhile, it
// gives way to a caller who needs room and holds less.

// yieldEvery is how often a waiting request checks whether it has to give way. It is well below budget.MaxWait.
const yieldEvery = time.Second

// watchClaim calls yield from another goroutine whenever the claim has to give way, until stop is called.
func watchClaim(claim *budget.Claim, yield func()) (stop func()) {
	var mu sync.Mutex
	var timer *time.Timer
	var isStopped, hasYielded bool
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(yieldEvery, func() {
		mu.Lock()
		defer mu.Unlock()
		if isStopped {
			return
		}
		if claim.ShouldYield(false) {
			hasYielded = true
			yield()
		}
		timer.Reset(yieldEvery)
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		isStopped = true
		timer.Stop()
		if hasYielded {
			claim.CountRefusal()
		}
	}
}

// endForRoom ends the call with the error of an overload.
func (c *call) endForRoom() {
	if w, ok := c.mark(cut, &noRoom); ok {
		w.wake()
	}
}

// yieldWhileHeld lets a request that waits for an operator give way, until stop is called. A realtime session does
// that for each large event instead.
func (x *exchange) yieldWhileHeld(c *call) (stop func()) {
	if x.rt.Upgrade || x.claim.Held() <= freeBytes {
		return func() {}
	}
	return watchClaim(&x.claim, c.endForRoom)
}

// yieldWhileWriting lets a request give way until stop is called, by making its writes to the client fail.
func (x *exchange) yieldWhileWriting(c *call) (stop func()) {
	return watchClaim(&x.claim, func() { c.client.SetWriteDeadline(time.Now()) })
}

// writeBody writes a response that is not a stream, or a part of one. A client cannot keep the request's claim by
// reading slowly or not at all.
func (x *exchange) writeBody(c *call, body []byte) error {
	const (
		neverBlocks = 4 << 10   // bytes that every server buffers
		pieceBytes  = 128 << 10 // what a client has to read within writeTimeout
	)
	if len(body) <= neverBlocks {
		_, err := x.w.Write(body)
		return err
	}
	if x.claim.Held() > freeBytes {
		defer x.yieldWhileWriting(c)()
	}
	for piece := range slices.Chunk(body, pieceBytes) {
		if x.r.ProtoMajor != 1 || len(body) > pieceBytes { // The server for HTTP/1 has a deadline of its own.
			x.deadline(c)
		}
		if _, err := x.w.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

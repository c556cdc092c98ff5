package gateway

import (
	"errors"
	"net/http"

	"andon/internal/domain/explain"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/job"
	"andon/internal/wire"
)

// This file makes the buffers of a response draw on the budget for buffered bytes.

const (
	// freeBytes is how much a response or an event buffers without the budget, as part of the fixed cost of a connection.
	// So an overload never interrupts an ordinary stream. Claims for more grow in steps of the same size.
	freeBytes = 64 << 10

	// filterCopies is how many copies of a response or an event the filters make: its decoded text, and their output.
	filterCopies = 2
)

// noRoom ends a running request for which the budget has no room. No other round follows.
var noRoom = reason{status: http.StatusServiceUnavailable, code: explain.CodeOverloaded}

// errNoRoom is the error of a read for which the budget has no room.
var errNoRoom = errors.New("the budget for buffered bytes is used up")

// toClaimed returns how much of the budget buffers of this size take.
func toClaimed(size int) int { return (size - 1) / freeBytes * freeBytes }

// tryCoverResponse fits the claim to response buffers of this total size, and reports false if it would have to wait.
func (x *exchange) tryCoverResponse(size int) bool {
	more := toClaimed(size) - x.responseBytes
	if more < 0 {
		x.claim.Shrink(-more)
	}
	if more > 0 && !x.claim.TryGrow(more) {
		return false
	}
	x.responseBytes += more
	return true
}

// coverResponse is like tryCoverResponse, but waits briefly. If it reports false, the request has to end.
func (x *exchange) coverResponse(size int) bool {
	if x.tryCoverResponse(size) {
		return true
	}
	if !x.growClaim(toClaimed(size) - x.responseBytes) {
		x.noteDisconnect(x.call)
		return false
	}
	x.responseBytes = toClaimed(size)
	return true
}

// tryCoverOpening is tryCoverResponse for the first events of a stream, which are read ahead.
func (x *exchange) tryCoverOpening(size int) bool {
	return x.tryCoverResponse(size + x.provider.claude.measureBuffers())
}

// resizeBuffer replaces x.buf by a buffer of this size that begins with the same bytes.
func (x *exchange) resizeBuffer(size int) {
	resized := make([]byte, size)
	copy(resized, x.buf)
	x.buf = resized
}

// needsWhole reports whether enforcement needs all of the response before its caller gets any of it.
func (a *plainAnswer) needsWhole() bool {
	x := a.x
	describesJob := a.begins && x.job.kind != job.Response
	return !x.g.cfg.Observes() && (a.metered || a.retrieved || a.screened || x.ids != nil && x.rt.Op != wire.OpStored || describesJob || x.rewrite.tokenLimit().rule != nil)
}

// growBuffer enlarges a full x.buf to at most limit bytes, and reports whether the budget had room. It waits for room
// only if the response cannot be passed on in pieces instead.
func (a *plainAnswer) growBuffer(limit int) bool {
	x := a.x
	size := min(2*len(x.buf), limit)
	if length := a.resp.ContentLength; length >= int64(len(x.buf)) {
		size = int(min(length, int64(limit-1))) + 1 // The extra byte is for the read that finds the end.
	}
	total := size
	if a.screened {
		total += filterCopies * size
	}
	if x.recording.copiesResponse() {
		total += size
	}
	hasRoom := x.tryCoverResponse(total) || a.needsWhole() && x.coverResponse(total)
	if hasRoom {
		x.resizeBuffer(size)
	}
	return hasRoom
}

// coverBuffers fits the claim to a stream whose read buffer has this size. It returns what coverResponse returns.
func (r *relay) coverBuffers(size int) bool {
	x := r.x
	total := size + cap(x.scratch) + x.provider.claude.measureBuffers()
	if opening, ok := r.conn.(*failover.Opening); ok {
		total += len(opening.Held())
	}
	if r.filtered {
		total += max(x.answer.measureBuffers(), filterCopies*toClaimed(size))
	}
	return total <= freeBytes && x.responseBytes == 0 || x.coverResponse(total)
}

// measureBuffers returns the bytes that the output filters use for events.
func (a *answerStage) measureBuffers() int {
	size := cap(a.held) + cap(a.out) + a.hold.MeasureBuffers() + a.main.MeasureBuffers()
	if a.review != nil {
		size += cap(a.review.buffered) + cap(a.review.scratch)
	}
	return size
}

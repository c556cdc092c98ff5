// Package intake reads the body of a request into memory, within the gateway's budget for buffered bytes.
//
// It gives these guarantees:
//
//   - Every buffer is claimed before it is allocated, except for the first few kilobytes.
//   - A body with a declared length is claimed and allocated once, so it never waits half read.
//   - A declared length alone reserves memory only while the budget is mostly free, and never for a large body.
//   - A slow client loses its memory if the budget says that it should yield.
//   - After an error, the claim holds what it held before.
package intake

import (
	"errors"
	"io"
	"net/http"

	"andon/internal/gateway/budget"
)

const (
	// LargeBody is the size in bytes above which a body is large.
	LargeBody = 1 << 20

	firstBytes = 8 << 10 // what a client has to send before a busy gateway reserves memory for the rest
	growth     = 4       // the ratio between successive buffers for a body of unknown length
)

// These errors say why a body was not read. Any other error is the connection's or the decoder's.
var (
	ErrTooLarge   = errors.New("the request body is too large")
	ErrOverloaded = errors.New("the gateway has no memory left for the request body")
	ErrUnwanted   = errors.New("the caller may not send a large body")
	ErrRatio      = errors.New("the request body is compressed too much")
)

// Gate decides whether a large body is worth buffering.
type Gate interface {
	// WantsLargeBody is called before memory is claimed for a large body.
	WantsLargeBody() bool
}

// Reader reads the body of one request.
type Reader struct {
	Writer  http.ResponseWriter
	Request *http.Request
	Claim   *budget.Claim
	Limit   int  // bytes of the body
	Gate    Gate // nil: every body is wanted

	// RoomForCopy claims a large body of a declared length twice, so that the upload is not wasted for lack of room to
	// rewrite it.
	RoomForCopy bool
}

// Read reads a body of at most limit bytes. See Reader.Read.
func Read(w http.ResponseWriter, r *http.Request, claim *budget.Claim, buf []byte, limit int) ([]byte, error) {
	in := Reader{Writer: w, Request: r, Claim: claim, Limit: limit}
	return in.Read(buf)
}

// Read returns the whole body as it was sent, and adds its memory to the claim. It uses buf if the budget can spare
// that. With ErrUnwanted, it returns the bytes that it has read.
func (in *Reader) Read(buf []byte) (body []byte, err error) {
	before := in.Claim.Held()
	switch length := in.Request.ContentLength; {
	case length > int64(in.Limit):
		return nil, ErrTooLarge
	case length < 0:
		body, err = in.readUnknownLength(buf)
	default:
		body, err = in.readDeclared(buf, int(length))
	}
	in.Claim.FillsWindow = false
	if err != nil {
		in.Claim.Shrink(in.Claim.Held() - before)
	}
	return body, err
}

// MeasureCopyRoom returns the bytes that Read claims beyond the capacity of its result.
func (in *Reader) MeasureCopyRoom() int {
	if in.RoomForCopy && in.Request.ContentLength > LargeBody {
		return int(in.Request.ContentLength)
	}
	return 0
}

// readDeclared reads a body of n bytes.
func (in *Reader) readDeclared(buf []byte, n int) ([]byte, error) {
	size := cap(buf)
	if size < n {
		size = n + n/8 // The next request of a conversation is a little longer.
	}
	if n > LargeBody || !in.Claim.GrowIfIdle(size) {
		return in.readAfterFirstBytes(n)
	}
	if cap(buf) < n {
		buf = make([]byte, size)
	}
	_, err := io.ReadFull(in.Request.Body, buf[:n])
	if err != nil {
		return nil, err
	}
	return buf[:n], nil
}

// readAfterFirstBytes reads a body of n bytes, and claims them once the client has begun to send.
func (in *Reader) readAfterFirstBytes(n int) ([]byte, error) {
	if !in.wantsSize(n) {
		return nil, ErrUnwanted
	}
	start := make([]byte, min(n, firstBytes))
	_, err := io.ReadFull(in.Request.Body, start)
	if err != nil {
		return nil, err
	}
	in.Claim.FillsWindow = in.Request.ProtoMajor == 2 && n > len(start)
	if !in.Claim.Grow(in.Request.Context(), n+in.MeasureCopyRoom()) {
		return nil, ErrOverloaded
	}
	if n == len(start) {
		return start, nil
	}
	body, err := in.fillWatched(append(make([]byte, 0, n), start...))
	if err != nil && err != io.EOF {
		return nil, err
	}
	if len(body) < n {
		return nil, io.ErrUnexpectedEOF
	}
	return body, nil
}

// readUnknownLength reads a body without a Content-Length into buffers of growing size.
func (in *Reader) readUnknownLength(buf []byte) ([]byte, error) {
	if cap(buf) == 0 || !in.Claim.GrowIfIdle(cap(buf)) {
		if !in.Claim.Grow(in.Request.Context(), firstBytes) {
			return nil, ErrOverloaded
		}
		buf = make([]byte, firstBytes)
	}
	in.Claim.FillsWindow = in.Request.ProtoMajor == 2
	body, err := fillBuffer(buf[:0], in.Request.Body)
	for err == nil && len(body) <= in.Limit {
		if !in.wantsSize(len(body)) {
			return body, ErrUnwanted
		}
		size := in.chooseNextSize(len(body))
		if !in.Claim.Grow(in.Request.Context(), size) {
			return nil, ErrOverloaded
		}
		body = append(make([]byte, 0, size), body...)
		in.Claim.Shrink(len(body))
		body, err = in.fillWatched(body)
	}
	if len(body) > in.Limit {
		return nil, ErrTooLarge
	}
	if err != io.EOF {
		return nil, err
	}
	return body, nil
}

// chooseNextSize returns the size of the buffer that replaces a full one. The sizes are counted down from the limit,
// so that all earlier buffers together are only a third of the last.
func (in *Reader) chooseNextSize(full int) int {
	size := in.Limit + 1 // One more byte shows that a body is too large.
	for size/growth > full {
		size /= growth
	}
	if full < LargeBody { // A small body must not need more than the reserve gives it.
		size = min(size, 2*max(full, firstBytes))
	}
	return size
}

// wantsSize reports whether a body of n bytes may be buffered.
func (in *Reader) wantsSize(n int) bool {
	return n <= LargeBody || in.Gate == nil || in.Gate.WantsLargeBody()
}

// fillBuffer appends to buf until it is full or from returns an error, which may be io.EOF.
func fillBuffer(buf []byte, from io.Reader) ([]byte, error) {
	for len(buf) < cap(buf) {
		n, err := from.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if err != nil {
			return buf, err
		}
	}
	return buf, nil
}

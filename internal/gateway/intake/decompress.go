package intake

import (
	"bytes"
	"io"
	"runtime"

	"andon/internal/gateway/encoded"
)

// decoders has an element for each running decoder. A decoder's window takes up to 16 MiB, however short its input
// is. So only a few run at a time, and none waits for a client or for the budget.
var decoders = make(chan struct{}, 2*runtime.GOMAXPROCS(0)+2)

// Decompress returns the content of a body that Read has returned, and adds its memory to the claim. Content that does
// not fit into buf is decoded twice, first only to measure it. With ErrUnwanted, Decompress returns its first bytes.
func (in *Reader) Decompress(packed, buf []byte) ([]byte, error) {
	if cap(buf) == 0 || !in.Claim.GrowIfIdle(cap(buf)) {
		buf = in.allocateLikelySize(len(packed))
	}
	start, size, err := in.decodeInto(buf, packed)
	if err == nil && size == len(start) {
		return start, nil
	}
	in.Claim.Shrink(cap(buf))
	if err != nil {
		return nil, err
	}
	if !in.wantsSize(size) {
		return start, ErrUnwanted
	}
	if !in.Claim.Grow(in.Request.Context(), size) {
		return nil, ErrOverloaded
	}
	body, _, err := in.decodeInto(make([]byte, size), packed)
	return body, err
}

// allocateLikelySize claims a buffer that usually holds the content of so many compressed bytes. It returns nil if
// the budget cannot spare one.
func (in *Reader) allocateLikelySize(packed int) []byte {
	const likelyRatio = 6
	size := min(packed, LargeBody/likelyRatio) * likelyRatio
	if !in.Claim.GrowIfIdle(size) {
		return nil
	}
	return make([]byte, size)
}

// decodeInto returns as much of the content as fits into buf, and the size of the whole content.
func (in *Reader) decodeInto(buf, packed []byte) (start []byte, size int, err error) {
	decoders <- struct{}{}
	defer func() { <-decoders }()
	content, err := encoded.Decode(in.Request.Header["Content-Encoding"], bytes.NewReader(packed))
	if err != nil {
		return nil, 0, err
	}
	defer content.Close()
	start, err = fillBuffer(buf[:0], content)
	size = len(start)
	for {
		switch {
		case size > in.Limit:
			return nil, 0, ErrTooLarge
		case !content.Bounded(size):
			return nil, 0, ErrRatio
		case err == io.EOF:
			return start, size, nil
		case err != nil:
			return nil, 0, err
		}
		var skipped int64
		skipped, err = io.Copy(io.Discard, io.LimitReader(content, LargeBody))
		size += int(skipped)
		if err == nil && skipped < LargeBody {
			err = io.EOF
		}
	}
}

package intake

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"math/rand/v2"
	"net/http/httptest"
	"runtime"
	"testing"

	"andon/internal/gateway/budget"
)

// newReader returns a reader with the smallest budget for its limit. A length of -1 is unknown.
func newReader(body []byte, length, limit int) *Reader {
	r := httptest.NewRequest("POST", "/", bytes.NewReader(body))
	r.ContentLength = int64(length)
	r.Header.Set("Content-Encoding", "gzip") // Only Decompress reads it.
	claim := budget.New(budget.LimitFor(int64(limit))).Open("acme")
	return &Reader{Writer: httptest.NewRecorder(), Request: r, Claim: &claim, Limit: limit, RoomForCopy: true}
}

// makeContent returns n bytes that compress to about half.
func makeContent(n int) []byte {
	content := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(content[:n/2])
	return content
}

// compress returns content in the format gzip.
func compress(content []byte) []byte {
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	w.Write(content)
	w.Close()
	return packed.Bytes()
}

func TestRead_ClaimsWhatItReturns(t *testing.T) {
	t.Parallel()
	const limit = 3 << 20
	for _, size := range []int{0, 1, firstBytes, firstBytes + 1, LargeBody, LargeBody + 1, limit, limit + 1} {
		content := makeContent(size)
		check := func(form string, body []byte, err error, held int) {
			isRight := err == nil && bytes.Equal(body, content) && held == cap(body)
			if size > limit {
				isRight = errors.Is(err, ErrTooLarge) && held <= 0
			}
			if !isRight {
				t.Errorf("%s, %d bytes: got %d with capacity %d, a claim of %d and error %v", form, size, len(body), cap(body), held, err)
			}
		}
		for _, spare := range []int{0, 1, firstBytes} {
			for form, length := range map[string]int{"declared": size, "chunked": -1} {
				in := newReader(content, length, limit)
				body, err := in.Read(make([]byte, spare))
				check(form, body, err, in.Claim.Held()-in.MeasureCopyRoom())
			}
			in := newReader(nil, 0, limit)
			body, err := in.Decompress(compress(content), make([]byte, spare))
			check("compressed", body, err, in.Claim.Held())
		}
	}
}

func TestRead_ReleasesAnIncompleteBody(t *testing.T) {
	t.Parallel()
	for _, size := range []int{100, 2 * LargeBody} {
		in := newReader(make([]byte, size), size+1, 4*LargeBody)
		_, err := in.Read(nil)
		if !errors.Is(err, io.ErrUnexpectedEOF) || in.Claim.Held() != 0 {
			t.Errorf("%d bytes: got error %v and a claim of %d", size, err, in.Claim.Held())
		}
	}
}

func TestRead_AllocatesALargeBodyOnce(t *testing.T) {
	const size = 20_000_000
	in := newReader(make([]byte, size), size, 32<<20)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := in.Read(nil)
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; err != nil || got > size+size/10 {
		t.Errorf("reading %d bytes allocated %d, with error %v", size, got, err)
	}
}

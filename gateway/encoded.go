package gateway

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"andon/wire"
)

// Compressed bodies are decompressed, and sent to the provider that way: so the provider reads
// exactly what was decided on. MaxBody limits both forms.
const (
	encodings   = "zstd, gzip, br, deflate"
	mostRatio   = 200     // maximum of decompressed bytes for each byte received, beyond the first MiB
	freeOfRatio = 1 << 20 // decompressed bytes that are always accepted
	zstdWindow  = 8 << 20 // the largest window that HTTP allows (RFC 9659)
)

// encoded is a compressed body while it is read.
type encoded struct {
	name string
	in   io.Reader
	came int64 // bytes received so far
	out  io.Reader
	done func() // returns the decoder to its pool
}

// Read reads compressed bytes and counts them.
func (e *encoded) Read(p []byte) (int, error) {
	n, err := e.in.Read(p)
	e.came += int64(n)
	return n, err
}

// encoding returns a decoder for the body; nil if the body is not compressed.
func (x providerStage) encoding() (*encoded, *wire.Problem) {
	given := x.r.Header["Content-Encoding"]
	if len(given) == 0 || len(given) == 1 && (given[0] == "" || strings.EqualFold(given[0], "identity")) || x.r.ContentLength == 0 {
		return nil, nil
	}
	e := &encoded{in: x.r.Body, done: func() {}}
	var err error
	switch e.name = strings.ToLower(strings.Join(given, ", ")); e.name {
	case "gzip", "x-gzip":
		e.out, err = gzip.NewReader(e)
	case "deflate":
		e.out, err = inflate(bufio.NewReader(e))
	case "br":
		e.out = brotli.NewReader(e)
	case "zstd":
		d := zstds.Get().(*zstd.Decoder)
		e.done = func() {
			if d.Reset(nil) == nil {
				zstds.Put(d)
			}
		}
		e.out, err = d, d.Reset(e)
	default:
		x.w.Header()["Accept-Encoding"] = []string{encodings}
		return nil, &wire.Problem{Status: http.StatusUnsupportedMediaType, Code: "encoded_body", Title: "Encoded body", Param: "content-encoding",
			Detail: "the Content-Encoding " + strconv.Quote(printable(e.name)) + " is not supported here: send one of " + encodings + ", or the body uncompressed"}
	}
	if err != nil {
		e.done()
		return nil, e.broken()
	}
	return e, nil
}

// zstds are decoders that start no goroutines.
var zstds = sync.Pool{New: func() any {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(zstdWindow))
	if err != nil {
		panic(err) // the options are constants
	}
	return d
}}

// inflate returns a decoder for what HTTP calls deflate: the zlib format, or raw deflate as
// some clients send it.
func inflate(r *bufio.Reader) (io.Reader, error) {
	head, err := r.Peek(2)
	if err != nil {
		return nil, err
	}
	if head[0]&0x0f == 8 && (int(head[0])<<8|int(head[1]))%31 == 0 {
		return zlib.NewReader(r)
	}
	return flate.NewReader(r), nil
}

// bounded reports whether n decompressed bytes are within mostRatio.
func (e *encoded) bounded(n int) bool { return n <= freeOfRatio || int64(n) <= mostRatio*e.came }

func (e *encoded) broken() *wire.Problem {
	return &wire.Problem{Status: http.StatusBadRequest, Code: "broken_body", Title: "Broken body", Param: "content-encoding",
		Detail: "the request body is not valid " + e.name + ", which its Content-Encoding names"}
}

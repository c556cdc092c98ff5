// Package encoded decompresses the bodies of requests and responses.
//
// A request's body is sent to the provider decompressed, so the provider reads exactly what was decided on.
// One that expands more than 200 times is refused.
package encoded

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"andon/internal/wire"
)

// MostRatio is the most decompressed bytes for each byte received, beyond the first MiB.
const MostRatio = 200

const (
	encodings   = "zstd, gzip, br, deflate"
	freeOfRatio = 1 << 20 // decompressed bytes that are always accepted
	zstdWindow  = 8 << 20 // the largest window that HTTP allows (RFC 9659)
)

// Body is a compressed body while it is read.
type Body struct {
	in   counter
	out  io.Reader
	zstd *zstd.Decoder // to be returned to its pool
}

// counter counts the compressed bytes that were received.
type counter struct {
	io.Reader
	n int64
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.n += int64(n)
	return n, err
}

// Check reports whether a request's body is compressed. For an encoding that is not supported, it returns a problem
// and adds Accept-Encoding to the header of the response.
func Check(r *http.Request, w http.ResponseWriter) (bool, *wire.Problem) {
	given := r.Header["Content-Encoding"]
	if !Compresses(given) || r.ContentLength == 0 {
		return false, nil
	}
	name := joinNames(given)
	if name == "x-gzip" || slices.Contains(supported, name) {
		return true, nil
	}
	w.Header()["Accept-Encoding"] = []string{encodings}
	return false, &wire.Problem{Status: http.StatusUnsupportedMediaType, Code: "encoded_body", Title: "Unsupported content encoding", Param: "content-encoding",
		Detail: "The Content-Encoding " + strconv.QuoteToASCII(name[:min(len(name), 100)]) + " is not supported. Use one of " + encodings + ", or send the body uncompressed."}
}

// supported lists the encodings that Decode knows.
var supported = strings.Split(encodings, ", ")

// joinNames returns the values of a Content-Encoding header as one name.
func joinNames(given []string) string { return strings.ToLower(strings.Join(given, ", ")) }

// Compresses reports whether the values of a Content-Encoding header name any encoding.
func Compresses(given []string) bool {
	return len(given) > 1 || len(given) == 1 && given[0] != "" && !strings.EqualFold(given[0], "identity")
}

var errUnsupported = errors.New("the Content-Encoding is not one of " + encodings)

// Decode returns the body that r holds in the given Content-Encoding. After an error, the body must not be read.
func Decode(given []string, r io.Reader) (*Body, error) {
	b := &Body{in: counter{Reader: r}}
	var err error
	switch joinNames(given) {
	case "gzip", "x-gzip":
		b.out, err = gzip.NewReader(&b.in)
	case "deflate":
		b.out, err = inflate(bufio.NewReader(&b.in))
	case "br":
		b.out = brotli.NewReader(&b.in)
	case "zstd":
		b.zstd = zstds.Get().(*zstd.Decoder)
		b.out, err = b.zstd, b.zstd.Reset(&b.in)
	default:
		err = errUnsupported
	}
	return b, err
}

// Read reads decompressed bytes.
func (b *Body) Read(p []byte) (int, error) { return b.out.Read(p) }

// Close releases the decoder.
func (b *Body) Close() {
	if b.zstd != nil && b.zstd.Reset(nil) == nil {
		zstds.Put(b.zstd)
	}
}

// Bounded reports whether n decompressed bytes are within MostRatio.
func (b *Body) Bounded(n int) bool { return n <= freeOfRatio || int64(n) <= MostRatio*b.in.n }

// Broken returns the error for a request whose compressed body cannot be read to its end.
func Broken(r *http.Request) *wire.Problem {
	return &wire.Problem{Status: http.StatusBadRequest, Code: "broken_body", Title: "Invalid request body", Param: "content-encoding",
		Detail: "The request body is not valid " + joinNames(r.Header["Content-Encoding"]) + " data. Check that the Content-Encoding header matches the body."}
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

package head

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http/httputil"
	"net/textproto"
	"strconv"
)

// chunks is a body in chunks. Trailers are read and left out.
//
// Read returns all the data that is buffered, and waits only if there is none. The reader of net/http would hold
// complete chunks back while it waits for the rest of another one, so it takes over only at an unusual chunk.
type chunks struct {
	r       *bufio.Reader
	left    int       // bytes of the current chunk's data
	closing bool      // the line end after that data has not been read
	unusual io.Reader // net/http's reader; nil until it takes over
	ended   error
}

const (
	lineEnd     = "\r\n"
	longestSize = 7 // digits of a usual chunk's size
)

var (
	errChunkEnd = errors.New("a chunk of the response is longer than its stated size")
	errTrailers = errors.New("the HTTP trailers of the response are not terminated")
)

func (b *chunks) Read(p []byte) (n int, err error) {
	for b.ended == nil && n < len(p) {
		buffered, _ := b.r.Peek(b.r.Buffered())
		switch {
		case b.unusual != nil && n == 0:
			if n, b.ended = b.unusual.Read(p); b.ended == io.EOF {
				b.ended = b.trailers()
			}
			return n, b.ended
		case n > 0 && !b.canContinue(buffered):
			return n, nil
		case b.left > 0:
			more, err := b.r.Read(p[n:min(len(p), n+b.left)])
			n, b.left, b.ended = n+more, b.left-more, unexpected(err)
		case b.closing:
			b.closing, b.ended = false, b.readLineEnd()
		default:
			b.ended = b.readSize(buffered)
		}
	}
	return n, b.ended
}

// canContinue reports whether the next step of Read needs only these bytes.
func (b *chunks) canContinue(buffered []byte) bool {
	switch {
	case b.unusual != nil:
		return false
	case b.left > 0:
		return len(buffered) > 0
	case b.closing:
		return len(buffered) >= len(lineEnd)
	case len(buffered) > 0 && buffered[0] == '0': // The last chunk is followed by trailers.
		return bytes.Contains(buffered, []byte(lineEnd+lineEnd))
	}
	return bytes.IndexByte(buffered, '\n') >= 0
}

func (b *chunks) readLineEnd() error {
	switch end, err := b.r.Peek(len(lineEnd)); {
	case err != nil:
		return unexpected(err)
	case string(end) != lineEnd:
		return errChunkEnd
	}
	b.r.Discard(len(lineEnd))
	return nil
}

// readSize reads the line that begins a chunk, or waits for more of it. It returns io.EOF after the last chunk.
func (b *chunks) readSize(buffered []byte) error {
	line, _, whole := bytes.Cut(buffered[:min(len(buffered), longestSize+len(lineEnd))], []byte("\n"))
	if !whole && len(line) < longestSize+len(lineEnd) {
		_, err := b.r.Peek(len(buffered) + 1)
		return unexpected(err)
	}
	digits, ended := bytes.CutSuffix(line, []byte("\r"))
	size, err := strconv.ParseUint(string(digits), 16, 31)
	if !whole || !ended || err != nil {
		b.unusual = httputil.NewChunkedReader(b.r)
		return nil
	}
	if b.r.Discard(len(line) + 1); size == 0 {
		return b.trailers()
	}
	b.left, b.closing = int(size), true
	return nil
}

// unexpected returns err as it applies in the middle of a body.
func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// trailers reads to the end of the message, and returns io.EOF if it is complete. Trailers have to
// fit into the reader's buffer.
func (b *chunks) trailers() error {
	end, err := b.r.Peek(2)
	if string(end) == "\r\n" {
		b.r.Discard(2)
		return io.EOF
	}
	for n := 4; err == nil && !bytes.HasSuffix(end, []byte("\r\n\r\n")); n++ {
		end, err = b.r.Peek(n)
	}
	if err != nil {
		return errTrailers
	}
	if _, err := textproto.NewReader(b.r).ReadMIMEHeader(); err != nil {
		return err
	}
	return io.EOF
}

func (b *chunks) Close() error { return nil }

package head

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"net/textproto"
)

// body is the memory of a body.
type body struct {
	counted counted
	chunks  chunks
}

// of returns the body that follows a head: length bytes, or chunks if length is -1. Closing it
// does nothing.
func (b *body) of(r *bufio.Reader, length int64) io.ReadCloser {
	switch {
	case length == 0:
		return http.NoBody
	case length < 0:
		b.chunks = chunks{r: r, data: httputil.NewChunkedReader(r)}
		return &b.chunks
	}
	b.counted = counted{r, length}
	return &b.counted
}

// counted is a body of known length.
type counted struct {
	r    *bufio.Reader
	left int64
}

func (b *counted) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	n, err := b.r.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	switch {
	case b.left == 0:
		err = io.EOF
	case err == io.EOF:
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (b *counted) Close() error { return nil }

// chunks is a body in chunks. Trailers are read and left out.
type chunks struct {
	r     *bufio.Reader
	data  io.Reader
	ended error
}

var errTrailers = errors.New("the HTTP trailers of the response are not terminated")

func (b *chunks) Read(p []byte) (int, error) {
	if b.ended != nil {
		return 0, b.ended
	}
	n, err := b.data.Read(p)
	if err == io.EOF {
		err = b.trailers()
	}
	b.ended = err
	return n, err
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

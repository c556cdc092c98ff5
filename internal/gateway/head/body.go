package head

import (
	"bufio"
	"io"
	"net/http"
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
		b.chunks = chunks{r: r}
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

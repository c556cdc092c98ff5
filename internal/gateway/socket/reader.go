package socket

import (
	"bufio"
	"io"
	"sync"
)

// BufferSize is the size of a Reader's buffer, in bytes.
const BufferSize = 8 << 10

var buffers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, BufferSize) }}

// Reader is a bufio.Reader that borrows its buffer only while it has something to read. Call Wait
// or Hold before reading: without them it reads correctly, but through the smallest buffer. It is
// not safe for concurrent use.
type Reader struct {
	bufio.Reader // its address stays the same, so that bodies can refer to it

	conn  *Conn
	src   io.Reader
	spare *bufio.Reader // while a buffer is borrowed, it has the small one; else nil
	try   func(fd uintptr) bool
	err   error // of try
}

// NewReader returns a reader of src, which has to read from c: directly, or through TLS.
func NewReader(c *Conn, src io.Reader) *Reader {
	r := &Reader{Reader: *bufio.NewReaderSize(src, 0), conn: c, src: src}
	r.try = func(fd uintptr) bool {
		c.trying, c.fd = true, fd
		r.err = r.fill()
		c.trying = false
		return r.err != wouldBlock{}
	}
	return r
}

// Wait blocks until a byte is buffered. After an error nothing is; reading then returns the same
// error. Slices that Peek has returned become invalid.
func (r *Reader) Wait() error {
	if r.Buffered() > 0 {
		return nil
	}
	if r.conn.sys == nil {
		return r.fill()
	}
	if err := r.conn.sys.Read(r.try); err != nil {
		r.Rest()
		return err
	}
	return r.err
}

// fill reads once, and keeps the buffer only if that has brought something.
func (r *Reader) fill() error {
	r.Hold()
	_, err := r.Peek(1)
	if err != nil {
		r.Rest()
	}
	return err
}

// Hold borrows a buffer, unless bytes are buffered already.
func (r *Reader) Hold() {
	if r.spare == nil && r.Buffered() == 0 {
		r.spare = buffers.Get().(*bufio.Reader)
		r.Reader, *r.spare = *r.spare, r.Reader
		r.Reset(r.src)
	}
}

// Rest returns the buffer, unless bytes are buffered. Slices that Peek has returned become invalid.
func (r *Reader) Rest() {
	if r.spare != nil && r.Buffered() == 0 {
		r.Reset(nil)
		r.Reader, *r.spare = *r.spare, r.Reader
		buffers.Put(r.spare)
		r.spare = nil
	}
}

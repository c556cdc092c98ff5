package front

import (
	"cmp"
	"io"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"

	"andon/internal/gateway/socket"
)

// body is a request's body. On the first read, it sends "100 Continue" to a client that waits
// for it. At its end, it starts the watch for a disconnected client.
type body struct {
	c         *conn
	r         io.ReadCloser
	expected  bool
	ended     bool
	isChunked bool
	pace      pace
	failed    error // of an earlier read
}

func (b *body) reset(c *conn, r *http.Request) {
	*b = body{c: c, r: r.Body, isChunked: r.ContentLength < 0, ended: r.Body == nil || r.Body == http.NoBody,
		expected: r.ProtoAtLeast(1, 1) && httpguts.HeaderValuesContainsToken(r.Header["Expect"], "100-continue")}
}

func (b *body) Read(p []byte) (int, error) {
	if b.ended {
		return 0, io.EOF
	}
	if b.failed != nil {
		return 0, b.failed
	}
	if b.expected {
		b.expected = false
		if err := b.c.write([]byte("HTTP/1.1 100 Continue\r\n\r\n")); err != nil {
			return 0, err
		}
	}
	if b.c.r.Buffered() < len(p) && !b.c.readTimed.Load() {
		if b.pace.isTooSlow(time.Now()) {
			return 0, os.ErrDeadlineExceeded
		}
		b.c.allow(bodyTimeout, bodyTimeout/2)
	}
	if b.isChunked { // The reader of chunks returns only when p is full or a chunk ends.
		p = p[:min(len(p), chunkedRead)]
	}
	n, err := b.r.Read(p)
	b.pace.received += int64(n)
	if err == io.EOF {
		b.ended = true
		b.c.arm()
	} else {
		b.failed = err
	}
	return n, err
}

// chunkedRead is the most bytes of one read from a chunked body, so that a slow client's progress is noticed.
const chunkedRead = 16 << 10

func (b *body) Close() error { return nil }

// drained is how many bytes of an unread body are discarded to keep the connection usable.
const drained = 256 << 10

// drain discards the rest of a body, and reports whether it reached the end.
func (b *body) drain(length int64) bool {
	if b.expected || length > drained {
		return false
	}
	io.CopyN(io.Discard, b, drained)
	return b.ended
}

// response is the answer to one request. It buffers what a handler writes before it flushes,
// so that a small answer is sent in one write.
type response struct {
	c      *conn
	r      *http.Request
	header http.Header
	status int  // 0: not set yet
	sent   bool // the head was sent
	chunks bool // the body is sent in chunks
	length int64
	put    int64 // bytes of the body written
	close  bool
	failed error
	ended  bool // End has ended the answer
	queued bool // the socket may still hold bytes from End
	hijack bool // the handler has taken over the connection
	head   []byte
	buf    []byte
	lent   *buffers // where head and buf came from; nil: they are not borrowed
}

// buffers is the memory that an answer borrows from a write until it is sent.
type buffers struct{ head, buf []byte }

var spare = sync.Pool{New: func() any { return new(buffers) }}

func (w *response) borrow() {
	if w.lent == nil {
		w.lent = spare.Get().(*buffers)
		w.head, w.buf = w.lent.head[:0], w.lent.buf[:0]
	}
}

// giveBack returns the buffers. It drops what is buffered.
func (w *response) giveBack() {
	if w.lent == nil {
		return
	}
	if cap(w.head) <= 64<<10 {
		w.lent.head, w.lent.buf = w.head, w.buf
		spare.Put(w.lent)
	}
	w.lent, w.head, w.buf = nil, nil, nil
}

const heldBytes = 4 << 10

// extendWriteDeadline gives a client time to read, unless the handler has set a deadline.
func (c *conn) extendWriteDeadline() {
	if c.timed.Load() {
		return
	}
	silent := cmp.Or(c.s.silent, unread)
	if now := time.Now(); c.reads.Sub(now) < silent/2 {
		c.reads = now.Add(silent)
		c.nc.SetWriteDeadline(c.reads)
	}
}

// write writes all of p, as long as the client reads.
func (c *conn) write(p []byte) error {
	for len(p) > 0 {
		c.extendWriteDeadline()
		n, err := c.nc.Write(p[:min(len(p), 64<<10)])
		if err != nil {
			return err
		}
		p = p[n:]
	}
	return nil
}

func (w *response) reset(r *http.Request) {
	clear(w.header)
	*w = response{c: w.c, r: r, header: w.header, length: -1}
}

// OnDepart has f called when the client disconnects, at once if it already has. It replaces the
// function of an earlier call; nil removes it. It costs less than to wait for the request's
// context.
func (w *response) OnDepart(f func()) {
	w.c.wmu.Lock()
	w.c.depart = f
	parted := w.c.parted
	w.c.wmu.Unlock()
	if parted && f != nil {
		f()
	}
}

func (w *response) Header() http.Header {
	if w.header == nil {
		w.header = http.Header{}
	}
	return w.header
}

func (w *response) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
	}
}

// decide writes the head to w.head, and determines how the body is sent.
func (w *response) decide(final bool) {
	w.sent = true
	if w.status == 0 {
		w.status = http.StatusOK
	}
	if b := w.r.Body.(*body); !b.ended && !b.drain(w.r.ContentLength) {
		w.close = true
	}
	bodyless := w.r.Method == http.MethodHead || w.status == http.StatusNoContent || w.status == http.StatusNotModified
	if v := w.header["Content-Length"]; len(v) == 1 {
		if n, err := strconv.ParseInt(v[0], 10, 64); err == nil && n >= 0 {
			w.length = n
		}
	}
	if w.length < 0 && final {
		w.length = int64(len(w.buf))
	}
	b := append(w.head[:0], "HTTP/1.1 "...)
	b = strconv.AppendInt(b, int64(w.status), 10)
	b = append(b, ' ')
	b = append(b, http.StatusText(w.status)...)
	b = append(b, "\r\n"...)
	for k, vs := range w.header {
		if k == "Content-Length" || k == "Connection" || k == "Transfer-Encoding" {
			continue
		}
		for _, v := range vs {
			b = append(b, k...)
			b = append(b, ": "...)
			b = appendValue(b, v)
			b = append(b, "\r\n"...)
		}
	}
	if w.header["Date"] == nil {
		b = append(b, "Date: "...)
		b = append(b, *date()...)
		b = append(b, "\r\n"...)
	}
	switch {
	case w.status == http.StatusNoContent:
	case w.length >= 0:
		b = append(b, "Content-Length: "...)
		b = strconv.AppendInt(b, w.length, 10)
		b = append(b, "\r\n"...)
	case bodyless:
	case w.r.ProtoAtLeast(1, 1):
		w.chunks = true
		b = append(b, "Transfer-Encoding: chunked\r\n"...)
	default:
		w.close = true // the end of the connection is the end of the body
	}
	if w.r.Close || w.close || w.r.ProtoMajor == 1 && w.r.ProtoMinor == 0 || w.c.s.draining.Load() {
		w.close = true
		b = append(b, "Connection: close\r\n"...)
	}
	w.head = append(b, "\r\n"...)
}

// appendValue appends a header's value. Line breaks, which would begin another header, become
// spaces.
func appendValue(b []byte, v string) []byte {
	from := len(b)
	b = append(b, v...)
	for i := from; i < len(b); i++ {
		if b[i] == '\r' || b[i] == '\n' || b[i] == 0 {
			b[i] = ' '
		}
	}
	return b
}

func (w *response) Write(p []byte) (int, error) {
	if w.failed != nil {
		return 0, w.failed
	}
	if len(w.buf)+len(p) <= heldBytes {
		w.borrow()
		w.buf = append(w.buf, p...)
		return len(p), nil
	}
	if err := w.send(p, false); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush sends the buffered data. An answer that is flushed may go on for long, so it frees what
// it no longer needs: its header is empty afterwards.
func (w *response) Flush() {
	if w.failed == nil && (len(w.buf) > 0 || !w.sent || w.queued && !w.ended) {
		w.send(nil, false)
	}
	w.giveBack()
	w.header = nil
	w.c.heads.Forget()
}

const crlf = "\r\n"

var chunkEnd = []byte(crlf)

// send sends the head if that has not happened, then the buffered data, then p. Small data is
// sent in one write.
func (w *response) send(p []byte, final bool) error {
	if err := w.sendQueued(); err != nil {
		return err
	}
	w.borrow()
	if !w.sent {
		w.decide(final)
	} else {
		w.head = w.head[:0]
	}
	n := len(w.buf) + len(p)
	w.put += int64(n)
	if w.length >= 0 && w.put > w.length {
		return w.fail(http.ErrContentLength)
	}
	out := w.head
	if w.r.Method == http.MethodHead || w.status == http.StatusNoContent || w.status == http.StatusNotModified {
		n = 0
		w.buf, p = w.buf[:0], nil
	}
	if w.chunks && n > 0 {
		out = strconv.AppendInt(out, int64(n), 16)
		out = append(out, crlf...)
	}
	out = append(out, w.buf...)
	w.buf = w.buf[:0]
	small := len(p) <= 16<<10
	if small {
		out = append(out, p...)
	}
	if w.chunks {
		if n > 0 && small {
			out = append(out, crlf...)
		}
		if final && small {
			out = append(out, "0\r\n\r\n"...)
		}
	}
	w.head = out[:0]
	if !small && len(p) <= socket.BulkSize {
		return w.fail(w.writeBulk(out, p))
	}
	if len(out) > 0 {
		if err := w.c.write(out); err != nil {
			return w.fail(err)
		}
	}
	if !small {
		if err := w.c.write(p); err != nil {
			return w.fail(err)
		}
		if w.chunks {
			if err := w.c.write([]byte(crlf)); err != nil {
				return w.fail(err)
			}
		}
	}
	return nil
}

// writeBulk sends a part of the body together with the bytes before it and the end of its chunk. TLS would make a
// system call for each of them, and for each record.
func (w *response) writeBulk(before, p []byte) error {
	var after []byte
	if w.chunks {
		after = chunkEnd
	}
	w.c.extendWriteDeadline()
	return w.c.sock.WriteTogether(w.c.nc, before, p, after)
}

// sendQueued sends what End has left in the socket.
func (w *response) sendQueued() error {
	if !w.queued {
		return nil
	}
	w.queued = false
	w.c.extendWriteDeadline()
	return w.fail(w.c.sock.Flush())
}

func (w *response) fail(err error) error {
	w.failed = err
	return err
}

// End writes the last bytes of an answer, and its end, without blocking. What the network does
// not accept at once is sent when the handler returns. End may be called once, from another
// goroutine, while the handler is not in a call of w. After it the handler must not write
// anything, unless more is set: then it has to write further bytes and the end.
//
// End reports false, and sends nothing, if the connection cannot be written to now. Then the
// handler has to write the end.
func (w *response) End(p []byte, more bool) bool {
	if w.failed != nil || w.ended || !w.sent || len(w.buf) > 0 {
		return true
	}
	w.borrow()
	out := w.head[:0]
	if w.chunks {
		out = strconv.AppendInt(out, int64(len(p)), 16)
		out = append(out, crlf...)
		out = append(out, p...)
		out = append(out, crlf...)
		if !more {
			out = append(out, "0\r\n\r\n"...)
		}
	} else {
		out = append(out, p...)
	}
	w.queued = w.c.sock.WriteWithoutWaiting(w.c.nc, out)
	w.head, w.ended = out, w.queued && !more
	w.giveBack()
	return w.queued
}

// finish ends the answer, and reports whether all of it was sent.
func (w *response) finish() bool {
	if w.c.readTimed.Load() { // The connection no longer has the deadline that the server has set.
		w.close = true
	}
	if w.c.timed.Swap(false) {
		w.c.reads = time.Time{}
		w.c.nc.SetWriteDeadline(w.c.reads)
	}
	if w.failed != nil {
		return false
	}
	if w.ended {
		return w.sendQueued() == nil && w.chunks
	}
	if !w.sent || w.chunks || len(w.buf) > 0 {
		if w.send(nil, true) != nil {
			return false
		}
	}
	return w.length < 0 || w.put == w.length || w.r.Method == http.MethodHead
}

// SetWriteDeadline implements http.ResponseController's method.
func (w *response) SetWriteDeadline(t time.Time) error {
	w.c.timed.Store(true)
	return w.c.nc.SetWriteDeadline(t)
}

// SetReadDeadline implements http.ResponseController's method.
func (w *response) SetReadDeadline(t time.Time) error {
	w.c.readTimed.Store(true)
	return w.c.nc.SetReadDeadline(t)
}

// dated is the Date header for one second. All answers in that second share it.
type dated struct {
	unix int64
	text string
}

var now atomic.Pointer[dated]

func date() *string {
	t := time.Now()
	d := now.Load()
	if d == nil || d.unix != t.Unix() {
		d = &dated{t.Unix(), t.UTC().Format(http.TimeFormat)}
		now.Store(d)
	}
	return &d.text
}

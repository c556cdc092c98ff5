package front

import (
	"bufio"
	"errors"
	"net"
	"time"
)

// Hijack gives the connection to the handler, for another protocol than HTTP. Before, the
// handler may have written a head with status 101 or nothing. The connection counts as busy
// until the handler returns; then it is closed. Shutdown closes it when its time runs out. The
// request's context now ends with the handler, and not when the client disconnects.
func (w *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c := w.c
	switch {
	case w.hijack:
		return nil, nil, errors.New("cannot hijack the connection twice")
	case w.sent || len(w.buf) > 0 || w.status != 0 && w.status != 101:
		return nil, nil, errors.New("cannot hijack the connection after the response has started")
	case !w.r.Body.(*body).ended:
		return nil, nil, errors.New("cannot hijack the connection before the request body is fully read")
	}
	if !c.disarm() {
		return nil, nil, errors.New("cannot hijack the connection, because the client has disconnected")
	}
	w.hijack = true
	if w.status == 101 {
		w.switching()
	}
	c.timed.Store(false)
	c.until, c.reads = time.Time{}, time.Time{}
	c.nc.SetDeadline(time.Time{})
	if _, err := c.nc.Write(w.head); err != nil {
		return nil, nil, err
	}
	w.head = nil
	c.r.Hold()
	nc := c.nc
	if nc == c.sock {
		nc = c.sock.Conn // which any number of goroutines may use
	}
	return nc, bufio.NewReadWriter(&c.r.Reader, bufio.NewWriterSize(nc, 4<<10)), nil
}

// switching writes the head of an answer with status 101.
func (w *response) switching() {
	b := append(w.head[:0], "HTTP/1.1 101 Switching Protocols\r\n"...)
	for k, vs := range w.header {
		for _, v := range vs {
			b = append(b, k...)
			b = append(b, ": "...)
			b = appendValue(b, v)
			b = append(b, crlf...)
		}
	}
	w.head = append(b, crlf...)
}

package main

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"
)

// client is one keep-alive connection of the load generator. It only parses as much HTTP/1.1 as
// it needs to find the end of an answer, since it shares two cores with the measured proxy.
type client struct {
	nc   net.Conn
	buf  []byte
	r, w int
}

const patience = 30 * time.Second

// dial connects with TLS.
func dial(addr string) (*client, error) {
	c, err := dialPlaintext(addr)
	if err != nil {
		return nil, err
	}
	secured := tls.Client(c.nc, clientTLS)
	secured.SetDeadline(time.Now().Add(patience))
	if err := secured.Handshake(); err != nil {
		c.close()
		return nil, err
	}
	secured.SetDeadline(time.Time{})
	c.nc = secured
	return c, nil
}

func dialPlaintext(addr string) (*client, error) {
	nc, err := net.DialTimeout("tcp", addr, 5*time.Second)
	if err != nil {
		return nil, err
	}
	return &client{nc: nc, buf: make([]byte, 16<<10)}, nil
}

const anthropicVersion = "2023-06-01"

func (c *client) close() { c.nc.Close() }

// request returns the bytes of a call, which can be sent many times.
func request(path, key, body string) []byte {
	return fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: model.example\r\nUser-Agent: andon-bench\r\nAccept: application/json\r\nAuthorization: Bearer %s\r\n"+
		"Anthropic-Version: "+anthropicVersion+"\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		path, key, len(body), body)
}

// fill reads more bytes into the buffer, and makes space for them if needed.
func (c *client) fill() error {
	if c.r == c.w {
		c.r, c.w = 0, 0
	}
	if c.w == len(c.buf) {
		if c.r > 0 {
			c.w = copy(c.buf, c.buf[c.r:c.w])
			c.r = 0
		} else {
			c.buf = append(c.buf, make([]byte, len(c.buf))...)
		}
	}
	n, err := c.nc.Read(c.buf[c.w:])
	c.w += n
	if n > 0 {
		return nil
	}
	return err
}

// head holds the fields of an answer's header that the client needs.
type head struct {
	status  int
	length  int // -1: not told
	chunked bool
}

var (
	headEnd = []byte("\r\n\r\n")
	nameLen = []byte("content-length: ")
	nameTE  = []byte("transfer-encoding: chunked")
)

// receive reads the header of an answer.
func (c *client) receive() (h head, err error) {
	at := 0
	for {
		if i := bytes.Index(c.buf[c.r+at:c.w], headEnd); i >= 0 {
			h, err = parseHead(c.buf[c.r : c.r+at+i+2])
			c.r += at + i + len(headEnd)
			return h, err
		}
		at = max(0, c.w-c.r-3)
		if err := c.fill(); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return h, fmt.Errorf("read head: %w", err)
		}
	}
}

func parseHead(b []byte) (head, error) {
	if len(b) < 14 {
		return head{}, errors.New("read head: too short")
	}
	h, err := parseFields(b)
	if err != nil {
		return h, err
	}
	if h.status, err = strconv.Atoi(string(b[9:12])); err != nil {
		return h, fmt.Errorf("read status: %w", err)
	}
	return h, nil
}

// parseFields reads the length of the body from the lines of a request's or an answer's head.
func parseFields(b []byte) (h head, err error) {
	h.length = -1
	for len(b) > 0 {
		i := bytes.IndexByte(b, '\n')
		line := b[:max(0, i-1)]
		b = b[i+1:]
		switch {
		case len(line) > len(nameLen) && bytes.EqualFold(line[:len(nameLen)], nameLen):
			if h.length, err = strconv.Atoi(string(line[len(nameLen):])); err != nil {
				return h, fmt.Errorf("read length: %w", err)
			}
		case len(line) == len(nameTE) && bytes.EqualFold(line, nameTE):
			h.chunked = true
		}
	}
	return h, nil
}

// call sends a request and passes the answer's body to take, which may be nil. An answer other than
// 200 is an error that contains the body.
func (c *client) call(req []byte, take func([]byte)) error {
	if _, err := c.nc.Write(req); err != nil {
		return err
	}
	h, err := c.receive()
	if err != nil {
		return err
	}
	if h.status != 200 {
		return c.refused(h)
	}
	return c.body(h, take)
}

// status sends a request and returns the answer's status.
func (c *client) status(req []byte) (int, error) {
	if _, err := c.nc.Write(req); err != nil {
		return 0, err
	}
	h, err := c.receive()
	if err != nil {
		return 0, err
	}
	return h.status, c.body(h, nil)
}

func (c *client) refused(h head) error {
	var said []byte
	err := c.body(h, func(p []byte) { said = append(said, p...) })
	if len(said) > 400 {
		said = said[:400]
	}
	return errors.Join(fmt.Errorf("answered %d: %s", h.status, said), err)
}

// body passes the pieces of an answer's body to take as they arrive.
func (c *client) body(h head, take func([]byte)) error {
	if h.chunked {
		for {
			p, err := c.chunk(take)
			if err != nil || p == 0 {
				return err
			}
		}
	}
	if h.length < 0 {
		return errors.New("read body: neither a length nor chunks")
	}
	return c.pass(h.length, take)
}

// pass passes exactly n bytes to take.
func (c *client) pass(n int, take func([]byte)) error {
	for n > 0 {
		if c.r == c.w {
			if err := c.fill(); err != nil {
				return fmt.Errorf("read body: %w", err)
			}
		}
		k := min(n, c.w-c.r)
		if take != nil {
			take(c.buf[c.r : c.r+k])
		}
		c.r += k
		n -= k
	}
	return nil
}

// chunk passes one chunk to take and returns its size; 0 means the end of the body.
func (c *client) chunk(take func([]byte)) (int, error) {
	for {
		i := bytes.IndexByte(c.buf[c.r:c.w], '\n')
		if i < 0 {
			if err := c.fill(); err != nil {
				return 0, fmt.Errorf("read chunk: %w", err)
			}
			continue
		}
		n, err := strconv.ParseUint(string(bytes.TrimSpace(c.buf[c.r:c.r+i])), 16, 31)
		if err != nil {
			return 0, fmt.Errorf("read chunk: %w", err)
		}
		c.r += i + 1
		if err := c.pass(int(n), take); err != nil {
			return 0, err
		}
		return int(n), c.pass(2, nil) // its line end; no trailers are expected
	}
}

// events counts the events of a stream, which end with an empty line, however the stream is
// split into pieces.
type events struct {
	n       int
	newline bool // the last byte was a line feed
}

func (e *events) take(p []byte) {
	for len(p) > 0 {
		i := bytes.IndexByte(p, '\n')
		switch {
		case i < 0:
			e.newline = false
			return
		case i == 0 && e.newline:
			e.n++
			e.newline = false
		default:
			e.newline = true
		}
		p = p[i+1:]
	}
}

// exchange sends a request and returns the answer's status and body.
func (c *client) exchange(req []byte) (status int, body []byte, err error) {
	if _, err := c.nc.Write(req); err != nil {
		return 0, nil, err
	}
	h, err := c.receive()
	if err != nil {
		return 0, nil, err
	}
	err = c.body(h, func(p []byte) { body = append(body, p...) })
	return h.status, body, err
}

package main

import (
	"bytes"
	"errors"
	"net"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// bareRole runs the bare Go proxy: a goroutine for each connection, which finds the end of each
// message and copies its bytes. It checks and changes nothing, so it shows the least that a proxy
// on net.Conn costs.
func bareRole(cfg jsontext.Value) (any, func(), error) {
	var c proxyConfig
	if err := json.Unmarshal(cfg, &c); err != nil {
		return nil, nil, err
	}
	return listen(func(client net.Conn) { serveBare(client, c.Provider) })
}

// serveBare passes the calls of one client over one connection to the provider.
func serveBare(client net.Conn, addr string) {
	defer client.Close()
	provider, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer provider.Close()
	r := relay{buf: make([]byte, 4<<10)}
	for r.message(provider, client) == nil && r.message(client, provider) == nil {
	}
}

// relay copies HTTP/1.1 messages that are not pipelined.
type relay struct{ buf []byte }

// largestBuffer bounds how far a relay's buffer grows for a long body.
const largestBuffer = 256 << 10

// message copies one message. A chunked body ends with the first read that ends like the last chunk,
// which is exact for events: they contain no carriage return.
func (r *relay) message(to, from net.Conn) error {
	n, end := 0, -1
	for end < 0 {
		if n == len(r.buf) {
			return errors.New("the head is too long")
		}
		k, err := from.Read(r.buf[n:])
		if err != nil {
			return err
		}
		n += k
		end = bytes.Index(r.buf[:n], headEnd)
	}
	h, err := parseFields(r.buf[:end+2])
	if err != nil {
		return err
	}
	left, body := end+len(headEnd)+max(h.length, 0), end+len(headEnd)
	if want := min(left, largestBuffer); want > len(r.buf) {
		r.buf = append(r.buf, make([]byte, want-len(r.buf))...)
	}
	var last window
	for ; ; body = 0 {
		if _, err := to.Write(r.buf[:n]); err != nil {
			return err
		}
		left -= n
		last.take(r.buf[body:n])
		if h.chunked && bytes.HasSuffix(last[:], bodyEnd) || !h.chunked && left <= 0 {
			return nil
		}
		if n, err = from.Read(r.buf); err != nil {
			return err
		}
	}
}

package head

import (
	"bufio"
	"net/http"
	"strings"
)

var inChunks = []string{"chunked"}

// Response is the memory of an answer. The zero value is ready.
type Response struct {
	resp http.Response
	body body
}

// With returns the answer that was read last, with a body that is read from r.
func (m *Response) With(r *bufio.Reader) *http.Response {
	m.resp.Body = m.body.of(r, m.resp.ContentLength)
	return &m.resp
}

// Reset removes all references to the last answer and its connection, and keeps the memory.
func (m *Response) Reset() {
	clear(m.resp.Header)
	*m = Response{resp: http.Response{Header: m.resp.Header}}
}

// Response reads the head of an answer to a POST request at the beginning of b into m, which
// overwrites the answer that m had. n is its length. ok is false if b has no whole head, or one that
// net/http has to read.
func (r *Reader) Response(b []byte, m *Response) (n int, ok bool) {
	first, rest, ok := r.firstLine(b)
	if !ok {
		return 0, false
	}
	status, ok := strings.CutPrefix(first, "HTTP/1.1 ")
	if !ok || len(status) < 4 || status[3] != ' ' {
		return 0, false
	}
	code, ok := size(status[:3])
	if !ok || code < 200 || code == http.StatusNoContent || code == http.StatusNotModified {
		return 0, false
	}
	for i := range len(status) {
		if status[i] < ' ' || status[i] > '~' {
			return 0, false
		}
	}
	f, rest, ok := r.read(rest, m.resp.Header)
	if !ok || !f.chunked && f.length < 0 {
		return 0, false
	}
	m.resp = http.Response{Status: status, StatusCode: int(code), Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: f.header, ContentLength: f.length}
	if f.chunked {
		m.resp.TransferEncoding = inChunks
	}
	return len(b) - len(rest), true
}

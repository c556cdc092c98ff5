package head

import (
	"bufio"
	"context"
	"net/http"
	"net/url"
	"strings"
)

var blank http.Request

// Request is the memory of a request. The zero value is ready.
type Request struct {
	req  http.Request
	url  url.URL
	body body
}

// With returns the request that was read last, with a body that is read from r.
func (m *Request) With(r *bufio.Reader) *http.Request {
	m.req.Body = m.body.of(r, m.req.ContentLength)
	return &m.req
}

// Request reads the head of a request at the beginning of b into m, which overwrites the request
// that m had. n is its length. ok is false if b has no whole head, or one that net/http has to read.
//
// Nothing is left to be checked: the host and all header fields are valid.
func (r *Reader) Request(ctx context.Context, b []byte, m *Request) (n int, ok bool) {
	first, rest, ok := r.firstLine(b)
	if !ok {
		return 0, false
	}
	target, ok := strings.CutSuffix(first, " HTTP/1.1")
	if !ok {
		return 0, false
	}
	method, target, ok := strings.Cut(target, " ")
	if !ok || method != http.MethodPost && method != http.MethodGet {
		return 0, false
	}
	path, query, asks := strings.Cut(target, "?")
	if !usual(path, "/-._~:") || !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") || asks && (query == "" || !usual(query, "-._~=&")) {
		return 0, false
	}
	f, rest, ok := r.read(rest, m.req.Header)
	if !ok || f.chunked || f.host == "" {
		return 0, false
	}
	delete(f.header, "Host")
	req := &m.req
	*req, m.url = *blank.WithContext(ctx), url.URL{Path: path, RawQuery: query}
	req.Method, req.RequestURI, req.URL = method, target, &m.url
	req.Proto, req.ProtoMajor, req.ProtoMinor = "HTTP/1.1", 1, 1
	req.Header, req.Host, req.ContentLength = f.header, f.host, max(f.length, 0)
	return len(b) - len(rest), true
}

// usual reports whether s has only letters, digits and these other characters.
func usual(s, others string) bool {
	for i := range len(s) {
		if !letter(s[i]) && strings.IndexByte(others, s[i]) < 0 {
			return false
		}
	}
	return true
}

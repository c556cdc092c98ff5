// Package head reads the heads of HTTP/1.1 requests and answers that have the usual form, at a
// third of net/http's cost.
//
// Guarantee: a head is either read exactly as net/http reads it, or left to net/http untouched. So
// there are no two parsers that disagree, which would be a way around the gateway. FuzzRequest and
// FuzzResponse compare them, rejections included.
//
// Most lines of a head are those of the one before on the same connection. A Reader keeps the last
// head's lines, and reuses their strings if the bytes are the same. A Request or a Response can be
// read into again, so that a head that repeats allocates nothing.
package head

import (
	"bytes"
	"net/http"
	"net/textproto"
	"strings"
)

// Reader reads the heads of one side of a connection. The zero value is ready. It is not safe for
// concurrent use.
type Reader struct {
	first string // the first line of the last head
	lines []line
}

// Forget frees the last head's lines.
func (r *Reader) Forget() { r.lines = nil }

// line is a header line.
type line struct {
	raw   string   // as it was received, without its end
	name  string   // canonical
	value []string // shared by all heads with this line: nobody changes it, and appending copies it
	what  meaning
}

// meaning says what a line changes besides the header.
type meaning uint8

const (
	plain meaning = iota
	host
	contentLength
	chunked
	unusual // the head has to be read by net/http
)

const maxLines = 64

// fields is what the lines of a head say.
type fields struct {
	header  http.Header
	host    string
	length  int64 // -1: not given
	chunked bool
}

// read reads header lines up to the empty one. rest is what follows it. It reuses header, which may be nil.
func (r *Reader) read(b []byte, header http.Header) (f fields, rest []byte, ok bool) {
	f.length = -1
	n, hosts := 0, 0
	for {
		end := bytes.IndexByte(b, '\n')
		if end < 1 || b[end-1] != '\r' {
			return f, nil, false
		}
		raw := b[:end-1]
		b = b[end+1:]
		if len(raw) == 0 {
			break
		}
		if n == maxLines {
			return f, nil, false
		}
		if r.lines == nil {
			r.lines = make([]line, 0, 8)
		}
		if n == len(r.lines) {
			r.lines = append(r.lines, line{})
		}
		if r.lines[n].raw != string(raw) {
			r.lines[n] = parse(string(raw))
		}
		switch l := &r.lines[n]; l.what {
		case unusual:
			return f, nil, false
		case host:
			hosts++
			f.host = l.value[0]
		case contentLength:
			if f.length >= 0 {
				return f, nil, false
			}
			f.length, _ = size(l.value[0])
		case chunked:
			if f.chunked {
				return f, nil, false
			}
			f.chunked = true
		}
		n++
	}
	if hosts > 1 || f.chunked && f.length >= 0 {
		return f, nil, false
	}
	if f.header = header; header == nil {
		f.header = make(http.Header, n)
	}
	clear(header)
	for i := range r.lines[:n] {
		l := &r.lines[i]
		if l.what == chunked { // net/http reports it elsewhere
			continue
		}
		if had := f.header[l.name]; had != nil {
			f.header[l.name] = append(had, l.value[0])
		} else {
			f.header[l.name] = l.value
		}
	}
	return f, b, true
}

// parse reads a header line.
func parse(raw string) line {
	l := line{raw: raw, what: unusual}
	name, value, ok := strings.Cut(raw, ":")
	if !ok || name == "" {
		return l
	}
	for i := range len(name) {
		if c := name[i]; !letter(c) && c != '-' && c != '_' {
			return l
		}
	}
	value = strings.Trim(value, " \t")
	for i := range len(value) {
		if c := value[i]; c < ' ' && c != '\t' || c > '~' {
			return l
		}
	}
	l.name, l.value = textproto.CanonicalMIMEHeaderKey(name), []string{value}
	switch l.name {
	case "Host":
		for i := range len(value) {
			if c := value[i]; !letter(c) && c != '-' && c != '.' && c != ':' && c != '[' && c != ']' {
				return l
			}
		}
		if value != "" {
			l.what = host
		}
	case "Content-Length":
		if _, ok = size(value); ok {
			l.what = contentLength
		}
	case "Transfer-Encoding":
		if value == "chunked" {
			l.what = chunked
		}
	case "Connection":
		if strings.EqualFold(value, "keep-alive") {
			l.what = plain
		}
	case "Expect", "Pragma", "Trailer", "Upgrade":
	default:
		l.what = plain
	}
	return l
}

// size reads a length in its only usual form: up to 15 digits.
func size(s string) (n int64, ok bool) {
	if s == "" || len(s) > 15 {
		return 0, false
	}
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return 0, false
		}
		n = n*10 + int64(s[i]-'0')
	}
	return n, true
}

func letter(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}

// firstLine returns the first line, and what follows it. The string is shared with the last head
// if that had the same.
func (r *Reader) firstLine(b []byte) (first string, rest []byte, ok bool) {
	end := bytes.IndexByte(b, '\n')
	if end < 1 || b[end-1] != '\r' {
		return "", nil, false
	}
	if string(b[:end-1]) != r.first {
		r.first = string(b[:end-1])
	}
	return r.first, b[end+1:], true
}

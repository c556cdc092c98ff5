package clickhouse

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
)

const (
	// tagHeader has a random text that marks an exception in the response's body. Servers send it since version 25.11.
	tagHeader = "X-ClickHouse-Exception-Tag"
	// maxException is the documented size limit of an exception in a response's body.
	maxException = 16 << 10
)

// untaggedException matches the end of a failed response from a server that sends no tag.
var untaggedException = regexp.MustCompile(`(?s)Code: \d+\. DB::\w*Exception: .*\(version [^\n]*\)\r?\n$`)

// result reads the body of a response with status 200. If a query fails after its first rows, ClickHouse appends the
// exception to them. So result holds back the last maxException bytes until it has seen how the body ends.
type result struct {
	body    io.Reader
	tag     string
	server  address
	buffer  []byte
	pending []byte // the part of buffer that Read has not returned yet
	end     error  // io.EOF or the failure, once the body has ended
}

// newResult returns the reader of a response's rows.
func newResult(response *http.Response, server address) *result {
	return &result{body: response.Body, tag: response.Header.Get(tagHeader), server: server, buffer: make([]byte, 5*maxException)}
}

// Read returns only bytes that cannot belong to an exception.
func (r *result) Read(into []byte) (int, error) {
	for r.end == nil && len(r.pending) <= maxException {
		r.fillBuffer()
	}
	ready := r.pending
	if r.end == nil {
		ready = ready[:len(ready)-maxException]
	} else if r.end != io.EOF || len(ready) == 0 {
		return 0, r.end
	}
	count := copy(into, ready)
	r.pending = r.pending[count:]
	return count, nil
}

// fillBuffer reads more of the body.
func (r *result) fillBuffer() {
	kept := copy(r.buffer, r.pending)
	count, err := r.body.Read(r.buffer[kept:])
	r.pending = r.buffer[:kept+count]
	if err == nil {
		return
	}
	exception, failed := r.findException()
	switch {
	case failed:
		r.end = r.server.explainException(parseException(exception))
	case err != io.EOF:
		r.end = r.server.explainConnection(err)
	default:
		r.end = io.EOF
	}
}

// findException returns the exception at the end of the body. Stored text cannot imitate a tagged exception, because
// each response has a new tag.
func (r *result) findException() (exception []byte, found bool) {
	if r.tag == "" {
		exception = untaggedException.Find(r.pending)
		return exception, exception != nil
	}
	_, exception, found = bytes.Cut(r.pending, []byte("__exception__\r\n"+r.tag))
	return exception, found
}

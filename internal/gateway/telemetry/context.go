package telemetry

import (
	"encoding/hex"
	"fmt"
	"net/http"
)

// The headers of W3C Trace Context, in canonical form.
const (
	ParentHeader = "Traceparent"
	StateHeader  = "Tracestate"
)

// Context identifies a span, as W3C Trace Context does. The zero value means that there is none.
type Context struct {
	TraceID [16]byte
	SpanID  [8]byte
	Flags   byte
	State   []string // the values of StateHeader
}

// ReadContext returns the caller's span, or the zero Context if the header is missing, repeated or malformed.
// It does not allocate.
func ReadContext(h http.Header) Context {
	const size = len("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	values := h[ParentHeader]
	if len(values) != 1 || len(values[0]) < size {
		return Context{}
	}
	text, c := values[0], Context{State: h[StateHeader]}
	var version, flags [1]byte
	valid := text[2] == '-' && text[35] == '-' && text[52] == '-' &&
		decodeHex(version[:], text) && decodeHex(c.TraceID[:], text[3:]) &&
		decodeHex(c.SpanID[:], text[36:]) && decodeHex(flags[:], text[53:])
	complete := len(text) == size || version[0] > 0 && text[size] == '-' // Later versions may add fields.
	if !valid || !complete || version[0] == 0xff || c.TraceID == [16]byte{} || c.SpanID == [8]byte{} {
		return Context{}
	}
	c.Flags = flags[0] & 0b11 // Only the flags "sampled" and "random" are defined.
	return c
}

// decodeHex fills dst from the start of text, which has to be in lowercase.
func decodeHex(dst []byte, text string) bool {
	for _, c := range []byte(text[:2*len(dst)]) {
		if c >= 'A' && c <= 'F' {
			return false
		}
	}
	_, err := hex.Decode(dst, []byte(text[:2*len(dst)]))
	return err == nil
}

// Sampled reports whether the span is exported.
func (c *Context) Sampled() bool { return c.Flags&1 != 0 }

// Traceparent returns the value of ParentHeader that makes the span a parent.
func (c *Context) Traceparent() string {
	return fmt.Sprintf("00-%x-%x-%02x", c.TraceID, c.SpanID, c.Flags)
}

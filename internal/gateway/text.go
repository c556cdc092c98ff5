package gateway

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/net/http/httpguts"

	"andon/internal/wire/wires"
)

// All text in the head of a request is written by these functions, so that no value can end a
// line of it.

// appendHeader appends a header line. Control characters become spaces.
func appendHeader(b []byte, k, v string) []byte {
	b = appendText(b, k)
	b = append(b, ": "...)
	b = appendText(b, v)
	return append(b, "\r\n"...)
}

func appendText(b []byte, s string) []byte {
	from := len(b)
	b = append(b, s...)
	for i, c := range b[from:] {
		if c < ' ' && c != '\t' || c == 0x7f {
			b[from+i] = ' '
		}
	}
	return b
}

// endLine ends a request line whose target begins at from. It escapes characters that are not
// allowed in a target.
func endLine(b []byte, from int) []byte {
	for _, c := range b[from:] {
		if c <= ' ' || c == 0x7f {
			target := string(b[from:])
			b = b[:from]
			for i := range len(target) {
				if c := target[i]; c <= ' ' || c == 0x7f {
					b = fmt.Appendf(b, "%%%02X", c)
				} else {
					b = append(b, c)
				}
			}
			break
		}
	}
	return append(b, " HTTP/1.1\r\n"...)
}

// bareKey returns a provider's key without surrounding white space, and without "Bearer " if
// it was copied from a header.
func bareKey(key string) string {
	key = strings.TrimSpace(key)
	if len(key) > 7 && strings.EqualFold(key[:7], "bearer ") {
		key = strings.TrimSpace(key[7:])
	}
	return key
}

// settleKey brings the key into the form that is sent.
func (u *endpoint) settleKey() error {
	if u.KeyHeader == "" || wires.IsKeyHeader(u.KeyHeader) {
		u.Key = bareKey(u.Key)
	} else { // this header has its own format
		u.Key = strings.TrimSpace(u.Key)
	}
	if !httpguts.ValidHeaderFieldValue(u.Key) {
		return errors.New("the key holds a control character")
	}
	return nil
}

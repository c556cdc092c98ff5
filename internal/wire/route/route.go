// Package route parses the parts of a request target that wires decide on: one path segment,
// decoded exactly once, and query parameters.
//
// A proxy and its provider must read a target in the same way, so this package refuses
// everything that two parsers could decode differently. It has no state and does no I/O.
package route

import (
	"strings"
	"unicode/utf8"
)

// MaxName is the longest decoded name in a path, in bytes.
const MaxName = 512

// Decode decodes the percent-encoding of s once. It refuses a result that is empty, a dot
// segment, longer than MaxName or not UTF-8, or that has control characters, blanks, a percent
// sign, a backslash, or an empty or dot segment inside.
func Decode(s string) (name string, ok bool) {
	if strings.IndexByte(s, '%') >= 0 {
		b := make([]byte, 0, len(s))
		for i := 0; i < len(s); i++ {
			c := s[i]
			if c == '%' {
				if i+2 >= len(s) {
					return "", false
				}
				hi, lo := unhex(s[i+1]), unhex(s[i+2])
				if hi > 15 || lo > 15 {
					return "", false
				}
				c = hi<<4 | lo
				i += 2
			}
			b = append(b, c)
		}
		s = string(b)
	}
	if s == "" || len(s) > MaxName || !utf8.ValidString(s) {
		return "", false
	}
	for i := range len(s) {
		if c := s[i]; c <= ' ' || c == 0x7F || c == '%' || c == '\\' || c == '?' || c == '#' {
			return "", false
		}
	}
	for part := range strings.SplitSeq(s, "/") {
		if part == "" || part == "." || part == ".." {
			return "", false
		}
	}
	return s, true
}

// Clean replaces several consecutive slashes in an escaped path by one, as the providers do.
// It does not change escaped characters.
func Clean(path string) string {
	if !strings.Contains(path, "//") {
		return path
	}
	b := make([]byte, 0, len(path))
	for i := range len(path) {
		if path[i] != '/' || len(b) == 0 || b[len(b)-1] != '/' {
			b = append(b, path[i])
		}
	}
	return string(b)
}

func unhex(c byte) byte {
	switch {
	case c-'0' <= 9:
		return c - '0'
	case c|0x20-'a' <= 5:
		return c | 0x20 - 'a' + 10
	}
	return 255
}

// Params calls fn with the decoded name and value of each query parameter, until fn returns
// false. It returns false if fn did, or if the query is malformed or has semicolons, which
// parsers treat differently.
func Params(rawQuery string, fn func(name, value string) bool) bool {
	if rawQuery == "" {
		return true
	}
	for pair := range strings.SplitSeq(rawQuery, "&") {
		if pair == "" {
			continue
		}
		if strings.IndexByte(pair, ';') >= 0 {
			return false
		}
		name, value, _ := strings.Cut(pair, "=")
		name, ok1 := unescapeQuery(name)
		value, ok2 := unescapeQuery(value)
		if !ok1 || !ok2 || !fn(name, value) {
			return false
		}
	}
	return true
}

func unescapeQuery(s string) (string, bool) {
	if strings.IndexByte(s, '%') < 0 && strings.IndexByte(s, '+') < 0 {
		return s, true
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch c {
		case '+':
			c = ' '
		case '%':
			if i+2 >= len(s) {
				return "", false
			}
			hi, lo := unhex(s[i+1]), unhex(s[i+2])
			if hi > 15 || lo > 15 {
				return "", false
			}
			c = hi<<4 | lo
			i += 2
		}
		b = append(b, c)
	}
	return string(b), true
}

// Google reports whether a request for a path below /v1 that several APIs have is for Gemini:
// only its clients send one of these headers.
func Google(path string, header func(string) string) bool {
	return Several(path) && header != nil && (header("x-goog-api-key") != "" || header("x-goog-api-client") != "")
}

// Several reports whether both Gemini and another API have this path below /v1.
func Several(path string) bool {
	name, ok := strings.CutPrefix(path, "/v1/")
	if !ok {
		return false
	}
	name, _, _ = strings.Cut(name, "/")
	switch name {
	case "models", "files", "batches", "agents", "decisions", "environments":
		return true
	}
	return false
}

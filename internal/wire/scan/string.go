package scan

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080

	shortString = 32 // bytes of a string that are not read in blocks
)

// str reads the string that begins with the next byte, and reports whether it has escapes. It
// processes eight bytes at a time, since most of a body is text.
func (s *Scanner) str() (escaped, ok bool) {
	b := s.b
	start := s.i + 1
	j := start
	var high uint64 // bitwise or of all bytes, to detect non-ASCII characters
	for {
		for j+8 <= len(b) {
			if j-start >= shortString {
				next, skipped, words := skipBlocks(b, j)
				j, escaped, high = next, escaped || skipped, high|words
				if j+8 > len(b) {
					break
				}
			}
			x := binary.LittleEndian.Uint64(b[j:])
			q := x ^ ones*'"'
			e := x ^ ones*'\\'
			// Only the lowest marked byte is exact; higher ones may be caused by the borrow.
			m := ((q-ones)&^q | (e-ones)&^e | (x-ones*0x20)&^x) & highs
			if m != 0 {
				k := bits.TrailingZeros64(m) &^ 7
				high |= x & (1<<k - 1)
				j += k / 8
				goto stop
			}
			high |= x
			j += 8
		}
		for ; j < len(b); j++ {
			c := b[j]
			if c == '"' || c == '\\' || c < 0x20 {
				goto stop
			}
			high |= uint64(c)
		}
		return escaped, s.fail(CodeSyntax, start-1, "a string has no closing quote")
	stop:
		switch b[j] {
		case '"':
			if high&highs != 0 && !utf8.Valid(b[start:j]) {
				return escaped, s.fail(CodeUTF8, start+invalidAt(b[start:j]), "a string is not valid UTF-8")
			}
			s.i = j + 1
			return escaped, true
		case '\\':
			escaped = true
			n := escape(b[j:])
			if n == 0 {
				return escaped, s.fail(CodeSyntax, j, `a string has an escape sequence other than \" \\ \/ \b \f \n \r \t or \uXXXX`)
			}
			if n < 0 {
				if !s.loose {
					return escaped, s.fail(CodeUTF8, j, aloneMessage)
				}
				s.lone, n = j, 6
			}
			j += n
		default:
			return escaped, s.fail(CodeSyntax, j, "a string contains a control character that must be escaped")
		}
	}
}

const aloneMessage = "a string contains an unpaired Unicode surrogate escape"

// escape returns the length of the escape sequence at the start of b: 0 if it is malformed, -1
// if it is half of a surrogate pair.
func escape(b []byte) int {
	if len(b) < 2 {
		return 0
	}
	switch b[1] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return 2
	case 'u':
		r, ok := hex4(b[2:])
		if !ok {
			return 0
		}
		if !utf16.IsSurrogate(r) {
			return 6
		}
		if r >= 0xDC00 || len(b) < 8 || b[6] != '\\' || b[7] != 'u' {
			return -1
		}
		if low, ok := hex4(b[8:]); !ok || low < 0xDC00 || low > 0xDFFF {
			return -1
		}
		return 12
	}
	return 0
}

func hex4(b []byte) (r rune, ok bool) {
	if len(b) < 4 {
		return 0, false
	}
	for _, c := range b[:4] {
		switch {
		case c-'0' <= 9:
			c -= '0'
		case c|0x20-'a' <= 5:
			c = c | 0x20 - 'a' + 10
		default:
			return 0, false
		}
		r = r<<4 | rune(c)
	}
	return r, true
}

func invalidAt(b []byte) int {
	for i := 0; i < len(b); {
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n <= 1 {
			return i
		}
		i += n
	}
	return len(b)
}

// unescape decodes b, the inside of a string that str has accepted, and appends it.
func unescape(dst, b []byte) []byte {
	dst = slices.Grow(dst, len(b))
	for i := 0; i < len(b); {
		if len(b)-i > 2*blockSize {
			written, read := unescapeBlocks(dst[len(dst):cap(dst)], b[i:])
			dst, i = dst[:len(dst)+written], i+read
		}
		c := b[i]
		if c != '\\' {
			dst = append(dst, c)
			i++
			continue
		}
		if c = shortEscapes[b[i+1]]; c != 0 {
			dst = append(dst, c)
			i += 2
			continue
		}
		r, _ := hex4(b[i+2:])
		i += 6
		if utf16.IsSurrogate(r) {
			half := r
			if r = utf8.RuneError; i+6 <= len(b) && b[i] == '\\' && b[i+1] == 'u' {
				low, _ := hex4(b[i+2:])
				r = utf16.DecodeRune(half, low)
			}
			if r != utf8.RuneError { // else there is no valid second half
				i += 6
			}
		}
		dst = utf8.AppendRune(dst, r)
	}
	return dst
}

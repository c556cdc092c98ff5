package scan

import "bytes"

// Extent returns the position that the next value has if it is a valid object, array or string. It neither validates
// nor reads the value, and is several times as fast as Skip. For another value, or one without an end, ok is false.
func (s *Scanner) Extent() (at Span, ok bool) {
	if kind := s.Kind(); kind != '{' && kind != '[' && kind != '"' {
		return Span{}, false
	}
	b := s.b
	depth := 0
	for i := s.i; i < len(b); i++ {
		switch b[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			i = findClosingQuote(b, i)
		}
		if depth == 0 && i < len(b) {
			return Span{s.i, i + 1}, true
		}
	}
	return Span{}, false
}

// findClosingQuote returns the offset of the quote that ends the string at b[open], or len(b) if there is none.
func findClosingQuote(b []byte, open int) int {
	for i := open; ; {
		distance := bytes.IndexByte(b[i+1:], '"')
		if distance < 0 {
			return len(b)
		}
		i += 1 + distance
		backslashes := 0
		for b[i-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return i
		}
	}
}

// SkipKnown skips the value that Extent has just returned, without validating it. Use it only if a Scanner has
// accepted exactly these bytes as a value before.
func (s *Scanner) SkipKnown(at Span) { s.i = at.End }

// Rest returns the bytes that have not been read yet.
func (s *Scanner) Rest() []byte { return s.b[s.i:] }

// SkipKnownElements skips the next count elements of the current array, which have size bytes with the commas before
// them. Use it only if a Scanner has accepted exactly these bytes at the same place before.
func (s *Scanner) SkipKnownElements(count, size int) {
	s.frames[len(s.frames)-1].n += count
	s.i += size
}

package scan

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"
)

// The methods below treat null as a missing value, as the providers do: they skip it and
// report that there is no value.

// Null skips the next value if it is null, and reports whether it was.
func (s *Scanner) Null() bool {
	return s.Kind() == 'n' && s.literal("null")
}

// Object enters the next value, which must be an object or null. Call Member to read its
// members, until it returns false.
func (s *Scanner) Object() bool {
	switch s.Kind() {
	case '{':
		return s.push(true)
	case 'n':
		s.literal("null")
		return false
	}
	return s.mustBe("an object")
}

// Member reads the name of the next member in the current object; the caller must read its
// value next. It returns false at the end of the object. The name is decoded, and valid until
// the object ends.
func (s *Scanner) Member() (name []byte, ok bool) {
	if s.err != nil {
		return nil, false
	}
	f := &s.frames[len(s.frames)-1]
	c := s.peek()
	switch {
	case c == '}':
		s.i++
		s.pop()
		return nil, false
	case f.n > 0 && c != ',':
		s.unexpected("a comma or the end of the object")
		return nil, false
	case f.n > 0:
		s.i++
		s.peek()
	}
	if !s.member() {
		return nil, false
	}
	return s.names[len(s.names)-1].bytes(s), true
}

// Array enters the next value, which must be an array or null. Call Element before each
// element, until it returns false. After Loose, any other value is treated as an array with
// that single element.
func (s *Scanner) Array() bool {
	switch s.Kind() {
	case '[':
		return s.push(false)
	case 'n':
		s.literal("null")
		return false
	case 'x':
		return false
	}
	if s.loose && s.push(false) {
		s.i-- // there is no bracket
		s.frames[len(s.frames)-1].single = true
		return true
	}
	return s.mustBe("an array")
}

// Element reports whether the current array has another element, which the caller must then
// read.
func (s *Scanner) Element() bool {
	if s.err != nil {
		return false
	}
	f := &s.frames[len(s.frames)-1]
	if f.single {
		if f.n++; f.n > 1 {
			s.pop()
			return false
		}
		return true
	}
	c := s.peek()
	switch {
	case c == ']':
		s.i++
		s.pop()
		return false
	case f.n > 0 && c != ',':
		return s.unexpected("a comma or the end of the array")
	case f.n > 0:
		s.i++
	}
	f.n++
	return true
}

// Text reads a string or null. v aliases the body unless it has escapes. at includes the
// quotes. ok is false for null and after an error.
func (s *Scanner) Text() (v string, at Span, ok bool) {
	switch s.Kind() {
	case '"':
	case 'n':
		at.Start = s.i
		s.literal("null")
		at.End = s.i
		return "", at, false
	default:
		s.mustBe("a string")
		return "", at, false
	}
	at.Start = s.i
	escaped, ok := s.str()
	if !ok || escaped && !s.whole(at.Start) {
		return "", Span{}, false
	}
	at.End = s.i
	inside := s.b[at.Start+1 : at.End-1]
	if escaped {
		return string(unescape(make([]byte, 0, len(inside)), inside)), at, true
	}
	return alias(inside), at, true
}

// alias converts bytes to a string without copying. They must not change while it is in use.
func alias(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Flag reads a boolean; null is false.
func (s *Scanner) Flag() bool {
	switch s.Kind() {
	case 't':
		return s.literal("true")
	case 'f':
		s.literal("false")
	case 'n':
		s.literal("null")
	default:
		s.mustBe("true or false")
	}
	return false
}

// numeral skips a number and returns its position, or that of null. ok is false for null and
// after an error.
func (s *Scanner) numeral(what string) (at Span, ok bool) {
	switch s.Kind() {
	case 0:
	case 'n':
		at.Start = s.i
		s.literal("null")
		at.End = s.i
		return at, false
	default:
		s.mustBe(what)
		return at, false
	}
	at.Start = s.i
	if !s.number() {
		return Span{}, false
	}
	at.End = s.i
	return at, true
}

// Count reads a whole number from 0 to the largest int64. It refuses forms such as 1e3 and
// 1.0, which parsers treat differently. at is the position of the number, or of null. ok is
// false for null and after an error.
func (s *Scanner) Count() (v int64, at Span, ok bool) {
	if at, ok = s.numeral("a whole number"); !ok {
		return 0, at, false
	}
	for _, c := range s.b[at.Start:at.End] {
		if c-'0' > 9 {
			return 0, at, s.fail(CodeType, at.Start, s.last("must be a whole number of at least 0, without a sign, decimal point or exponent"))
		}
		if v > (1<<63-1-int64(c-'0'))/10 {
			return 0, at, s.fail(CodeValue, at.Start, s.last("must be at most 9223372036854775807"))
		}
		v = v*10 + int64(c-'0')
	}
	return v, at, true
}

// IsFloat reports whether the next value is a number with a point or an exponent.
func (s *Scanner) IsFloat() bool {
	if s.Kind() != 0 {
		return false
	}
	for _, c := range s.b[s.i+1:] {
		if c-'0' > 9 {
			return c == '.' || c == 'e' || c == 'E'
		}
	}
	return false
}

// IsNegative reports whether the next value is a number with a minus sign.
func (s *Scanner) IsNegative() bool { return s.Kind() == 0 && s.b[s.i] == '-' }

// Int is Count for a number that may be negative.
func (s *Scanner) Int() (v int64, at Span, ok bool) {
	if s.IsNegative() {
		start := s.i
		s.i++
		if s.i < len(s.b) && s.b[s.i]-'0' <= 9 {
			v, at, ok = s.Count()
		} else {
			s.fail(CodeSyntax, s.i, "a number is malformed")
		}
		at.Start = start
		return -v, at, ok
	}
	return s.Count()
}

// Real reads a number of at least 0 in any JSON form. at is its position, or that of null. ok
// is false for null and after an error.
func (s *Scanner) Real() (v float64, at Span, ok bool) {
	if at, ok = s.numeral("a number"); !ok {
		return 0, at, false
	}
	v, err := strconv.ParseFloat(alias(s.b[at.Start:at.End]), 64)
	if err != nil || v < 0 {
		return 0, at, s.fail(CodeValue, at.Start, s.last("must be a number of at least 0 that fits into 64 bits"))
	}
	return v, at, true
}

// Number skips the next value and returns it if it is a number that Count accepts, else 0. Use
// it for answers, where a value of the wrong type is not an error.
func (s *Scanner) Number() int64 {
	at := s.Skip()
	var v int64
	for _, c := range s.b[at.Start:at.End] {
		if c-'0' > 9 || v > (1<<63-1-int64(c-'0'))/10 {
			return 0
		}
		v = v*10 + int64(c-'0')
	}
	return v
}

// mustBe reports that the next value has the wrong type.
func (s *Scanner) mustBe(what string) bool {
	return s.fail(CodeType, s.i, s.last("must be "+what))
}

// last puts the name of the current member before msg.
func (s *Scanner) last(msg string) string {
	p := s.path()
	if p == "" {
		return "the body " + msg
	}
	if i := strings.LastIndexByte(p, '.'); i >= 0 {
		p = p[i+1:]
	}
	return `"` + p + `" ` + msg
}

// Names are the member names that decisions need at one level of a body.
type Names struct {
	list  [][]byte
	known []string // the original spelling
	bare  bool     // ignore underscores in comparisons
}

// NewNames returns a set of names. bare ignores underscores when it looks for variants, since
// the JSON form of protocol buffers has two spellings for each name.
func NewNames(bare bool, names ...string) *Names {
	n := &Names{bare: bare, known: names}
	for _, name := range names {
		n.list = append(n.list, n.strip([]byte(name)))
	}
	return n
}

func (n *Names) strip(b []byte) []byte {
	if !n.bare || bytes.IndexByte(b, '_') < 0 {
		return b
	}
	return bytes.ReplaceAll(b, []byte("_"), nil)
}

// Other skips the value of a member that is not in the set. It reports an error if the
// member's name differs from one in the set only by case (Unicode simple folding), since some
// parsers would treat them as the same.
func (s *Scanner) Other(name []byte, in *Names) Span {
	s.Distinct(name, in)
	return s.Skip()
}

// Distinct checks a name like Other, without reading the value.
func (s *Scanner) Distinct(name []byte, in *Names) bool {
	if s.err != nil {
		return false
	}
	ascii := true
	for _, c := range name {
		if c >= utf8.RuneSelf {
			ascii = false
			break
		}
	}
	b := in.strip(name)
	for i, known := range in.list {
		// All names in the set are ASCII, and folding ASCII does not change the length.
		if (!ascii || len(known) == len(b)) && bytes.EqualFold(known, b) {
			return s.fail(CodeCaseVariant, s.nameAt, "the field name must be spelled exactly as "+in.known[i]+", in the same case")
		}
	}
	return true
}

package detect

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Unicode has several spellings of one text: "é" is one character, or "e" and an accent, and
// accents above and below a letter can come in either order. Literals are compared in the
// decomposed form (NFD). An occurrence has to end where a character of the text ends, so "cafe"
// is not found in the four characters of "café". That rule needs no look at the next character,
// so ASCII text is neither slowed down nor held back.

// maxMarks is how many combining marks in a row are reordered. It is the limit of Unicode's
// Stream-Safe Text Format.
const maxMarks = 30

// ellipsis is the only typographic character whose plain form has several characters.
const ellipsis, threeDots = "…", "..."

// The arithmetic of Hangul syllables, from section 3.12 of the Unicode Standard.
const (
	firstSyllable, lastSyllable      = 0xAC00, 0xD7A3
	firstLead, firstVowel, zeroTrail = 0x1100, 0x1161, 0x11A7
	vowels, trails                   = 21, 28
)

// part is one character of a decomposition, before it is folded.
type part struct {
	r     rune
	class uint8 // canonical combining class; 0 for characters that are never reordered
}

// maxParts is the length of the longest canonical decomposition.
const maxParts = 4

// appendParts appends the decomposition of r, which is r itself if it has none.
func appendParts(parts []part, r rune) []part {
	switch {
	case r == '…':
		return append(parts, part{r: '.'}, part{r: '.'}, part{r: '.'})
	case firstSyllable <= r && r <= lastSyllable:
		n := r - firstSyllable
		parts = append(parts, part{r: firstLead + n/(vowels*trails)}, part{r: firstVowel + n/trails%vowels})
		if n%trails > 0 {
			parts = append(parts, part{r: zeroTrail + n%trails})
		}
		return parts
	}
	var buf [utf8.UTFMax]byte
	properties := norm.NFD.Properties(utf8.AppendRune(buf[:0], r))
	rest := properties.Decomposition()
	if rest == nil {
		return append(parts, part{r, properties.CCC()})
	}
	for len(rest) > 0 {
		r, n := utf8.DecodeRune(rest)
		parts, rest = append(parts, part{r, norm.NFD.Properties(rest).CCC()}), rest[n:]
	}
	return parts
}

// decompose returns a literal in the form in which the automaton reads texts. stacked reports
// whether it has several marks in a row, so that their order in a text matters.
func (t *foldTable) decompose(literal string) (folded string, stacked bool) {
	if !strings.ContainsFunc(literal, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return strings.Map(t.rune, literal), false
	}
	var parts []part
	for _, r := range literal {
		if t.rune(r) != skipped {
			parts = appendParts(parts, r)
		}
	}
	for i := 1; i < len(parts); i++ {
		stacked = stacked || parts[i-1].class != 0 && parts[i].class != 0
		sinkMark(parts[:i+1])
	}
	var b strings.Builder
	for _, p := range parts {
		b.WriteRune(t.rune(p.r))
	}
	return b.String(), stacked
}

// sinkMark moves the last part to its canonical place, and reports whether it has moved.
func sinkMark(parts []part) (moved bool) {
	for i := len(parts) - 1; i > 0 && parts[i].class != 0 && parts[i-1].class > parts[i].class; i-- {
		parts[i-1], parts[i], moved = parts[i], parts[i-1], true
	}
	return moved
}

// markRun is the latest run of combining marks, with the state of the scan before it. If a mark
// arrives out of order, the scan goes back to that state and reads the run again.
type markRun struct {
	marks     []part
	code      uint32
	read, end int64 // positions in the folded text before and after the run
	settled   int64 // offset in the text before which no occurrence that includes the run can start
}

// inMarkRun reports whether the next character may still change the order of the last marks.
func (l *literalScan) inMarkRun() bool { return len(l.stack.marks) > 0 && l.stack.end == l.read }

// readCharacter reads the decomposition of a visible character, which lies between from and l.pos
// in the text.
func (l *literalScan) readCharacter(r rune, from int64) {
	var buf [maxParts]part
	parts := appendParts(buf[:0], r)
	for i, p := range parts {
		last := i == len(parts)-1
		if p.class != 0 && l.stacked {
			l.readMark(p, from, last)
		} else {
			l.readPart(p.r, from, last)
		}
	}
}

// readMark is readPart for a combining mark whose order matters.
func (l *literalScan) readMark(mark part, from int64, last bool) {
	s := &l.stack
	if !l.inMarkRun() || len(s.marks) == maxMarks {
		s.marks, s.code, s.read = s.marks[:0], l.code, l.read
		s.settled = l.origin(l.read - int64(l.auto.depth(l.code)))
	}
	s.marks = append(s.marks, mark)
	if sinkMark(s.marks) {
		l.code, l.read = s.code, s.read
		l.shifts = slices.Delete(l.shifts, l.before(l.read)+1, len(l.shifts))
		from = l.origin(l.read)
		for _, m := range s.marks[:len(s.marks)-1] {
			l.readPart(m.r, from, false)
		}
	}
	l.readPart(s.marks[len(s.marks)-1].r, from, last)
	s.end = l.read
}

// readPart reads one part of the character that begins at the offset from. An occurrence can only
// end with the last part.
func (l *literalScan) readPart(r rune, from int64, last bool) {
	var buf [utf8.UTFMax]byte
	for _, b := range utf8.AppendRune(buf[:0], l.fold.rune(r)) {
		l.code = l.auto.step(l.code, b)
		l.read++
		switch {
		case l.code < hit:
		case last:
			l.code = l.hit(l.code, l.read, l.pos)
		default:
			_, _, l.code = l.auto.arrive(l.code)
		}
	}
	if last {
		from = l.pos
	}
	l.shift(l.read, from-l.read-l.shifts[len(l.shifts)-1].by)
}

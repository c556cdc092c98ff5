package detect

import (
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// skipped is what an invisible character is folded to.
const skipped rune = -1

// ignorable is Unicode's property Default_Ignorable_Code_Point: characters that are not
// displayed.
var ignorable = []struct{ lo, hi rune }{
	{0x00AD, 0x00AD}, {0x034F, 0x034F}, {0x061C, 0x061C}, {0x115F, 0x1160}, {0x17B4, 0x17B5}, {0x180B, 0x180F},
	{0x200B, 0x200F}, {0x202A, 0x202E}, {0x2060, 0x206F}, {0x3164, 0x3164}, {0xFE00, 0xFE0F}, {0xFEFF, 0xFEFF},
	{0xFFA0, 0xFFA0}, {0xFFF0, 0xFFF8}, {0x1BCA0, 0x1BCA3}, {0x1D173, 0x1D17A}, {0xE0000, 0xE0FFF},
}

// typographic lists the characters that stand for each plain one.
var typographic = []struct {
	plain rune
	forms string
}{
	{'\'', "‘’‚‛‹›′´ʹʻʼ"},
	{'"', "“”„‟«»″"},
	{'-', "\u2010\u2011\u2012\u2013\u2014\u2015\u2212\uFE58\uFE63"},
	{' ', "\u00A0\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200A\u202F\u205F"},
}

// isTypographic reports whether r is one of the forms in typographic.
func (t *foldTable) isTypographic(r rune) bool {
	if r < utf8.RuneSelf || t.rune(r) >= utf8.RuneSelf {
		return false
	}
	for _, x := range typographic {
		if strings.ContainsRune(x.forms, r) {
			return true
		}
	}
	return false
}

// foldTable maps each character to a representative of all characters that fold to the same:
// the lower-case ASCII letter if there is one, else the lowest code point. The representative
// is never longer in UTF-8 than the character.
type foldTable struct {
	page   [(unicode.MaxRune + 1) >> 8]uint8 // index into pages; 0 for a page that changes nothing
	pages  [][256]rune
	from   []rune       // characters that are changed or skipped
	widest map[rune]int // length in bytes of the longest form of a representative, if it has other forms
}

// folding returns the table, which is computed when the first folded Set is compiled.
var folding = sync.OnceValue(func() *foldTable {
	t := &foldTable{pages: make([][256]rune, 1), widest: map[rune]int{}}
	for _, c := range unicode.CaseRanges {
		for r := rune(c.Lo); r <= rune(c.Hi); r++ {
			t.set(r, lowest(r))
		}
	}
	for r := rune('!'); r <= '~'; r++ {
		t.set(r-'!'+0xFF01, lowest(r))
	}
	t.set(0x3000, ' ')
	for _, x := range typographic {
		for _, r := range x.forms {
			t.set(r, x.plain)
		}
	}
	for _, x := range ignorable {
		for r := x.lo; r <= x.hi; r++ {
			t.set(r, skipped)
		}
	}
	return t
})

// lowest returns the representative of the characters that r folds to.
func lowest(r rune) rune {
	low := r
	for f := unicode.SimpleFold(r); f != r; f = unicode.SimpleFold(f) {
		low = min(low, f)
	}
	if 'A' <= low && low <= 'Z' {
		low += 'a' - 'A'
	}
	return low
}

func (t *foldTable) set(r, to rune) {
	if r == to {
		return
	}
	p := &t.page[r>>8]
	if *p == 0 {
		*p = uint8(len(t.pages))
		t.pages = append(t.pages, [256]rune{})
		for i := range t.pages[*p] {
			t.pages[*p][i] = r&^0xFF + rune(i)
		}
	}
	t.pages[*p][r&0xFF] = to
	t.from = append(t.from, r)
	if to != skipped {
		t.widest[to] = max(t.widest[to], utf8.RuneLen(to), utf8.RuneLen(r))
	}
}

// rune folds r. The result is skipped for an invisible character.
func (t *foldTable) rune(r rune) rune {
	if p := t.page[r>>8]; p != 0 {
		return t.pages[p][r&0xFF]
	}
	return r
}

// white reports whether r is white space (Unicode's property White_Space).
func white(r rune) bool {
	switch {
	case r <= ' ':
		return r == ' ' || '\t' <= r && r <= '\r'
	case r < 0x85:
		return false
	}
	return r == 0x85 || r == 0xA0 || r == 0x1680 || 0x2000 <= r && r <= 0x200A || r == 0x2028 || r == 0x2029 || r == 0x202F || r == 0x205F || r == 0x3000
}

// run is white space of more than one character: the position of its blank in the folded text,
// and the number of characters that it has, or that a literal requires.
type run struct {
	at int64
	n  int
}

// blanks returns a folded literal with one blank for each run of white space, and the runs of
// more than one character. A run at the end is left out, since its first character already
// completes the match.
func blanks(s string) (out string, runs []run) {
	var b strings.Builder
	n := 0 // characters of the current run
	for _, r := range s {
		if !white(r) {
			if n > 1 {
				runs = append(runs, run{int64(b.Len() - 1), n})
			}
			n = 0
			b.WriteRune(r)
		} else if n++; n == 1 {
			b.WriteByte(' ')
		}
	}
	return b.String(), runs
}

// room returns how many bytes of text a folded character of a pattern may take, with the
// invisible characters after it.
func (t *foldTable) room(r rune) int {
	return max(width(r), t.widest[r]) + maxInvisible*utf8.UTFMax
}

// width returns the length of r in UTF-8; it also accepts surrogates.
func width(r rune) int {
	switch {
	case r < 0x80:
		return 1
	case r < 0x800:
		return 2
	case r < 0x10000:
		return 3
	}
	return 4
}

// carry decodes UTF-8 that is split over chunks. As in utf8.DecodeRune, an invalid byte gives
// utf8.RuneError with width 1.
type carry struct {
	buf [utf8.UTFMax]byte
	n   uint8
}

// next decodes the next character of the carried bytes and b. It returns its width w in the
// text and how many bytes of b it has used. If the character is incomplete, all of b was used
// and ok is false.
func (c *carry) next(b []byte) (r rune, w, taken int, ok bool) {
	if c.n == 0 {
		if utf8.FullRune(b) {
			r, w = utf8.DecodeRune(b)
			return r, w, w, true
		}
		c.n = uint8(copy(c.buf[:], b))
		return 0, 0, len(b), false
	}
	for !utf8.FullRune(c.buf[:c.n]) {
		if taken == len(b) {
			return 0, 0, taken, false
		}
		c.buf[c.n] = b[taken]
		c.n++
		taken++
	}
	r, w = utf8.DecodeRune(c.buf[:c.n])
	c.drop(w)
	return r, w, taken, true
}

// drop removes the first w of the carried bytes.
func (c *carry) drop(w int) {
	copy(c.buf[:], c.buf[w:c.n])
	c.n -= uint8(w)
}

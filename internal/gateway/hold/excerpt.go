package hold

import (
	"sort"

	"andon/internal/lib/detect"
	"andon/internal/wire"
)

// MostShown is the length of the longest excerpt, in bytes.
const MostShown = 1000

// Shown is the text that a person decides by.
type Shown struct {
	Text     []byte
	From, To int // of the first match in Text; equal if there is none
}

// Excerpt returns the text as printable returns it, and where the match is in that.
func (s Shown) Excerpt() (text string, from, to int) {
	before, match := printable(s.Text[:s.From]), printable(s.Text[s.From:s.To])
	return before + match + printable(s.Text[s.To:]), len(before), len(before) + len(match)
}

// Around returns at most MostShown bytes around the first match in the pieces, each of which
// begins a line. It returns their beginning if set is nil, as for a classifier.
func Around(pieces []wire.Piece, set *detect.Set) Shown {
	var joined, shown []byte // a match can span the parts of one text
	var added []int          // positions in joined at which shown has one more newline
	for i := range pieces {
		p := &pieces[i]
		if len(p.Text) == 0 {
			continue
		}
		joined, shown = append(joined, p.Text...), append(append(shown, p.Text...), '\n')
		if p.Whole() {
			joined = append(joined, '\n')
		} else {
			added = append(added, len(joined))
		}
	}
	m := firstMatch(set, joined)
	start := min(int(m.Start)+sort.SearchInts(added, int(m.Start)+1), len(shown))
	end := max(start, int(m.End)+sort.SearchInts(added, int(m.End)))
	from := max(0, start-MostShown/2)
	to := min(len(shown), from+MostShown)
	return Shown{shown[from:to], start - from, min(end, to) - from}
}

// firstMatch returns the first match; an empty one at 0 if there is none.
func firstMatch(set *detect.Set, text []byte) detect.Match {
	if set == nil {
		return detect.Match{}
	}
	sc := set.Scanner()
	m, ok := sc.Write(text)
	if !ok {
		m, ok = sc.End()
	}
	if !ok {
		return detect.Match{}
	}
	return m
}

// printable prepares text from a model or a caller for a terminal: it replaces control characters.
func printable(b []byte) string {
	out := make([]rune, 0, len(b))
	for _, r := range string(b) {
		if r < ' ' && r != '\n' || r >= 0x7f && r < 0xa0 || r == 0xfffd || r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069 {
			r = '?'
		}
		out = append(out, r)
	}
	return string(out)
}

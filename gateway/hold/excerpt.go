package hold

import (
	"sort"

	"andon/detect"
	"andon/wire"
)

// MostShown is the length of the longest excerpt, in bytes.
const MostShown = 1000

// Around returns at most MostShown bytes around the first match in the pieces, each of which
// begins a line. It returns their beginning if set is nil, as for a classifier.
func Around(pieces []wire.Piece, set *detect.Set) []byte {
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
	at := firstMatch(set, joined)
	from := min(at+sort.SearchInts(added, at+1), len(shown)) - MostShown/2
	return shown[max(0, from):min(len(shown), max(0, from)+MostShown)]
}

// firstMatch returns where the first match begins; 0 if there is none.
func firstMatch(set *detect.Set, text []byte) int {
	if set == nil {
		return 0
	}
	sc := set.Scanner()
	m, ok := sc.Write(text)
	if !ok {
		m, ok = sc.End()
	}
	if !ok {
		return 0
	}
	return int(m.Start)
}

// Excerpt prepares text from a model or a caller for a terminal: at most MostShown bytes,
// without control characters.
func Excerpt(b []byte) string {
	b = b[:min(len(b), MostShown)]
	out := make([]rune, 0, len(b))
	for _, r := range string(b) {
		if r < ' ' && r != '\n' || r >= 0x7f && r < 0xa0 || r == 0xfffd || r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069 {
			r = '?'
		}
		out = append(out, r)
	}
	return string(out)
}

package filter

import (
	"bytes"
	"iter"
	"slices"

	"andon/internal/wire"
	"andon/internal/wire/scan"

	"github.com/go-json-experiment/json/jsontext"
)

// within reports whether data is a part of event.
func within(data, event []byte) bool {
	_, ok := place(data, event)
	return ok
}

// place returns the offset of data in event, if it is a slice of it: then both have the same
// end of capacity.
func place(data, event []byte) (at int, ok bool) {
	at = cap(event) - cap(data)
	if at < 0 || at+len(data) > len(event) || len(data) == 0 {
		return 0, false
	}
	return at, &event[at] == &data[0]
}

// redacts reports whether something in the event has to be redacted.
func (s *Stream) redacts(e *waiting) bool {
	for i := range s.recs[s.rec : s.rec+e.recs] {
		if s.recs[s.rec+i].redacted() >= 0 {
			return true
		}
	}
	return false
}

// redacted returns the rule by which a part of the piece has to be redacted, or -1.
func (r *rec) redacted() int {
	for _, u := range r.c.runs {
		if u.start < r.end && u.end > r.start {
			return u.rule
		}
	}
	return -1
}

// rewrite appends the event to s.out with its texts redacted. If a text cannot be redacted, it
// returns the rule that requires it; else -1.
func (s *Stream) rewrite(e *waiting, event []byte) (rule int, kind wire.PieceKind) {
	recs := slices.Clone(s.recs[s.rec : s.rec+e.recs])
	recs = slices.DeleteFunc(recs, func(r rec) bool { return r.redacted() < 0 })
	for i := range recs {
		if r := &recs[i]; r.fixed || e.spelled {
			return r.redacted(), r.c.kind
		}
	}
	data, _ := s.data(event)
	for _, r := range recs {
		if r.signed.End > 0 {
			recs = append(recs, rec{at: r.signed, instead: r.instead})
		}
	}
	slices.SortStableFunc(recs, func(a, b rec) int { return a.at.Start - b.at.Start })
	var fresh []byte
	from := 0
	for i := range recs {
		r := &recs[i]
		if r.at.Start < from {
			continue // within a part that was replaced
		}
		fresh = append(fresh, data[from:r.at.Start]...)
		if from = r.at.End; r.c == nil {
			fresh = append(fresh, r.instead...)
			continue
		}
		s.text = scan.AppendText(s.text[:0], data[r.at.Start:r.at.End])
		text := r.redact(s.text)
		if s.whole && blank(text) && !blank(s.text) {
			text = []byte(Marker) // providers refuse texts that are empty or white space
		}
		fresh = wire.AppendString(fresh, string(text))
	}
	fresh = append(fresh, data[from:]...)
	if s.rt.Frames && !s.whole {
		s.out = wire.AppendFrameWith(s.out, event, fresh)
	} else if at, ok := place(data, event); ok {
		s.out = append(append(append(s.out, event[:at]...), fresh...), event[at+len(data):]...)
	} else {
		s.out = appendLines(s.out, event, fresh)
	}
	return -1, 0
}

func blank(text []byte) bool { return len(bytes.TrimSpace(text)) == 0 }

// redact returns the piece's text with Marker in place of each run that begins in it. Runs
// that began in an earlier piece are removed.
func (r *rec) redact(text []byte) (out []byte) {
	at := r.start
	for _, u := range r.c.runs {
		if u.end <= r.start || u.start >= r.end {
			continue
		}
		if u.start >= r.start {
			out = append(out, text[at-r.start:u.start-r.start]...)
			if r.coded && (len(out)-len(bytes.TrimRight(out, `\`)))%2 == 1 {
				out = out[:len(out)-1] // the backslash would turn the marker into an escape
			}
			out = append(out, Marker...)
		}
		at = min(u.end, r.end)
	}
	out = append(out, text[at-r.start:]...)
	if r.coded && jsontext.Value(text).IsValid() && !jsontext.Value(out).IsValid() {
		return []byte("{}") // the match was longer than one of its strings
	}
	return out
}

// appendLines appends an event with other data, if its data has several lines. The event's
// other fields stay, and come before the data.
func appendLines(dst, event, data []byte) []byte {
	lines := func(b []byte) iter.Seq[[]byte] {
		return bytes.FieldsFuncSeq(b, func(r rune) bool { return r == '\n' || r == '\r' })
	}
	for line := range lines(bytes.TrimPrefix(event, []byte("\xef\xbb\xbf"))) {
		if !bytes.Equal(line, []byte("data")) && !bytes.HasPrefix(line, []byte("data:")) {
			dst = append(append(dst, line...), '\n')
		}
	}
	for line := range lines(data) {
		dst = append(append(append(dst, "data: "...), line...), '\n')
	}
	return append(dst, '\n')
}

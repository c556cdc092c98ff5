package filter

import (
	"bytes"
	"encoding/json/jsontext"
	"iter"
	"slices"
	"unsafe"

	"andon/internal/wire"
	"andon/internal/wire/scan"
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
func (r *rec) redacted() int { return r.c.redactions.findRule(r.start, r.end) }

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
	s.lastRedaction = recs[0].redacted()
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
		before := data[from:r.at.Start]
		from = r.at.End
		if r.c == nil {
			fresh = append(append(fresh, before...), r.instead...)
			continue
		}
		var hasRoom bool
		fresh, hasRoom = s.appendRedacted(fresh, before, r, data)
		if !hasRoom {
			return 0, 0
		}
	}
	fresh = append(fresh, data[from:]...)
	if s.whole && len(s.out) == 0 {
		s.out = fresh
	} else if s.rt.Frames && !s.whole {
		s.out = wire.AppendFrameWith(s.out, event, fresh)
	} else if at, ok := place(data, event); ok {
		s.out = append(append(append(s.out, event[:at]...), fresh...), event[at+len(data):]...)
	} else {
		s.out = appendLines(s.out, event, fresh)
	}
	return -1, 0
}

// appendRedacted appends the bytes before a piece of data, and then its redacted text as a JSON string. It leaves
// capacity for the rest of data, and reports false if there is no room.
func (s *Stream) appendRedacted(dst, before []byte, r *rec, data []byte) ([]byte, bool) {
	quoted := data[r.at.Start:r.at.End]
	text := quoted[1 : len(quoted)-1]
	if bytes.IndexByte(text, '\\') >= 0 { // The room for decoding the pieces covers this copy.
		s.text = scan.AppendText(s.text[:0], quoted)
		text = s.text
	}
	growth := r.measureGrowth()
	need := len(dst) + len(before) + measureQuoted(text) + growth + len(data) - r.at.End
	if need > cap(dst) {
		need = max(need, cap(dst)+cap(dst)/4) // Many short texts must not copy the body once each.
		if !s.reserve(need - cap(dst)) {
			return nil, false
		}
		dst = append(make([]byte, 0, need), dst...)
	}
	dst = append(dst, before...)
	if !r.coded && !r.c.redactions.continuesRun(r.start) {
		return r.appendMarked(dst, text), true
	}

	// Only the whole result shows whether it is still valid JSON, or has become blank.
	size := len(text) + growth
	if !s.reserve(size) {
		return nil, false
	}
	redacted := r.redact(make([]byte, 0, size), text)
	if s.whole && blank(redacted) && !blank(text) {
		redacted = []byte(Marker) // providers refuse texts that are empty or white space
	}
	s.reserved -= size
	return wire.AppendString(dst, asString(redacted)), true
}

// appendMarked appends the piece's text as a JSON string with Marker in place of each run, without a further copy.
func (r *rec) appendMarked(dst, text []byte) []byte {
	dst = append(dst, '"')
	at := r.start
	for start, end := range r.c.redactions.listRuns(r.start, r.end) {
		dst = appendUnquoted(dst, text[at-r.start:start-r.start])
		dst = append(dst, Marker...)
		at = end
	}
	dst = appendUnquoted(dst, text[at-r.start:])
	return append(dst, '"')
}

// appendUnquoted appends text as the inside of a JSON string.
func appendUnquoted(dst, text []byte) []byte {
	start := len(dst)
	dst = wire.AppendString(dst, asString(text))
	return append(dst[:start], dst[start+1:len(dst)-1]...)
}

// measureQuoted returns an upper bound for the size of text as a JSON string, without a copy of all of it.
func measureQuoted(text []byte) int {
	const partBytes, quotes, longestEscape = 128, len(`""`), len(`\u003c`)
	var buffer [partBytes*longestEscape + quotes]byte
	size := quotes + 1 // appendUnquoted briefly needs one more byte.
	for part := range slices.Chunk(text, partBytes) {
		size += len(wire.AppendString(buffer[:0], asString(part))) - quotes
	}
	return size
}

// asString returns text without a copy. The text must not change while the result is in use.
func asString(text []byte) string { return unsafe.String(unsafe.SliceData(text), len(text)) }

func blank(text []byte) bool { return len(bytes.TrimSpace(text)) == 0 }

// measureGrowth returns by how many bytes redaction lengthens the piece's text at most. The result may be negative.
func (r *rec) measureGrowth() int {
	size := 0
	for start, end := range r.c.redactions.listRuns(r.start, r.end) {
		size += len(Marker) - int(end-start)
	}
	return size
}

// redact writes the piece's text into the empty buffer out, with Marker in place of each run that begins in it. Runs
// that began in an earlier piece are removed.
func (r *rec) redact(out, text []byte) []byte {
	at := r.start
	for start, end := range r.c.redactions.listRuns(r.start, r.end) {
		if start > r.start || !r.c.redactions.continuesRun(start) {
			out = append(out, text[at-r.start:start-r.start]...)
			if r.coded && (len(out)-len(bytes.TrimRight(out, `\`)))%2 == 1 {
				out = out[:len(out)-1] // the backslash would turn the marker into an escape
			}
			out = append(out, Marker...)
		}
		at = end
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

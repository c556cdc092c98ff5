package refusal

import (
	"bytes"
	"strconv"

	"andon/internal/wire"
)

// Template has the last events of streams that end with the same error, with gaps for what differs between them.
// A stop can end thousands of streams, and filling the gaps costs much less than encoding the error for each one.
type Template struct {
	texts [][]byte
	gaps  []gap // after each text but the last

	NeedsMore bool // further events have to follow
}

type gap int

const (
	requestIDGap gap = iota
	responseGap      // the part of a response that its last event repeats
	nextNumberGap
	secondNumberGap
)

// TemplateRequestID has to be the request's ID in the problem of a template, also within its URLs.
const TemplateRequestID = "r-00000000-some-request"

const placeholderNumber = 4503599627370494

// placeholders has the texts that stand for the gaps while the events are encoded.
var placeholders = [...]string{
	requestIDGap:    TemplateRequestID,
	responseGap:     `,"some":"response"`,
	nextNumberGap:   strconv.FormatInt(placeholderNumber, 10),
	secondNumberGap: strconv.FormatInt(placeholderNumber+1, 10),
}

// NewTemplate encodes the events that end a stream on this route with a problem. It overwrites p.Stands.
func NewTemplate(w wire.Wire, route wire.Route, p *wire.Problem) *Template {
	p.Stands = wire.Position{Response: placeholders[responseGap], Next: placeholderNumber}
	t := &Template{NeedsMore: route.Breaks || len(w.AppendAfterEnd(nil, route, p)) > 0}
	rest := w.AppendStreamEnd(nil, route, p)
	for {
		at, next, found := findPlaceholder(rest)
		t.texts = append(t.texts, rest[:at])
		if !found {
			return t
		}
		t.gaps = append(t.gaps, next)
		rest = rest[at+len(placeholders[next]):]
	}
}

// findPlaceholder returns the position of the first placeholder, or the length of the text if it has none.
func findPlaceholder(text []byte) (at int, first gap, found bool) {
	at = len(text)
	for i, placeholder := range placeholders {
		if index := bytes.Index(text[:at], []byte(placeholder)); index >= 0 {
			at = index
			first = gap(i)
			found = true
		}
	}
	return at, first, found
}

// Append appends the last events of one stream, whose caller is at the given position.
func (t *Template) Append(b []byte, requestID string, position *wire.Position) []byte {
	for i, gap := range t.gaps {
		b = append(b, t.texts[i]...)
		switch gap {
		case requestIDGap:
			b = append(b, requestID...)
		case responseGap:
			b = append(b, position.Response...)
		case nextNumberGap:
			b = strconv.AppendInt(b, position.Next, 10)
		case secondNumberGap:
			b = strconv.AppendInt(b, position.Next+1, 10)
		}
	}
	return append(b, t.texts[len(t.gaps)]...)
}

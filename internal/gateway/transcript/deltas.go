package transcript

import (
	"bytes"

	"andon/internal/wire/step"
)

// Most events of a stream only add a few characters to a text. Joining them first costs far less than parsing each.

// deltaMarks precede the string that such an event adds.
var deltaMarks = [][]byte{
	[]byte(`"text_delta","text":"`),
	[]byte(`"input_json_delta","partial_json":"`),
	[]byte(`"thinking_delta","thinking":"`),
	[]byte(`"delta":{"content":"`),
}

// deltaJoiner passes events to a reader, and joins neighbors that differ only in the string that they add.
type deltaJoiner struct {
	reader *step.Response

	before, after []byte // the string, in the events that are being joined; before is nil if there are none
	joined        []byte // before, and their strings
}

// add takes the data of an event, which must stay unchanged until flush.
func (j *deltaJoiner) add(event []byte) {
	if j.before != nil && bytes.HasPrefix(event, j.before) {
		text, after := cutString(event[len(j.before):])
		if isEqualButForPadding(after, j.after) {
			j.joined = append(j.joined, text...)
			return
		}
	}
	j.flush()
	for _, mark := range deltaMarks {
		at := bytes.Index(event, mark)
		if at < 0 {
			continue
		}
		start := at + len(mark)
		text, after := cutString(event[start:])
		if len(after) > 0 && !bytes.Contains(event, []byte(`_call`)) { // A tool call beside the text must not be lost.
			j.before = event[:start]
			j.after = after
			j.joined = append(j.joined[:0], event[:start+len(text)]...)
			return
		}
	}
	j.reader.Add(event)
}

// flush passes on the events that have been joined.
func (j *deltaJoiner) flush() {
	if j.before != nil {
		j.reader.Add(append(j.joined, j.after...))
		j.before = nil
	}
}

// cutString splits the inside of a JSON string from its closing quote and what follows. after is empty without that quote.
func cutString[T string | []byte](rest T) (text, after T) {
	for i := 0; i < len(rest); i++ {
		switch rest[i] {
		case '\\':
			i++
		case '"':
			return rest[:i], rest[i:]
		}
	}
	return rest, after
}

// isEqualButForPadding compares the ends of two events. Anthropic puts spaces between their closing braces.
func isEqualButForPadding(a, b []byte) bool {
	return bytes.Equal(bytes.TrimRight(a, " }"), bytes.TrimRight(b, " }"))
}

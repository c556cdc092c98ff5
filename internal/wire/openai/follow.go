package openai

import (
	"bytes"
	"strconv"

	"andon/internal/wire"
	"andon/internal/wire/scan"
	"andon/internal/wire/sse"
)

// Follow updates the position in a stream after these complete events were sent. first means
// that none were sent before. It does nothing on routes whose events are not numbered, and
// allocates only for the first events.
func Follow(rt wire.Route, at *wire.Position, events []byte, first bool) {
	if !responding(rt) {
		return
	}
	if first {
		*at = wire.Position{Response: opened(rt, events)}
	}
	// In a text the quotes would be escaped, and a nested member with the same name is not
	// followed by a plain number.
	const number = `"sequence_number":`
	for rest := events; ; {
		i := bytes.LastIndex(rest, []byte(number))
		if i < 0 {
			return
		}
		if n, ok := leading(events[i+len(number):]); ok {
			at.Next = n + 1
			return
		}
		rest = rest[:i]
	}
}

// leading parses the number at the beginning of b, after blanks.
func leading(b []byte) (n int64, ok bool) {
	b = bytes.TrimLeft(b[:min(len(b), 24)], " ")
	for i, c := range b {
		if c-'0' > 9 {
			return n, i > 0
		}
		n = n*10 + int64(c-'0')
	}
	return 0, false // longer than any sequence number
}

// opened returns the members of the response object from the first of these events that has
// them.
func opened(rt wire.Route, events []byte) string {
	var framer sse.Framer
	for rest := events; len(rest) > 0; {
		n := framer.Frame(rest)
		if n == 0 {
			break
		}
		data, _ := sse.Data(rest[:n], nil)
		rest = rest[n:]
		var id, model string
		var created int64
		s := scan.New(data)
		s.Members(func(name []byte) {
			if string(name) != "response" {
				s.Skip()
				return
			}
			s.Members(func(name []byte) {
				switch string(name) {
				case "id":
					id = s.Word()
				case "model":
					model = s.Word()
				case "created_at":
					created = s.Number()
				default:
					s.Skip()
				}
			})
		})
		said := s.Err() == nil && id != ""
		var b []byte
		if said {
			b = wire.AppendBounded(append(b, `,"id":`...), id, 256)
			b = strconv.AppendInt(append(b, `,"created_at":`...), created, 10)
			b = wire.AppendBounded(append(b, `,"model":`...), model, 256)
		}
		s.Free()
		if said {
			return string(b)
		}
	}
	if rt.ID != "" { // a stored response, whose stream continues an earlier one
		return string(wire.AppendBounded([]byte(`,"id":`), rt.ID, 256))
	}
	return ""
}

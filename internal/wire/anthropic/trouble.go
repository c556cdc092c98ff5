package anthropic

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Troubled looks for the stop reason refusal, and for an error.
func (api) Troubled(data []byte) bool {
	return wire.Unusual(data, `fusal"`) || wire.Unusual(data, `"error"`)
}

// Trouble reads a message, an event of one, or an error.
func (api) Trouble(_ wire.Route, data []byte) (t wire.Trouble) {
	s := scan.New(data)
	defer s.Free()
	var stop, category, kind, text string
	var member func(name []byte)
	member = func(name []byte) {
		switch string(name) {
		case "message", "delta", "stop_details":
			s.Members(member)
		case "stop_reason":
			stop = s.Word()
		case "category":
			category = s.Word()
		case "error":
			s.Members(func(name []byte) {
				switch string(name) {
				case "type":
					kind = s.Word()
				case "message":
					text = s.Word()
				default:
					s.Skip()
				}
			})
		default:
			s.Skip()
		}
	}
	switch s.Members(member); {
	case s.Err() != nil:
	case stop == "refusal":
		t.Refuse(category, wire.Unspecified)
	case strings.Contains(text, "content filtering policy"): // the error has no type of its own
		t.Refuse("content_filter")
	default:
		t.Failed = kind == "api_error" || kind == "overloaded_error" || kind == "rate_limit_error" || kind == "timeout_error"
	}
	return t
}

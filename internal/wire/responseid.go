package wire

import (
	"bytes"
	"strings"

	"andon/internal/wire/scan"
)

// MaxResponseID is the length of the longest response ID that is recorded.
const MaxResponseID = 512

// AppendResponseID appends the provider's ID from a response, or from the data of one of its
// events. It reads no further than the ID, which is normally the first member.
func AppendResponseID(to []byte, rt Route, data []byte) []byte {
	last := rt.ModelPath != Region{} && !rt.Frames && !strings.Contains(rt.API, "anthropic") // Gemini puts it at the end, so data may be only the end.
	if last {
		const name = `"responseId":`
		at := bytes.LastIndex(data, []byte(name))
		if at < 0 {
			return to
		}
		data = data[at+len(name):]
	}
	s := scan.New(data)
	defer s.Free()
	if last || seekID(s) {
		if id := s.Word(); len(id) <= MaxResponseID {
			return append(to, id...)
		}
	}
	return to
}

// seekID moves to the ID of an object, or of the response that an event wraps.
func seekID(s *scan.Scanner) bool {
	if !s.Object() {
		return false
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "id":
			return true
		case "response", "message", "interaction":
			return seekID(s)
		}
		s.Skip()
	}
	return false
}

package wire

import (
	"bytes"
	"strings"

	"andon/internal/wire/scan"
)

// MaxResponseID is the length of the longest response ID that is recorded.
const MaxResponseID = 512

// maxResponseModel limits the name of the model in a response.
const maxResponseModel = 256

// AppendResponseID appends the provider's ID from a response, or from the data of one of its events. If the response
// names its model, a zero byte and that name follow. It reads no further than these two, which are normally among the
// first members.
func AppendResponseID(to []byte, rt Route, data []byte) []byte {
	var room [maxResponseModel]byte
	model := room[:0]
	last := rt.ModelPath != Region{} && !rt.Frames && !strings.Contains(rt.API, "anthropic") // Gemini puts them at the end, so data may be only the end.
	if last {
		to = appendLastMember(to, data, `"responseId":`, MaxResponseID)
		model = appendLastMember(model, data, `"modelVersion":`, maxResponseModel)
	} else {
		s := scan.New(data)
		to, model = appendIDAndModel(to, model, s)
		s.Free()
	}
	if len(model) == 0 {
		return to
	}
	return append(append(to, 0), model...)
}

// SplitResponseID returns the two parts that AppendResponseID has appended.
func SplitResponseID(both []byte) (id, model []byte) {
	if before, after, ok := bytes.Cut(both, []byte{0}); ok {
		return before, after
	}
	return both, nil
}

func appendLastMember(to, data []byte, name string, limit int) []byte {
	at := bytes.LastIndex(data, []byte(name))
	if at < 0 {
		return to
	}
	s := scan.New(data[at+len(name):])
	defer s.Free()
	return appendShortWord(to, s, limit)
}

func appendShortWord(to []byte, s *scan.Scanner, limit int) []byte {
	if word := s.Word(); len(word) <= limit && strings.IndexByte(word, 0) < 0 {
		return append(to, word...)
	}
	return to
}

// appendIDAndModel reads an object, or the response or session that an event wraps.
func appendIDAndModel(id, model []byte, s *scan.Scanner) ([]byte, []byte) {
	var hasID, hasModel bool
	isObject := s.Object()
	for isObject && !(hasID && hasModel) {
		name, ok := s.Member()
		switch {
		case !ok:
			return id, model
		case !hasID && string(name) == "id":
			id = appendShortWord(id, s, MaxResponseID)
			hasID = true
		case !hasModel && string(name) == "model":
			model = appendShortWord(model, s, maxResponseModel)
			hasModel = true
		case !hasID && (string(name) == "response" || string(name) == "message" || string(name) == "interaction" || string(name) == "session"):
			isObject = s.Object()
		default:
			s.Skip()
		}
	}
	return id, model
}

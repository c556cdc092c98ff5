package fault

import (
	"bytes"
	"strings"

	"andon/internal/wire/scan"
)

// IsOpening reports whether the data of an event only announces a response, as message_start, a ping or a chunk with
// only a role do. Such an event has no text except labels, and neither begins a tool call nor ends the response.
// A text under an unknown name counts as content, so that a new kind of output is never held back.
func IsOpening(data []byte) bool {
	s := scan.New(data)
	defer s.Free()
	if s.Kind() != '{' {
		return false
	}
	o := opening{s: s}
	o.readValue(nil, 0)
	return s.End() == nil && (o.announces || !o.hasContent)
}

// IsPing reports whether a server-sent event only keeps the connection open, judging by its name or by data that is
// a single word.
func IsPing(event, data []byte) bool {
	firstLine, _, _ := bytes.Cut(event, []byte("\n"))
	name, isNamed := bytes.CutPrefix(firstLine, []byte("event:"))
	return isNamed && isPingName(bytes.TrimSpace(name)) || isPingName(bytes.TrimSpace(data))
}

// isPingName reports whether a word names a ping. It takes bytes too, so that an event's data is not copied.
func isPingName[T string | []byte](name T) bool {
	switch string(name) {
	case "ping", "keepalive", "keep-alive", "keep_alive", "heartbeat":
		return true
	}
	return false
}

type opening struct {
	s          *scan.Scanner
	announces  bool // The event's type says that it has no output, although it may repeat the request.
	hasContent bool
}

// readValue reads the value of a member. The elements of a list have the list's name. Names stay bytes, because
// every stream passes through here and strings would be allocated.
func (o *opening) readValue(name []byte, depth int) {
	s := o.s
	switch kind := s.Kind(); {
	case depth > maxDepth:
		o.hasContent = true
		s.Skip()
	case isMetadata(name):
		s.Skip()
	case kind == '"':
		o.readText(name, s.Word(), depth)
	case kind == '[':
		s.Elements(func() { o.readValue(name, depth+1) })
	case kind == 't' && string(name) == "done":
		o.hasContent = true
		s.Skip()
	default:
		s.Members(func(member []byte) { o.readValue(member, depth+1) })
	}
}

func (o *opening) readText(name []byte, text string, depth int) {
	switch string(name) {
	case "type", "event_type":
		if depth == 1 && (text == "response.created" || text == "response.queued" || text == "response.in_progress" || isPingName(text)) {
			o.announces = true
		}
		if containsAny(text, "call", "tool", "message_stop", "complete") && !strings.HasSuffix(text, "delta") { // A delta may be empty.
			o.hasContent = true
		}
	case "status":
		if text != "in_progress" && text != "queued" {
			o.hasContent = true
		}
	default:
		if text != "" && !isLabel(name) {
			o.hasContent = true
		}
	}
}

// isMetadata reports whether nothing inside a member is output of the model.
func isMetadata(name []byte) bool {
	switch string(name) {
	case "usage", "usageMetadata", "prompt_filter_results", "content_filter_results":
		return true
	}
	return false
}

func isLabel(name []byte) bool {
	switch string(name) {
	case "id", "object", "role", "phase", "provider", "model", "modelVersion", "system_fingerprint", "service_tier",
		"created", "created_at", "createTime", "updated", "encrypted_content", "obfuscation", "p": // The last two are padding.
		return true
	}
	return bytes.HasSuffix(name, []byte("_id")) || bytes.HasSuffix(name, []byte("Id"))
}

// HasContent reports whether an event is more than a ping or an announcement. data is the event's data, if it has any.
func HasContent(event, data []byte) bool {
	return len(data) > 0 && !IsPing(event, data) && !IsOpening(data)
}

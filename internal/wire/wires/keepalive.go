package wires

import (
	"bytes"
	"fmt"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/gemini"
	"andon/internal/wire/vertex"
)

// JSONKeepAlive may precede any JSON value. It is no line break, because some clients parse every line as JSON.
const JSONKeepAlive = " "

// KeepAlive returns bytes that clients ignore before or between the events of a stream. events are the first ones of
// the stream, or nil before those. A new format of streams gets its case here.
//
// Bedrock's streams get none, because their format has no comments, and clients differ in what they do with a frame
// of an unknown type.
//
// Google's SDKs for Go and Python fail on comments, so Gemini's streams get empty lines. The one for Go also fails if
// these end differently from the stream's own lines.
func KeepAlive(w wire.Wire, rt wire.Route, events []byte) string {
	switch {
	case rt.Frames:
		return ""
	case !rt.SSE:
		return JSONKeepAlive
	case vertex.Format(w) != gemini.Wire:
		return ": keep-alive\n\n"
	case bytes.HasSuffix(events, []byte("\n\n")):
		return "\n\n"
	}
	return "\r\n\r\n"
}

// TakesHoldKeepAlives reports whether streams get keep-alives while a tool call waits for an operator.
func TakesHoldKeepAlives(w wire.Wire) bool {
	return vertex.Format(w) != gemini.Wire && w != bedrock.Wire
}

// HoldKeepAlive returns the keep-alive for that wait. It is an event where the API has one, because some agents
// time out on a stream that has only comments.
func HoldKeepAlive(w wire.Wire, rt wire.Route, at wire.Position) string {
	switch {
	case !TakesHoldKeepAlives(w):
		return ""
	case !rt.SSE:
		return JSONKeepAlive
	case vertex.Format(w) == anthropic.Wire:
		return "event: ping\ndata: {\"type\":\"ping\"}\n\n"
	case at.Next > 0:
		return fmt.Sprintf("event: keepalive\ndata: {\"type\":\"keepalive\",\"sequence_number\":%d}\n\n", at.Next-1)
	}
	return ": keep-alive\n" // OpenAI's Python SDK can take a blank line for an empty event.
}

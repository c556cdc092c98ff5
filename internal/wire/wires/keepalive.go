package wires

import (
	"bytes"

	"andon/internal/wire"
	"andon/internal/wire/gemini"
)

// JSONKeepAlive may precede any JSON value. It is no line break, because some clients parse every line as JSON.
const JSONKeepAlive = " "

// KeepAlive returns bytes that clients ignore before or between the events of a stream. events are the first ones of
// the stream, or nil before those. A new format of streams gets its case here.
//
// Google's SDKs for Go and Python fail on comments, so Gemini's streams get empty lines. The one for Go also fails if
// these end differently from the stream's own lines.
func KeepAlive(w wire.Wire, rt wire.Route, events []byte) string {
	switch {
	case !rt.SSE:
		return JSONKeepAlive
	case w.Name() != gemini.Wire.Name():
		return ": keep-alive\n\n"
	case bytes.HasSuffix(events, []byte("\n\n")):
		return "\n\n"
	}
	return "\r\n\r\n"
}

package claude

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/eventstream"
	"andon/internal/wire/jsonedit"
	"andon/internal/wire/scan"
)

// metricsMember is what Bedrock adds to the last event of a stream.
const metricsMember = "amazon-bedrock-invocationMetrics"

// vertexEvent is the type of an event that only Vertex AI sends. Anthropic's clients pass it on to their callers.
const vertexEvent = "vertex_event"

var (
	errEventTooLarge = errors.New("an event in the provider's stream exceeds 16 MiB")
	errNotAnEvent    = errors.New("the provider's stream has something other than an event of the Messages API")
)

// Stream converts between Bedrock's frames and server-sent events, and leaves out the events that only one seller sends.
// It works on one whole event at a time. It is not safe for concurrent use, and cannot go on after an error.
type Stream struct {
	from, to Seller
	framer   wire.Framer
	held     []byte // the beginning of the next event

	hasFailed  bool          // An error event has gone out.
	usage      wire.Usage    // so far
	firstEvent time.Duration // when it arrived; 0: none has
}

// Append takes the next bytes of a stream, and appends the events that they complete to dst. elapsed is the time since
// the request was sent. After an error, dst still has the events before it.
func (s *Stream) Append(dst, next []byte, elapsed time.Duration) (_ []byte, err error) {
	for len(next) > 0 && err == nil {
		n := s.framer.Frame(next)
		if n == 0 {
			return dst, s.hold(next)
		}
		event := next[:n]
		if len(s.held) > 0 {
			event = append(s.held, event...)
			s.held = nil
		}
		next = next[n:]
		dst, err = s.appendEvent(dst, event, elapsed)
	}
	return dst, err
}

// MeasureHeld returns the memory that the unfinished event takes, in bytes.
func (s *Stream) MeasureHeld() int { return cap(s.held) }

func (s *Stream) hold(part []byte) error {
	if len(s.held)+len(part) > eventstream.MaxFrame {
		return errEventTooLarge
	}
	s.held = append(s.held, part...)
	return nil
}

// End is Append for the end of the stream. It converts a last event that lacks its empty line.
func (s *Stream) End(dst []byte, elapsed time.Duration) ([]byte, error) {
	if err := s.framer.CheckEnd(); err != nil || len(s.held) == 0 {
		return dst, err
	}
	return s.appendEvent(dst, s.held, elapsed)
}

func (s *Stream) appendEvent(dst, event []byte, elapsed time.Duration) ([]byte, error) {
	if err := s.framer.Check(event); err != nil {
		return dst, err
	}
	data, hasData := s.framer.Data(event, nil)
	if s.from != Bedrock && s.to != Bedrock {
		if jsonedit.ReadText(data, "type") == vertexEvent {
			return dst, nil
		}
		return append(dst, event...), nil
	}
	if s.from == Bedrock {
		if _, isException := wire.ReadException(event); isException {
			return s.appendException(dst, event, data), nil
		}
	}
	if !hasData {
		return dst, nil
	}
	kind := jsonedit.ReadText(data, "type")
	if !plainWord.MatchString(kind) || !isJSON(data) {
		return dst, errNotAnEvent
	}
	if s.to == Bedrock {
		return s.appendFrames(dst, kind, data, elapsed), nil
	}
	s.hasFailed = s.hasFailed || kind == "error"
	if bytes.Contains(data, []byte(metricsMember)) {
		data = jsonedit.RemoveMember(data, metricsMember)
	}
	return appendServerSentEvent(dst, kind, data), nil
}

// isJSON reports whether data is one complete JSON value. Package jsonedit can change nothing else.
func isJSON(data []byte) bool {
	s := scan.New(data)
	defer s.Free()
	s.Loose()
	s.Skip()
	return s.End() == nil
}

// appendException appends one of Bedrock's exceptions as an error event, unless it only repeats such an event.
func (s *Stream) appendException(dst, frame, payload []byte) []byte {
	if s.hasFailed {
		return dst
	}
	s.hasFailed = true
	headers, _, _ := eventstream.Split(frame)
	f := readException(http.StatusInternalServerError, string(eventstream.FindHeader(headers, eventstream.ExceptionType)), payload)
	if f.message == "" {
		f.message = string(eventstream.FindHeader(headers, ":error-message"))
	}
	return appendServerSentEvent(dst, "error", f.writeForAnthropic())
}

func appendServerSentEvent(dst []byte, kind string, data []byte) []byte {
	dst = append(append(dst, "event: "...), kind...)
	dst = append(dst, "\ndata: "...)
	start := len(dst)
	dst = append(dst, data...)
	for i, c := range dst[start:] {
		if c == '\n' || c == '\r' { // In JSON, a line break is only white space. Here it would end the data.
			dst[start+i] = ' '
		}
	}
	return append(dst, "\n\n"...)
}

// appendFrames appends the frames in which Bedrock would send an event.
func (s *Stream) appendFrames(dst []byte, kind string, data []byte, elapsed time.Duration) []byte {
	if s.firstEvent == 0 {
		s.firstEvent = max(elapsed, 1)
	}
	switch kind {
	case "ping", vertexEvent: // Bedrock's clients would pass these on to their callers.
		return dst
	case "message_start", "message_delta":
		anthropic.Wire.Usage(messagesRoute, data, &s.usage)
	case "message_stop":
		data = jsonedit.EditMember(data, metricsMember, func([]byte) []byte { return s.writeMetrics(elapsed) })
	}
	payload := base64.StdEncoding.AppendEncode([]byte(`{"bytes":"`), data)
	dst = eventstream.AppendEvent(dst, wire.ChunkEvent, append(payload, `"}`...))
	if kind != "error" {
		return dst
	}
	// Anthropic's clients for Bedrock raise the event, and AWS's clients only an exception.
	_, name, body := readErrorEvent(data).writeForBedrock()
	return eventstream.AppendException(dst, strings.ToLower(name[:1])+name[1:], body)
}

func (s *Stream) writeMetrics(elapsed time.Duration) []byte {
	u := &s.usage
	return fmt.Appendf(nil, `{"inputTokenCount":%d,"outputTokenCount":%d,"invocationLatency":%d,"firstByteLatency":%d,`+
		`"cacheReadInputTokenCount":%d,"cacheWriteInputTokenCount":%d}`,
		countUncached(u), u.Output, elapsed.Milliseconds(), s.firstEvent.Milliseconds(), u.Cached, u.CacheWrite)
}

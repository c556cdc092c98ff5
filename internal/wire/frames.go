package wire

import (
	"bytes"
	"encoding/base64"

	"andon/internal/wire/eventstream"
	"andon/internal/wire/scan"
)

// ChunkEvent is the type of the frames in which Bedrock passes on a vendor's own events. Their payload has the event
// as Base64 in the member "bytes".
const ChunkEvent = "chunk"

// Check returns why an event is corrupt, or nil. Only binary frames can be.
func (f *Framer) Check(event []byte) error {
	if !f.binary {
		return nil
	}
	return eventstream.Check(event)
}

// CheckEnd returns why the stream cannot end after the bytes that Frame has seen, or nil.
func (f *Framer) CheckEnd() error {
	if f.frames.InFrame() {
		return eventstream.ErrPartial
	}
	return nil
}

// ReadException reports whether the headers of a frame mark it as an error, and whose fault that is.
func ReadException(frame []byte) (t Trouble, found bool) {
	headers, _, _ := eventstream.Split(frame)
	if kind := string(eventstream.FindHeader(headers, eventstream.MessageType)); kind != "exception" && kind != "error" {
		return t, false
	}
	invalid := string(eventstream.FindHeader(headers, eventstream.ExceptionType)) == "validationException"
	return Trouble{Failed: !invalid, Invalid: invalid}, true
}

// readFrameData is Data for a frame. If it cannot read the frame, it returns the whole frame. That is not JSON, so
// filters withhold it.
func readFrameData(frame, dst []byte) (data []byte, ok bool) {
	headers, payload, ok := eventstream.Split(frame)
	if !ok {
		return frame, true
	}
	if !isChunk(headers) {
		return payload, len(payload) > 0
	}
	encoded, _, ok := findChunkBytes(payload)
	if !ok {
		return frame, true
	}
	data, err := base64.StdEncoding.AppendDecode(dst, encoded)
	if err != nil {
		return frame, true
	}
	return data, len(data) > 0
}

func isChunk(headers []byte) bool {
	return string(eventstream.FindHeader(headers, eventstream.EventType)) == ChunkEvent
}

// findChunkBytes returns the Base64 text in the payload of a chunk, and the position of its JSON string.
func findChunkBytes(payload []byte) (encoded []byte, at Region, ok bool) {
	s := scan.New(payload)
	defer s.Free()
	s.Field("bytes", func() {
		ok = s.Kind() == '"'
		at = s.Skip()
	})
	if s.End() != nil || !ok {
		return nil, at, false
	}
	if encoded = payload[at.Start+1 : at.End-1]; bytes.IndexByte(encoded, '\\') >= 0 { // JSON may escape a slash.
		encoded = scan.AppendText(nil, s.Bytes(at))
	}
	return encoded, at, true
}

// AppendFrameWith appends a copy of a frame in which data replaces what Framer.Data has returned for it.
func AppendFrameWith(dst, frame, data []byte) []byte {
	headers, payload, _ := eventstream.Split(frame)
	if _, at, ok := findChunkBytes(payload); ok && isChunk(headers) {
		wrapped := base64.StdEncoding.AppendEncode(append([]byte(nil), payload[:at.Start+1]...), data)
		data = append(wrapped, payload[at.End-1:]...)
	}
	return eventstream.AppendFrame(dst, headers, data)
}

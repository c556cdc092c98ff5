// Package eventstream reads and writes the frames of application/vnd.amazon.eventstream, in which Bedrock streams.
//
// A frame begins with a prelude: its total length, the length of its headers, and a CRC-32 of these eight bytes. Then
// come the headers, the payload, and a CRC-32 of everything before it. All numbers are big-endian.
//
// AWS's own decoder reads from an io.Reader and copies each frame. A gateway has to find the frames in bytes that it
// forwards unchanged, so this package works on slices and does not allocate. No input makes it panic.
package eventstream

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

// ContentType is the media type of a stream.
const ContentType = "application/vnd.amazon.eventstream"

// Sizes in bytes.
const (
	preludeSize  = 12
	checksumSize = 4
	MinFrame     = preludeSize + checksumSize
	MaxFrame     = 16 << 20
)

// The headers that say what a frame holds.
const (
	MessageType   = ":message-type" // "event", "exception" or "error"
	EventType     = ":event-type"
	ExceptionType = ":exception-type"
)

// The reasons for which a frame is corrupt.
var (
	ErrChecksum = errors.New("a frame has a wrong checksum")
	ErrLength   = errors.New("a frame has a length outside the range of 16 bytes to 16 MiB")
	ErrHeaders  = errors.New("a frame has malformed headers")
	ErrPartial  = errors.New("the stream ends in the middle of a frame")
)

var bigEndian = binary.BigEndian

// Framer finds the ends of frames. The zero value is ready for the start of a stream.
type Framer struct {
	prelude [preludeSize]byte
	seen    uint32 // bytes of the current frame
}

// Frame takes the next bytes of a stream, and returns how many of them complete the current frame, or 0 if it
// continues after b. A corrupt prelude ends its frame at once, so that nobody waits for a length that is wrong. Check
// rejects that frame, and nothing after it can be trusted.
func (f *Framer) Frame(b []byte) (n int) {
	if f.seen < preludeSize {
		n = copy(f.prelude[f.seen:], b)
		if f.seen += uint32(n); f.seen < preludeSize {
			return 0
		}
		if checkPrelude(f.prelude[:]) != nil {
			f.seen = 0
			return n
		}
	}
	if missing := int(bigEndian.Uint32(f.prelude[:]) - f.seen); missing <= len(b)-n {
		f.seen = 0
		return n + missing
	}
	f.seen += uint32(len(b) - n)
	return 0
}

// InFrame reports whether a frame has begun and is not complete.
func (f *Framer) InFrame() bool { return f.seen > 0 }

func checkPrelude(b []byte) error {
	switch total := bigEndian.Uint32(b); {
	case sumLengths(b[:8]) != bigEndian.Uint32(b[8:]):
		return ErrChecksum
	case total < MinFrame || total > MaxFrame:
		return ErrLength
	case bigEndian.Uint32(b[4:]) > total-MinFrame:
		return ErrHeaders
	}
	return nil
}

// sumLengths is crc32.ChecksumIEEE for a few bytes. That function would move every Framer to the heap.
func sumLengths(b []byte) uint32 {
	sum := ^uint32(0)
	for _, c := range b {
		sum = crc32.IEEETable[byte(sum)^c] ^ sum>>8
	}
	return ^sum
}

// Check returns why a frame is corrupt, or nil.
func Check(frame []byte) error {
	if len(frame) < preludeSize {
		return ErrPartial
	}
	if err := checkPrelude(frame); err != nil {
		return err
	}
	headers, _, ok := Split(frame)
	if !ok {
		return ErrPartial
	}
	if end := len(frame) - checksumSize; crc32.ChecksumIEEE(frame[:end]) != bigEndian.Uint32(frame[end:]) {
		return ErrChecksum
	}
	for len(headers) > 0 {
		if _, _, headers, ok = cutHeader(headers); !ok {
			return ErrHeaders
		}
	}
	return nil
}

// Split returns the parts of a frame without checking its checksums. ok is false if its lengths do not fit.
func Split(frame []byte) (headers, payload []byte, ok bool) {
	if len(frame) < MinFrame || len(frame) > MaxFrame || bigEndian.Uint32(frame) != uint32(len(frame)) {
		return nil, nil, false
	}
	size, content := bigEndian.Uint32(frame[4:]), frame[preludeSize:len(frame)-checksumSize]
	if size > uint32(len(content)) {
		return nil, nil, false
	}
	return content[:size], content[size:], true
}

// The types of header values that begin with their own length.
const (
	typeBytes  = 6
	typeString = 7
)

// valueSizes has the size of a header's value by its type: true, false, four integers, bytes, string, time and UUID.
var valueSizes = [...]int{0, 0, 1, 2, 4, 8, typeBytes: 2, typeString: 2, 8, 16}

// cutHeader returns the first header, and the ones after it.
func cutHeader(b []byte) (name, value, rest []byte, ok bool) {
	end := 1 + int(b[0])
	if end >= len(b) || int(b[end]) >= len(valueSizes) {
		return nil, nil, nil, false
	}
	name, kind, b := b[1:end], b[end], b[end+1:]
	size := valueSizes[kind]
	if size <= len(b) && (kind == typeBytes || kind == typeString) {
		size, b = int(bigEndian.Uint16(b)), b[size:]
	}
	if size > len(b) {
		return nil, nil, nil, false
	}
	return name, b[:size], b[size:], true
}

// FindHeader returns the value of a header, or nil. Of several with that name it returns the last, as the SDKs do.
func FindHeader(headers []byte, want string) (found []byte) {
	for len(headers) > 0 {
		name, value, rest, _ := cutHeader(headers)
		if headers = rest; string(name) == want {
			found = value
		}
	}
	return found
}

// AppendFrame appends a frame with headers that are already encoded.
func AppendFrame(dst, headers, payload []byte) []byte {
	start := len(dst)
	dst = bigEndian.AppendUint32(dst, uint32(MinFrame+len(headers)+len(payload)))
	dst = bigEndian.AppendUint32(dst, uint32(len(headers)))
	dst = bigEndian.AppendUint32(dst, crc32.ChecksumIEEE(dst[start:]))
	dst = append(append(dst, headers...), payload...)
	return bigEndian.AppendUint32(dst, crc32.ChecksumIEEE(dst[start:]))
}

// AppendEvent appends the frame of an event with a JSON payload.
func AppendEvent(dst []byte, name string, payload []byte) []byte {
	return AppendFrame(dst, encodeHeaders("event", EventType, name), payload)
}

// AppendException appends the frame of an exception with a JSON payload.
func AppendException(dst []byte, name string, payload []byte) []byte {
	return AppendFrame(dst, encodeHeaders("exception", ExceptionType, name), payload)
}

func encodeHeaders(messageType, nameHeader, name string) (b []byte) {
	for _, h := range [...][2]string{{MessageType, messageType}, {nameHeader, name}, {":content-type", "application/json"}} {
		b = append(append(append(b, byte(len(h[0]))), h[0]...), typeString)
		b = append(bigEndian.AppendUint16(b, uint16(len(h[1]))), h[1]...)
	}
	return b
}

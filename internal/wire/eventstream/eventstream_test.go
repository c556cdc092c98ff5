package eventstream

import (
	"bytes"
	"errors"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	aws "github.com/aws/smithy-go/eventstream"

	"andon/internal/lib/testx"
)

// everyHeader has a header of each type, and then a second one with the name of the first.
var everyHeader = aws.Headers{
	{Name: EventType, Value: aws.StringValue("first")},
	{Name: "true", Value: aws.BoolValue(true)},
	{Name: "false", Value: aws.BoolValue(false)},
	{Name: "int8", Value: aws.Int8Value(-1)},
	{Name: "int16", Value: aws.Int16Value(2)},
	{Name: "int32", Value: aws.Int32Value(3)},
	{Name: "int64", Value: aws.Int64Value(4)},
	{Name: "bytes", Value: aws.BytesValue{0, 7, 255}},
	{Name: "time", Value: aws.TimestampValue(time.Unix(1e9, 0))},
	{Name: "uuid", Value: aws.UUIDValue{1, 2, 3}},
	{Name: EventType, Value: aws.StringValue("last")},
}

func encodeWithAWS(t testing.TB, headers aws.Headers, payload []byte) []byte {
	t.Helper()
	var frame bytes.Buffer
	if err := aws.NewEncoder().Encode(&frame, aws.Message{Headers: headers, Payload: payload}); err != nil {
		t.Fatal(err)
	}
	return frame.Bytes()
}

// makePrelude returns a prelude with a correct checksum.
func makePrelude(total, headers uint32) []byte {
	b := bigEndian.AppendUint32(bigEndian.AppendUint32(nil, total), headers)
	return bigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// splitStream passes a stream to a Framer in reads of the given size, and returns the complete frames.
func splitStream(stream []byte, readSize int) (frames [][]byte, inFrame bool) {
	var f Framer
	var frame []byte
	for read := range slices.Chunk(stream, readSize) {
		for n := f.Frame(read); n > 0; n = f.Frame(read) {
			frames, frame, read = append(frames, append(frame, read[:n]...)), nil, read[n:]
		}
		frame = append(frame, read...)
	}
	return frames, f.InFrame()
}

func TestAppend_WritesTheSameBytesAsAWS(t *testing.T) {
	t.Parallel()
	for _, payload := range [][]byte{nil, []byte(`{"delta":{"text":"Grüße"}}`), bytes.Repeat([]byte("x"), 70000)} {
		for _, tc := range []struct {
			messageType, nameHeader string
			write                   func([]byte, string, []byte) []byte
		}{{"event", EventType, AppendEvent}, {"exception", ExceptionType, AppendException}} {
			want := encodeWithAWS(t, aws.Headers{
				{Name: MessageType, Value: aws.StringValue(tc.messageType)},
				{Name: tc.nameHeader, Value: aws.StringValue("name")},
				{Name: ":content-type", Value: aws.StringValue("application/json")},
			}, payload)
			if got := tc.write([]byte("before"), "name", payload); string(got) != "before"+string(want) {
				t.Errorf("an %s with %d bytes differs from AWS's frame", tc.messageType, len(payload))
			}
		}
	}
}

func TestFindHeader_SkipsEveryTypeOfValue(t *testing.T) {
	t.Parallel()
	frame := encodeWithAWS(t, everyHeader, []byte("{}"))
	headers, payload, ok := Split(frame)
	if err := Check(frame); err != nil || !ok || string(payload) != "{}" {
		t.Fatalf("got the payload %q and the error %v", payload, err)
	}
	for name, want := range map[string]string{EventType: "last", "bytes": "\x00\x07\xff", "int16": "\x00\x02", "missing": ""} {
		if got := FindHeader(headers, name); string(got) != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestFramer_FindsFramesInReadsOfAnySize(t *testing.T) {
	t.Parallel()
	want := [][]byte{encodeWithAWS(t, everyHeader, []byte("{}")), encodeWithAWS(t, nil, nil), AppendEvent(nil, "chunk", []byte(`{"bytes":""}`))}
	stream := slices.Concat(want...)
	for size := 1; size <= len(stream); size++ {
		if got, inFrame := splitStream(stream, size); inFrame || !slices.EqualFunc(got, want, bytes.Equal) {
			t.Fatalf("reads of %d bytes give %q", size, got)
		}
		if got, inFrame := splitStream(stream[:len(stream)-1], size); !inFrame || len(got) != 2 {
			t.Fatalf("reads of %d bytes give %d frames of a truncated stream (in a frame: %t)", size, len(got), inFrame)
		}
	}
}

func TestFramer_DoesNotWaitAfterACorruptPrelude(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		prelude []byte
		want    error
	}{
		{makePrelude(0, 0), ErrLength},
		{makePrelude(MinFrame-1, 0), ErrLength},
		{makePrelude(MaxFrame+1, 0), ErrLength},
		{makePrelude(1<<32-1, 0), ErrLength},
		{makePrelude(100, 100-MinFrame+1), ErrHeaders},
		{makePrelude(100, 1<<32-1), ErrHeaders},
		{[]byte(`{"message":"`), ErrChecksum},
	} {
		if frames, _ := splitStream(tc.prelude, 5); len(frames) != 1 || !errors.Is(Check(frames[0]), tc.want) {
			t.Errorf("%x gives the frames %x, want one with the error %q", tc.prelude, frames, tc.want)
		}
	}
	if frames, inFrame := splitStream(makePrelude(MaxFrame, 0), 5); len(frames) != 0 || !inFrame {
		t.Error("the prelude of the largest valid frame was rejected")
	}
}

func TestCheck_RejectsEveryFlippedBitAndTruncation(t *testing.T) {
	t.Parallel()
	frame := AppendEvent(nil, "chunk", []byte(`{"bytes":"e30="}`))
	for bit := range 8 * len(frame) {
		flipped := slices.Clone(frame)
		flipped[bit/8] ^= 1 << (bit % 8)
		if err := Check(flipped); !errors.Is(err, ErrChecksum) {
			t.Fatalf("bit %d: got %v", bit, err)
		}
		if err := Check(frame[:bit/8]); !errors.Is(err, ErrPartial) {
			t.Fatalf("the first %d bytes: got %v", bit/8, err)
		}
	}
}

func TestCheck_RejectsMalformedHeaders(t *testing.T) {
	t.Parallel()
	for _, headers := range []string{"\x05abc", "\x01a", "\x01a\x0a", "\x01a\x04\x00", "\x01a\x07\x00", "\x01a\x07\x00\x02b", "\x01a\x00\x01"} {
		if err := Check(AppendFrame(nil, []byte(headers), []byte("{}"))); !errors.Is(err, ErrHeaders) {
			t.Errorf("%q: got %v", headers, err)
		}
	}
}

func TestReadingDoesNotAllocate(t *testing.T) {
	frame := encodeWithAWS(t, everyHeader, []byte("{}"))
	if n := testx.AllocsPerRun(t, 10, func() {
		var f Framer
		headers, _, _ := Split(frame[:f.Frame(frame)])
		if Check(frame) != nil || FindHeader(headers, EventType) == nil {
			t.Error("the frame was not read")
		}
	}); n != 0 {
		t.Errorf("reading a frame allocates %v times", n)
	}
}

// Where frames end must not depend on how the bytes arrive.
func FuzzFramer(f *testing.F) {
	f.Add(AppendEvent(encodeWithAWS(f, everyHeader, nil), "chunk", []byte("{}")), uint8(0))
	f.Add(AppendEvent(makePrelude(MaxFrame+1, 0), "chunk", nil), uint8(6))
	f.Fuzz(func(t *testing.T, stream []byte, size uint8) {
		want, wantOpen := splitStream(stream, len(stream)+1)
		got, open := splitStream(stream, int(size)+1)
		joined := slices.Concat(got...)
		if open != wantOpen || !slices.EqualFunc(got, want, bytes.Equal) || !bytes.HasPrefix(stream, joined) || open != (len(joined) < len(stream)) {
			t.Fatalf("got %x (in a frame: %t), want %x (%t)", got, open, want, wantOpen)
		}
		for _, frame := range got {
			if _, _, ok := Split(frame); Check(frame) == nil && !ok {
				t.Fatalf("cannot split the valid frame %x", frame)
			}
		}
	})
}

// AWS's decoder has to read the same from every frame that Check accepts. The frames have correct checksums,
// which a fuzzer would never find.
func FuzzCheck_AgreesWithAWS(f *testing.F) {
	headers, _, _ := Split(encodeWithAWS(f, everyHeader, nil))
	f.Add(headers, []byte("{}"))
	f.Add([]byte("\x01a\x07\x00\x02b"), []byte(nil))
	f.Fuzz(func(t *testing.T, headers, payload []byte) {
		frame := AppendFrame(nil, headers, payload)
		if FindHeader(headers, EventType); Check(frame) != nil {
			return
		}
		message, err := aws.NewDecoder().Decode(bytes.NewReader(frame), nil)
		if err != nil || !bytes.Equal(message.Payload, payload) {
			t.Fatalf("AWS reads the payload %q, with the error %v", message.Payload, err)
		}
		for _, h := range message.Headers {
			if want, isText := h.Value.(aws.StringValue); isText && string(FindHeader(headers, h.Name)) != string(want) {
				t.Fatalf("%q is %q, but AWS reads %q", h.Name, FindHeader(headers, h.Name), want)
			}
		}
	})
}

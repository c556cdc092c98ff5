package failover

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"andon/internal/gateway/upstream"
	"andon/internal/wire/fault"
	"andon/internal/wire/wires"
)

const (
	roleEvent    = "data: {\"choices\":[{\"delta\":{\"role\":\"assistant\"}}]}\n\n"
	contentEvent = "data: {\"choices\":[{\"delta\":{\"content\":\"Hello\"}}]}\n\n"
	errorEvent   = "data: {\"error\":{\"code\":503}}\n\n"
)

type fakeBody struct {
	io.Reader
	interrupt func()
}

func (fakeBody) Close() error   { return nil }
func (fakeBody) Wait() error    { return nil }
func (fakeBody) Buffered() bool { return false }
func (fakeBody) Release()       {}
func (b fakeBody) Interrupt()   { b.interrupt() }

func readChatOpening(body upstream.Body, within time.Duration) *Opening {
	w, rt, _ := wires.Match("POST", "/v1/chat/completions", "", func(string) string { return "" })
	return ReadOpening(body, w, rt, within, hasRoom)
}

func TestOpening_JudgesAndReturnsTheWholeStream(t *testing.T) {
	for _, c := range []struct {
		stream string
		fault  fault.Kind
		ended  bool
	}{
		{stream: roleEvent + ": ping\n\n" + errorEvent + "data: [DONE]\n\n", fault: fault.Outage},
		{stream: roleEvent + "{\n  \"error\": {\"code\": 429}\n}\n", fault: fault.Limited},
		{stream: roleEvent + contentEvent + errorEvent},
		{stream: roleEvent, ended: true},
		{stream: "", ended: true},
	} {
		for _, split := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.DataErrReader} {
			o := readChatOpening(fakeBody{Reader: split(strings.NewReader(c.stream))}, time.Hour)
			if o.Fault != c.fault || o.Ended != c.ended {
				t.Errorf("%q: kind %d, ended %v", c.stream, o.Fault, o.Ended)
			}
			if got, err := io.ReadAll(o); string(got) != c.stream || err != nil {
				t.Errorf("%q became %q, %v", c.stream, got, err)
			}
		}
	}
}

func TestOpening_HoldsALimitedSize(t *testing.T) {
	stream := strings.Repeat(": "+strings.Repeat("x", 8000)+"\n\n", 200) + errorEvent
	o := readChatOpening(fakeBody{Reader: strings.NewReader(stream)}, time.Hour)
	if len(o.Held()) > maxHeldBytes+readSize || o.Fault != fault.None || o.Ended {
		t.Errorf("it holds %d bytes, with kind %d", len(o.Held()), o.Fault)
	}
}

func TestAwaitContent_TellsAFloodFromALargeEvent(t *testing.T) {
	w, rt, _ := wires.Match("POST", "/v1/chat/completions", "", func(string) string { return "" })
	large := strings.Repeat("x", 2*maxHeldBytes)
	pings := strings.Repeat(": "+large[:8000]+"\n\n", 200)
	for _, c := range []struct {
		name, stream string
		requestSize  int
		flooded      bool
	}{
		{"pings", pings + contentEvent, 0, true},
		{"a large request", pings + contentEvent, maxHeldBytes, false},
		{"a large event", roleEvent + strings.Replace(contentEvent, "Hello", large, 1), 0, false},
	} {
		o := AwaitContent(fakeBody{Reader: strings.NewReader(c.stream)}, w, rt, c.requestSize, hasRoom)
		if o.Flooded != c.flooded || len(o.Held()) > maxHeldBytes+3*c.requestSize+readSize {
			t.Errorf("%s: it holds %d bytes, and Flooded is %v", c.name, len(o.Held()), o.Flooded)
		}
		if got, err := io.ReadAll(o); string(got) != c.stream || err != nil {
			t.Errorf("%s: the stream has changed: %v", c.name, err)
		}
	}
}

func TestOpening_HoldsForALimitedTime(t *testing.T) {
	reader, writer := io.Pipe()
	body := fakeBody{io.MultiReader(strings.NewReader(roleEvent), reader), func() { reader.Close() }}
	o := readChatOpening(body, time.Millisecond)
	go func() {
		io.WriteString(writer, contentEvent)
		writer.Close()
	}()
	if got, err := io.ReadAll(o); string(got) != roleEvent+contentEvent || err != nil || o.Ended {
		t.Errorf("the stream became %q, %v", got, err)
	}

	silent, _ := io.Pipe()
	readChatOpening(fakeBody{silent, func() { silent.Close() }}, time.Millisecond).Close() // This must not hang.
}

func hasRoom(int) bool { return true }

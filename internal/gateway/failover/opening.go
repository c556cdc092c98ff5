package failover

import (
	"io"
	"time"

	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/fault"
)

// Limits on holding back the first events of a stream.
const (
	MaxHold      = 5 * time.Second
	maxHeldBytes = 1 << 20                // OpenAI's first events repeat the instructions and the tools.
	errorGrace   = 100 * time.Millisecond // how long the events that follow an error may take
	readSize     = 4 << 10
)

// Opening is a provider's stream whose first events have been read ahead, to find an error that precedes all content.
// As a Body, it returns the whole stream unchanged. Only Interrupt may be called from another goroutine.
type Opening struct {
	upstream.Body

	Fault   fault.Kind // of the error that precedes all content
	Error   []byte     // the data of that error
	Ended   bool       // The stream has ended or broken off without any content or error.
	IsEmpty bool       // The response has said that it is over, before any output.
	// Flooded means that events without content have filled the buffer.
	Flooded bool

	limit   int                 // of held, in bytes
	hasRoom func(size int) bool // reports whether held may grow to this size
	held    []byte
	err     error      // with which the stream ends after held
	pending chan chunk // the result of the read in progress; nil: there is none
}

type chunk struct {
	data []byte
	err  error
}

// ReadOpening reads a stream until it has content or an error, for at most the given time and maxHeldBytes.
// It stops earlier if hasRoom refuses the size that its buffer would have.
func ReadOpening(body upstream.Body, w wire.Wire, rt wire.Route, within time.Duration, hasRoom func(size int) bool) *Opening {
	o := &Opening{Body: body, limit: maxHeldBytes, hasRoom: hasRoom}
	timer := time.NewTimer(within)
	defer timer.Stop()
	o.readEvents(w, rt, timer.C)
	return o
}

// AwaitContent is ReadOpening without a time limit, so only Interrupt ends the wait. It holds more for a large request,
// because each of OpenAI's first three events can repeat most of it.
func AwaitContent(body upstream.Body, w wire.Wire, rt wire.Route, requestSize int, hasRoom func(size int) bool) *Opening {
	o := &Opening{Body: body, limit: maxHeldBytes + 3*requestSize, hasRoom: hasRoom}
	o.readEvents(w, rt, nil)
	return o
}

func (o *Opening) readEvents(w wire.Wire, rt wire.Route, timeUp <-chan time.Time) {
	framer := wire.NewFramer(rt)
	start, end := 0, 0 // of the current event in held, as far as it has arrived
	for o.readMore(timeUp) {
		for end < len(o.held) {
			n := framer.Frame(o.held[end:])
			if n == 0 {
				end = len(o.held)
				break
			}
			end += n
			if !o.passEvent(w, rt, &framer, o.held[start:end]) {
				return
			}
			start = end
		}
	}
	if o.err != nil {
		rest := o.held[start:]
		o.Ended = len(rest) == 0 || rt.Frames || o.err != io.EOF || o.passEvent(w, rt, &framer, rest)
		return
	}
	o.Flooded = len(o.held) >= o.limit && start > o.limit-maxHeldBytes/2 // Otherwise one large event, such as an image, has filled the buffer.
}

// passEvent judges an event, and reports whether it has neither content nor an error.
func (o *Opening) passEvent(w wire.Wire, rt wire.Route, framer *wire.Framer, event []byte) bool {
	if framer.Check(event) != nil {
		o.Ended = true
		return false
	}
	data, _ := framer.Data(event, nil)
	response := fault.ReadEvent(w, rt, event, data)
	o.Fault = fault.Judge(rt, response)
	if o.Fault != fault.None {
		o.Error = response.Data
		return false
	}
	if !fault.HasContent(event, response.Data) {
		return true
	}
	output := fault.FindOutput(response.Data)
	o.IsEmpty = output == fault.OutputMissing
	return output == fault.OutputPending
}

// ReadRestOfError reads the end of a stream that has failed or is empty. The caller gets it if the fallback cannot
// serve the request.
func (o *Opening) ReadRestOfError() {
	if !o.Fault.IsFailure() && !o.IsEmpty {
		return
	}
	timer := time.NewTimer(errorGrace)
	defer timer.Stop()
	for o.readMore(timer.C) {
	}
}

// readMore adds the next bytes to held. It reports false at the end of the stream and at the limits. A Body has no
// deadlines, so another goroutine reads. If the time is up first, Wait takes that goroutine's result later.
func (o *Opening) readMore(timeUp <-chan time.Time) bool {
	if o.err != nil || len(o.held) >= o.limit || !o.hasRoom(len(o.held)+readSize) {
		return false
	}
	if timeUp == nil {
		o.addChunk(readChunk(o.Body))
		return true
	}
	body := o.Body
	result := make(chan chunk, 1)
	o.pending = result
	go func() { result <- readChunk(body) }()
	select {
	case c := <-result:
		o.addChunk(c)
		return true
	case <-timeUp:
		return false
	}
}

func readChunk(body upstream.Body) chunk {
	if err := body.Wait(); err != nil {
		return chunk{err: err}
	}
	buffer := make([]byte, readSize)
	n, err := body.Read(buffer)
	return chunk{buffer[:n], err}
}

func (o *Opening) addChunk(c chunk) {
	o.held = append(o.held, c.data...)
	o.err = c.err
	o.pending = nil
}

// BrokeOff reports whether the connection has failed.
func (o *Opening) BrokeOff() bool { return o.err != nil && o.err != io.EOF }

// Held returns what has been read ahead.
func (o *Opening) Held() []byte { return o.held }

// Buffered implements upstream.Body.
func (o *Opening) Buffered() bool {
	return len(o.held) > 0 || o.pending == nil && o.err == nil && o.Body.Buffered()
}

// Wait implements upstream.Body.
func (o *Opening) Wait() error {
	switch {
	case len(o.held) > 0:
		return nil
	case o.pending != nil:
		o.addChunk(<-o.pending)
	case o.err == nil:
		return o.Body.Wait()
	}
	if o.err == upstream.ErrInterrupted {
		return o.err
	}
	return nil
}

// Read implements upstream.Body.
func (o *Opening) Read(p []byte) (int, error) {
	if len(o.held) == 0 && o.pending != nil {
		o.addChunk(<-o.pending)
	}
	if len(o.held) == 0 && o.err == nil {
		return o.Body.Read(p)
	}
	n := copy(p, o.held)
	o.held = o.held[n:]
	if len(o.held) > 0 {
		return n, nil
	}
	o.held = nil
	return n, o.err
}

// Close implements upstream.Body. It returns after the read in progress, whose memory the next request may reuse.
func (o *Opening) Close() error {
	if o.pending != nil {
		o.Body.Interrupt()
		o.addChunk(<-o.pending)
	}
	return o.Body.Close()
}

package halt

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"andon/internal/domain/execution/probe/arrival"
	"andon/internal/lib/words"
)

// tailBytes is how much of the end of an answer is kept: enough for every wire's last events.
const tailBytes = 8 << 10

// stream is an answer that is read as it arrives.
type stream struct {
	status int
	id     string        // of the correction
	more   chan struct{} // receives after bytes have arrived
	done   chan struct{} // closed at its end

	mu   sync.Mutex
	tail []byte
	told time.Time // when the bytes arrived that first named the correction; zero: none has
}

// open makes a call and waits for the first bytes of its answer. The answer is read until it or ctx ends.
func open(ctx context.Context, f Fleet, c Call, id string, patience time.Duration) (*stream, error) {
	ctx, cancel := context.WithCancel(ctx)
	late := time.AfterFunc(patience, cancel)
	s := &stream{id: id, more: make(chan struct{}, 1), done: make(chan struct{})}
	status, body, err := f.Open(ctx, c)
	if s.status = status; err == nil {
		go func() {
			defer cancel()
			s.read(body)
		}()
		select {
		case <-s.more:
		case <-s.done:
		}
	}
	if !late.Stop() {
		err = fmt.Errorf("no response arrived within %s", words.Span(patience))
	}
	if err != nil {
		cancel()
	}
	return s, err
}

func (s *stream) read(body io.ReadCloser) {
	defer close(s.done)
	defer body.Close()
	buf := make([]byte, 4<<10)
	for {
		n, err := body.Read(buf)
		if at := arrival.Of(body); n > 0 {
			s.mu.Lock()
			if len(s.tail) > 2*tailBytes {
				s.tail = append(s.tail[:0], s.tail[len(s.tail)-tailBytes:]...)
			}
			from := max(0, len(s.tail)-len(s.id)-len(`"\"`))
			if s.tail = append(s.tail, buf[:n]...); s.told.IsZero() && hasJSONString(s.tail[from:], s.id) {
				s.told = at
			}
			s.mu.Unlock()
			select {
			case s.more <- struct{}{}:
			default:
			}
		}
		if err != nil {
			return
		}
	}
}

// ended waits for the end of the answer, and reports whether it has come.
func (s *stream) ended(ctx context.Context, patience time.Duration) bool {
	select {
	case <-s.done:
		return true
	case <-ctx.Done():
	case <-time.After(patience):
	}
	return false
}

// goesOn reports whether the answer gets more bytes from now on, without ending.
func (s *stream) goesOn(ctx context.Context, patience time.Duration) bool {
	for range 3 { // the first may have come earlier, and the second may be the last
		select {
		case <-s.more:
		case <-s.done:
			return false
		case <-ctx.Done():
			return false
		case <-time.After(patience):
			return false
		}
	}
	return true
}

// halted returns when the correction's error arrived; zero if it has not. That is the last event of a
// stream. One wire repeats it after a pause, for the sake of an SDK, which does not count.
func (s *stream) halted() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.told
}

// says reports whether the end of the answer has a JSON string.
func (s *stream) says(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return hasJSONString(s.tail, text)
}

// hasJSONString reports whether b has text as a JSON string. The string may be inside another one, as in the
// error at the end of a Bedrock stream.
func hasJSONString(b []byte, text string) bool {
	return bytes.Contains(b, []byte(`"`+text+`"`)) || bytes.Contains(b, []byte(`"`+text+`\"`))
}

// excerpt returns the end of the answer, for a message.
func (s *stream) excerpt() string {
	const most = 200
	s.mu.Lock()
	defer s.mu.Unlock()
	tail := bytes.TrimSpace(s.tail)
	return strconv.Quote(string(tail[max(0, len(tail)-most):]))
}

package extproc

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxChunk  = 64 << 10        // the bytes of a response in one message, as Envoy recommends
	closeWait = 5 * time.Second // how long Envoy has to close a stream whose response was ended early

	abortDelay = 50 * time.Millisecond // lets Envoy pass on an error, because it drops unsent bytes when it aborts a response
)

// response is the state of the provider's response and of the caller's.
type response struct {
	providerStatus int // 0: the provider's headers have not arrived
	providerHeader http.Header
	bodyBegan      atomic.Bool // a part of the provider's body has arrived; keep-alives read it from another goroutine
	endedBy        phase       // the message that has completed the provider's response; 0: it is not complete

	status   int
	header   http.Header
	unsent   []byte
	answered bool // Envoy has been told to send the response's headers

	headersSkipped bool // Envoy has sent the provider's headers without asking

	sending    atomic.Bool
	timerLock  sync.Mutex
	writeTimer *time.Timer
}

// Header implements http.ResponseWriter.
func (s *Stream) Header() http.Header { return s.header }

// WriteHeader implements http.ResponseWriter.
func (s *Stream) WriteHeader(status int) { s.status = cmp.Or(s.status, status) }

// Write implements http.ResponseWriter. What is not flushed goes out in one message with the end of the response.
func (s *Stream) Write(p []byte) (int, error) {
	s.WriteHeader(http.StatusOK)
	if s.observes {
		return len(p), nil
	}
	if len(s.unsent) >= maxChunk {
		if err := s.FlushError(); err != nil {
			return 0, err
		}
	}
	s.unsent = append(s.unsent, p...)
	return len(p), nil
}

// Flush implements http.Flusher.
func (s *Stream) Flush() { s.FlushError() }

// FlushError sends what was written. It waits with that until a part of the provider's body has arrived, because Envoy
// resets a response whose body comes earlier. Until then, the response can still be replaced.
func (s *Stream) FlushError() error {
	if s.WriteHeader(http.StatusOK); !s.bodyBegan.Load() {
		return nil
	}
	return s.sendUnsent(false)
}

// sendUnsent sends the headers, if they have not been sent, and the body that was written.
func (s *Stream) sendUnsent(last bool) error {
	if !s.answered {
		if err := s.send(encodeAnswer(responseHeaders, s.changeHeaders(), nil)); err != nil {
			return err
		}
		s.answered, s.providerHeader = true, nil
	}
	for rest, more := s.unsent, len(s.unsent) > 0 || last; more; {
		n := min(len(rest), maxChunk)
		more = n < len(rest)
		if err := s.send(encodeChunk(rest[:n], last && !more)); err != nil {
			return err
		}
		rest = rest[n:]
	}
	if s.unsent = s.unsent[:0]; cap(s.unsent) > 4<<10 {
		s.unsent = nil // An idle stream keeps little memory.
	}
	return nil
}

// changeHeaders returns what turns the provider's headers into the handler's.
func (s *Stream) changeHeaders() (m mutation) {
	if s.status != s.providerStatus {
		m.set(":status", strconv.Itoa(s.status))
	}
	if s.bodyBegan.Load() {
		delete(s.header, "Content-Length") // The body may still be ended early.
	} else {
		s.header["Content-Length"] = s.providerHeader["Content-Length"]
	}
	for name := range s.providerHeader {
		if len(s.header[name]) == 0 {
			m.remove(name)
		}
	}
	for name, values := range s.header {
		if !slices.Equal(values, s.providerHeader[name]) {
			m.set(name, values...)
		}
	}
	return m
}

// finish ends the caller's response after the handler has returned.
func (s *Stream) finish() error {
	s.WriteHeader(http.StatusOK)
	isProviders := s.endedBy != 0 && s.status == s.providerStatus && (s.bodyBegan.Load() || len(s.unsent) == 0)
	switch {
	case s.observes:
		return nil
	case s.headersSkipped: // The status cannot change, so the error is followed by a broken connection.
		s.sendUnsent(false)
		time.Sleep(abortDelay)
		return errOrder
	case !s.answered && !isProviders:
		return s.awaitClose(s.send(encodeImmediate(s.status, s.header, s.unsent)))
	case s.endedBy == 0:
		return s.awaitClose(s.sendUnsent(true))
	}
	err := s.sendUnsent(s.endedBy == responseBody)
	if err == nil && s.endedBy == responseTrailers {
		err = s.send(encodeAnswer(responseTrailers, nil, nil))
	}
	if err == nil {
		s.awaitClose(nil) // Envoy would otherwise handle the end of the stream before it sends the response.
	}
	return err
}

// awaitClose waits until Envoy shows that it has obeyed an early end, unless sending that end has failed with err.
func (s *Stream) awaitClose(err error) error {
	if err != nil {
		return err
	}
	s.watch()
	timeout := time.NewTimer(closeWait)
	defer timeout.Stop()
	for {
		select {
		case _, open := <-s.messages:
			if !open {
				return nil
			}
		case <-timeout.C:
			return errors.New("the response was not ended by Envoy when it was told to")
		}
	}
}

func (s *Stream) send(answer []byte) error {
	if s.observes {
		return nil
	}
	s.sending.Store(true)
	defer s.sending.Store(false)
	if s.rpc.SendMsg(answer) != nil {
		return errClosed
	}
	return nil
}

// SetWriteDeadline aborts the stream if a write is blocked at that time. It can be called from any goroutine.
func (s *Stream) SetWriteDeadline(at time.Time) error {
	s.stopWriteTimer()
	s.timerLock.Lock()
	defer s.timerLock.Unlock()
	if !at.IsZero() {
		s.writeTimer = time.AfterFunc(time.Until(at), func() {
			if s.sending.Load() {
				s.abort()
			}
		})
	}
	return nil
}

func (s *Stream) stopWriteTimer() {
	s.timerLock.Lock()
	defer s.timerLock.Unlock()
	if s.writeTimer != nil {
		s.writeTimer.Stop()
	}
}

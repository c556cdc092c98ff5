package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferSize is how many unread bytes a stream holds before its writer has to wait.
const bufferSize = 1 << 20

// stream is one direction of a connection. The network's lock guards it.
type stream struct {
	link     *link
	exemptAt time.Time // At this instant, the stream ignores the faults of its link.
	segments []segment
	unread   int // bytes in segments
	changed  *sync.Cond

	readDeadline  time.Time
	writeDeadline time.Time

	isReaderClosed bool
	isWriterClosed bool
	isWriting      bool // A write waits for space, and another must not get between its bytes.
	isReset        bool // The writer has learned that the reader is closed.
}

// segment is the data of one write, or the end of the stream if it has no data.
type segment struct {
	data    []byte
	arrival time.Time
}

func (s *stream) readLocked(p []byte) (int, error) {
	for {
		switch {
		case s.isReaderClosed:
			return 0, net.ErrClosed
		case hasPassed(s.readDeadline):
			return 0, os.ErrDeadlineExceeded
		case len(p) == 0:
			return 0, nil
		case !s.isReadableLocked():
			s.waitLocked(s.readDeadline)
		case s.segments[0].data == nil:
			return 0, io.EOF
		default:
			return s.copyArrivedLocked(p), nil
		}
	}
}

// findLinkLocked returns the state of the link as it affects this stream now.
func (s *stream) findLinkLocked() link {
	if time.Now().Equal(s.exemptAt) {
		return link{}
	}
	return *s.link
}

// isReadableLocked reports whether data or the end of the stream has arrived.
func (s *stream) isReadableLocked() bool {
	return len(s.segments) > 0 && !s.findLinkLocked().isCut && hasPassed(s.segments[0].arrival)
}

func (s *stream) copyArrivedLocked(p []byte) (total int) {
	for total < len(p) && s.isReadableLocked() && s.segments[0].data != nil {
		first := &s.segments[0]
		copied := copy(p[total:], first.data)
		total += copied
		first.data = first.data[copied:]
		if len(first.data) == 0 {
			*first = segment{}
			s.segments = s.segments[1:]
		}
	}
	s.unread -= total
	s.changed.Broadcast()
	return total
}

func (s *stream) writeLocked(p []byte) (written int, err error) {
	for s.isWriting {
		s.changed.Wait()
	}
	s.isWriting = true
	defer func() {
		s.isWriting = false
		s.changed.Broadcast()
	}()
	for {
		switch {
		case s.isWriterClosed:
			return written, net.ErrClosed
		case hasPassed(s.writeDeadline):
			return written, os.ErrDeadlineExceeded
		case written == len(p):
			return written, nil
		case s.isReset && !s.findLinkLocked().isCut:
			return written, os.NewSyscallError("write", syscall.EPIPE)
		case s.unread == bufferSize:
			s.waitLocked(s.writeDeadline)
		default:
			size := min(len(p)-written, bufferSize-s.unread)
			s.sendLocked(bytes.Clone(p[written : written+size]))
			written += size
			s.isReset = s.isReaderClosed // As in TCP, the first write to a closed peer succeeds.
		}
	}
}

func (s *stream) sendLocked(data []byte) {
	delay := s.findLinkLocked().delay
	s.segments = append(s.segments, segment{data: data, arrival: time.Now().Add(delay)})
	s.unread += len(data)
	s.changed.Broadcast()
	if delay > 0 {
		time.AfterFunc(delay, s.wakeWaiters)
	}
}

func (s *stream) closeWriterLocked() {
	if !s.isWriterClosed {
		s.isWriterClosed = true
		s.sendLocked(nil)
	}
}

func (s *stream) closeReaderLocked() {
	s.isReaderClosed = true
	s.isReset = s.unread > 0
	s.changed.Broadcast()
}

// waitLocked waits until the stream changes, or until the deadline if there is one.
func (s *stream) waitLocked(deadline time.Time) {
	if !deadline.IsZero() {
		timer := time.AfterFunc(time.Until(deadline), s.wakeWaiters)
		defer timer.Stop()
	}
	s.changed.Wait()
}

// wakeWaiters takes the lock, so that a goroutine that is about to wait cannot miss the call.
func (s *stream) wakeWaiters() {
	s.changed.L.Lock()
	defer s.changed.L.Unlock()
	s.changed.Broadcast()
}

func hasPassed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }
